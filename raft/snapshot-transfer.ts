// Copies the state machine of the leader to a follower. The follower needs this if the leader has
// already deleted the log entries that the follower lacks.
//
// "core" is the Raft algorithm in core/. "driver" is replica.ts with the classes of this file:
// SnapshotUpload for the leader, SnapshotDownload for the follower.
//
//   leader                                     follower
//
//   core    sees that the follower needs
//           entries that were deleted
//   driver  offer()        ─SnapshotOffer──▶   core    checks that it needs the snapshot
//                                              driver  beginInstall()
//   driver  readChunk()    ◀──────ChunkAsk──   driver  asks for the data that are missing
//                          ─Chunk──────────▶   driver  installChunk(), and asks for the next data
//                                              driver  verifyInstall(): compares checksums
//                                              core    saves that the log begins after the snapshot
//   core    sends entries  ◀──────AppendOk──   driver  restore(): the snapshot is the state now
//           again
//
// The leader writes no snapshot file. It creates each chunk when the follower asks for it. After an
// interruption, the follower asks only for the data that it still needs.

import type { BulkMessage, Bytes, Checkpoint, NodeId, Ready, Session } from './core/types.ts'
import { StateDamagedError, type StateMachine } from './ports.ts'

type Send = (message: BulkMessage) => void

interface UploadOptions {
  readonly stateMachine: StateMachine<unknown>
  readonly chunkBytesMax: number
  readonly beforeChunk?: () => Promise<void>
  readonly maySendSnapshot?: (peer: NodeId, index: number) => boolean
  readonly onSnapshotRefused?: (peer: NodeId) => void
}

type OfferAgain = (lacking: Ready['offers'][number]) => Promise<void>

interface Offer {
  readonly session: Session
  readonly checkpoint: Checkpoint
  after: number
  busy: boolean
}

export class SnapshotUpload {
  readonly #options: UploadOptions
  readonly #offerAgain: OfferAgain
  readonly #offers = new Map<NodeId, Offer>()

  constructor(options: UploadOptions, offerAgain: OfferAgain) {
    this.#options = options
    this.#offerAgain = offerAgain
  }

  offer(peer: NodeId, session: Session): Checkpoint {
    const checkpoint = this.#options.stateMachine.offer()
    this.#offers.set(peer, { session, checkpoint, after: 0, busy: false })
    return checkpoint
  }

  async asked(ask: BulkMessage & { type: 'ChunkAsk' }, send: Send): Promise<void> {
    const offer = this.#offers.get(ask.from)
    if (offer === undefined || offer.session !== ask.session || offer.busy) return
    offer.busy = true
    const beginsAgain = ask.after < offer.after
    if (beginsAgain) this.#options.onSnapshotRefused?.(ask.from)
    offer.after = ask.after
    try {
      const chunk = await this.read(offer.checkpoint, ask.after)
      const isOutdated = chunk.data.length === 0
      if (isOutdated) return await this.#offerAgain({ peer: ask.from, session: ask.session })
      // After the read, which tells the state machine that the offer is still needed.
      if (this.#options.maySendSnapshot?.(ask.from, offer.checkpoint.index) === false) return
      const { from, to, term, session, after } = ask
      send({ type: 'Chunk', from: to, to: from, term, session, after, ...chunk })
    } finally {
      offer.busy = false
    }
  }

  async read(offer: Checkpoint, after: number): Promise<{ next: number; data: Bytes }> {
    const { beforeChunk, stateMachine, chunkBytesMax } = this.#options
    if (beforeChunk !== undefined) await beforeChunk()
    return stateMachine.readChunk(offer, after, chunkBytesMax)
  }
}

const ASKS_UNANSWERED_MAX = 4

type Install = NonNullable<Ready['install']>

interface DownloadOptions {
  readonly stateMachine: StateMachine<unknown>
  readonly self: NodeId
  readonly send: Send
  readonly askAgainTicks: number
  readonly inApplyOrder: (work: () => Promise<void>) => Promise<void>
  readonly readable: () => boolean
  readonly refused: (error: StateDamagedError) => void
  readonly ended: (checkpoint: Checkpoint | null) => void
}

export class SnapshotDownload {
  readonly #options: DownloadOptions
  #install: Install | null = null
  #lastReceived = 0
  #ticksSinceAsked = 0
  #asksUnanswered = 0
  /** Steps of this node that wait or run. Meanwhile the leader owes it no chunk. */
  #ownSteps = 0

  constructor(options: DownloadOptions) {
    this.#options = options
  }

  get busy(): boolean {
    return this.#install !== null
  }

  begin(install: Install): Promise<void> {
    this.#install = install
    this.#asksUnanswered = 0
    return this.#inOrderFor(install, async () => {
      this.#lastReceived = await this.#options.stateMachine.beginInstall(
        install.checkpoint,
        install.from,
      )
      await this.#askOrFinish(install)
    })
  }

  chunk(message: BulkMessage & { type: 'Chunk' }): Promise<void> {
    const install = this.#install
    if (install === null || message.from !== install.from) return Promise.resolve()
    if (message.session !== install.session) return Promise.resolve()
    return this.#inOrderFor(install, async () => {
      if (message.after !== this.#lastReceived) return
      const reached = await this.#options.stateMachine.installChunk(message.data)
      if (reached === this.#lastReceived) return this.giveUp()
      this.#asksUnanswered = 0
      this.#lastReceived = reached
      await this.#askOrFinish(install)
    })
  }

  applied(index: number): void {
    if (this.#install !== null && index >= this.#install.checkpoint.index) this.giveUp()
  }

  giveUp(): void {
    if (this.#install === null) return
    this.#install = null
    this.#options.ended(null)
  }

  /** For a low disk. What has arrived waits for more room, but a restart without it frees that part. */
  yieldRoom(): Promise<void> {
    this.giveUp()
    return this.#inOrderFor(null, async () => this.#options.stateMachine.dropSavedInstall?.())
  }

  tick(): void {
    if (this.#install === null || this.#ownSteps > 0) return
    if (++this.#ticksSinceAsked < this.#options.askAgainTicks) return
    if (++this.#asksUnanswered <= ASKS_UNANSWERED_MAX) this.#ask(this.#install)
    else this.giveUp()
  }

  #inOrderFor(install: Install | null, work: () => Promise<void>): Promise<void> {
    this.#ownSteps += 1
    const step = this.#options.inApplyOrder(async () => {
      try {
        if (this.#install === install) await work()
      } catch (error) {
        if (!(error instanceof StateDamagedError) || this.#options.readable()) throw error
        // This node has nothing but a part of the snapshot. It begins again with the next offer.
        this.#options.refused(error)
        await this.#options.stateMachine.empty()
        this.giveUp()
      }
    })
    return step.finally(() => {
      this.#ownSteps -= 1
    })
  }

  async #askOrFinish(install: Install): Promise<void> {
    while (this.#options.stateMachine.installComplete()) {
      if (await this.#options.stateMachine.verifyInstall()) {
        if (this.#install !== install) return
        this.#install = null
        this.#options.ended(install.checkpoint)
        return
      }
      const error = new StateDamagedError(`the digest of the snapshot of ${install.from} is wrong`)
      // A part of the data was here before. So nobody knows yet which of the two nodes is wrong.
      if (this.#options.readable()) throw error
      this.#options.refused(error)
      await this.#options.stateMachine.empty()
      this.#lastReceived = await this.#options.stateMachine.beginInstall(
        install.checkpoint,
        install.from,
      )
    }
    this.#ask(install)
  }

  #ask({ from, session, checkpoint }: Install): void {
    this.#ticksSinceAsked = 0
    const { self, send } = this.#options
    const { term } = checkpoint
    send({ type: 'ChunkAsk', from: self, to: from, term, session, after: this.#lastReceived })
  }
}
