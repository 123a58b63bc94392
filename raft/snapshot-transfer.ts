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
//   driver  readChunk()    ◀─────PiecesAsk──   driver  asks for the data that are missing
//                          ─Piece──────────▶   driver  installChunk(), and asks for more
//                                              driver  verifyInstall(): compares checksums
//                                              core    saves that the log begins after the snapshot
//   core    sends entries  ◀──────AppendOk──   driver  restore(): the snapshot is the state now
//           again
//
// The leader writes no snapshot file. It reads the chunks as the follower takes them, and streams
// them (snapshot-stream.ts).
// After an interruption, the follower asks only for the data that it still needs.

import type { BulkMessage, Checkpoint, NodeId, Ready, Session } from './core/types.ts'
import { StateDamagedError, type StateMachine } from './ports.ts'
import type { ReplicaOptions } from './replica-options.ts'
import { type Chunk, PieceReceiver, PieceSender, type StreamOptions } from './snapshot-stream.ts'

type Send = (message: BulkMessage) => void
type PiecesAsk = BulkMessage & { type: 'PiecesAsk' }

type UploadOptions = Pick<
  ReplicaOptions<unknown>,
  'stateMachine' | 'stream' | 'beforeChunk' | 'maySendSnapshot' | 'onSnapshotRefused'
>

type OfferAgain = (lacking: Ready['offers'][number]) => Promise<void>

interface Offer {
  readonly session: Session
  readonly checkpoint: Checkpoint
  /** The newest of this session. No stream begins twice: its pieces could differ. */
  stream: number
  sender: PieceSender | null
  ticksSinceAsked: number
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
    const last = this.#offers.get(peer)
    const { stream, sender } = last?.session === session ? last : { stream: 0, sender: null }
    this.#offers.set(peer, {
      ...{ session, checkpoint, stream, ticksSinceAsked: 0 },
      // The follower takes the same index for the same offer, and goes on with its stream.
      sender: last?.checkpoint.index === checkpoint.index ? sender : null,
    })
    return checkpoint
  }

  get isIdle(): boolean {
    return this.#offers.size === 0
  }

  /** An offer holds old records and unsent pieces, so it goes when `isAbandoned` says so. */
  async tick(
    ticks: number,
    isAbandoned: (peer: NodeId, ticksSinceAsked: number) => boolean,
  ): Promise<void> {
    for (const [peer, offer] of this.#offers) {
      offer.ticksSinceAsked += ticks
      if (isAbandoned(peer, offer.ticksSinceAsked)) this.#offers.delete(peer)
    }
    await Promise.all([...this.#offers.values()].map(({ sender }) => sender?.pump()))
  }

  async askedForPieces(ask: PiecesAsk, send: Send): Promise<void> {
    const { stream, onSnapshotRefused } = this.#options
    const offer = this.#offers.get(ask.from)
    if (offer?.session !== ask.session || offer.checkpoint.index !== ask.index) return
    offer.ticksSinceAsked = 0
    if (ask.stream > offer.stream && ask.received === 0) {
      if (ask.refused) onSnapshotRefused?.(ask.from)
      offer.stream = ask.stream
      offer.sender = this.#senderFor(ask, offer.checkpoint, stream, send)
    }
    if (ask.stream !== offer.stream) return
    offer.sender?.asked(ask)
    await offer.sender?.pump()
  }

  #senderFor(
    ask: PiecesAsk,
    checkpoint: Checkpoint,
    options: StreamOptions,
    send: Send,
  ): PieceSender {
    const { from: peer, to: from, term, session, stream } = ask
    const isCurrent = (): boolean => this.#offers.get(peer)?.sender === sender
    const maySend = (): boolean => isCurrent() && this.#maySend(peer, checkpoint)
    const sender: PieceSender = new PieceSender(
      {
        pieceBytesMax: options.pieceBytesMax,
        read: async (after) => {
          if (!maySend()) return 'later'
          const { next, data } = await this.read(checkpoint, after)
          if (data.length === 0) return 'outdated'
          const compressed = await options.compress(data)
          return maySend() ? { next, data: compressed } : 'later'
        },
        send: (piece) => send({ type: 'Piece', from, to: peer, term, session, stream, ...piece }),
        offerAgain: async () => {
          if (isCurrent()) await this.#offerAgain({ peer, session })
        },
      },
      ask.after,
    )
    return sender
  }

  async read(offer: Checkpoint, after: number): Promise<Chunk> {
    const { beforeChunk, stateMachine, stream } = this.#options
    const chunk = await stateMachine.readChunk(offer, after, stream.chunkBytesMax)
    if (beforeChunk !== undefined) await beforeChunk(offer, after, chunk)
    return chunk
  }

  #maySend(peer: NodeId, { index }: Checkpoint): boolean {
    return this.#options.maySendSnapshot?.(peer, index) !== false
  }
}

const ASKS_UNANSWERED_MAX = 4
/**
 * A snapshot that diverges is fetched again after a pause, which doubles up to so many timeouts.
 */
export const DIVERGED_PAUSE_TIMEOUTS_MAX = 8_192

type Install = NonNullable<Ready['install']>

interface DownloadOptions {
  readonly stateMachine: StateMachine<unknown>
  readonly stream: StreamOptions
  readonly self: NodeId
  readonly send: Send
  readonly askAgainTicks: number
  readonly inApplyOrder: (work: () => Promise<void>) => Promise<void>
  readonly readable: () => boolean
  readonly refused: (error: StateDamagedError) => void
  readonly diverged: (sender: NodeId) => void
  readonly ended: (checkpoint: Checkpoint | null) => void
}

export class SnapshotDownload {
  readonly #options: DownloadOptions
  #install: Install | null = null
  /** Null until the next ask begins a stream. */
  #receiver: PieceReceiver | null = null
  #streams = 0
  /** Its snapshot had a wrong digest, and no piece has shown yet that it knows. */
  #refusedSender: NodeId | null = null
  #lastReceived = 0
  #ticksSinceAsked = 0
  #asksUnanswered = 0
  /** Steps of this node that wait or run. Meanwhile the leader owes it no chunk. */
  #ownSteps = 0
  /** The last snapshot did not continue the state of this node, and nothing was applied since. */
  #divergence: { readonly sender: NodeId; readonly tries: number; pauseTicks: number } | null = null

  constructor(options: DownloadOptions) {
    this.#options = options
  }

  get busy(): boolean {
    return this.#install !== null
  }

  get divergedFrom(): NodeId | null {
    return this.#divergence?.sender ?? null
  }

  begin(install: Install): Promise<void> {
    this.#install = install
    this.#receiver = null
    this.#asksUnanswered = 0
    if (install.from !== this.divergedFrom && this.#isPaused) this.#divergence!.pauseTicks = 0
    if (this.#isPaused) return Promise.resolve()
    return this.#inOrderFor(install, async () => {
      await this.#beginInstall(install)
      await this.#askOrFinish(install)
    })
  }

  async piece(message: BulkMessage & { type: 'Piece' }): Promise<void> {
    const [install, receiver] = [this.#install, this.#receiver]
    if (message.from !== install?.from || message.session !== install.session) return
    if (message.stream !== receiver?.stream) return
    const chunks = receiver.add(message)
    if (chunks === null) return
    this.#asksUnanswered = 0
    this.#refusedSender = null
    this.#ask(install)
    const installNext = async (): Promise<void> => {
      if (this.#receiver !== receiver) return
      const { next, data: compressed } = receiver.take()
      const data = await this.#options.stream.expand(compressed)
      if (this.#install !== install) return
      if (data === null) this.giveUp()
      else await this.#installChunk(install, { next, data })
    }
    await Promise.all(Array.from({ length: chunks }, () => this.#inOrderFor(install, installNext)))
  }

  async #beginInstall({ checkpoint, from }: Install): Promise<void> {
    this.#lastReceived = await this.#options.stateMachine.beginInstall(checkpoint, from)
  }

  async #installChunk(install: Install, { next, data }: Chunk): Promise<void> {
    const reached = await this.#options.stateMachine.installChunk(data)
    if (this.#install !== install) return
    if (reached === this.#lastReceived) return this.giveUp()
    // The chunks in flight do not follow this position.
    if (reached !== next) this.#receiver = null
    this.#asksUnanswered = 0
    this.#lastReceived = reached
    await this.#askOrFinish(install)
  }

  applied(index: number): void {
    this.#endDivergence()
    if (this.#install !== null && index >= this.#install.checkpoint.index) this.giveUp()
  }

  giveUp(): void {
    if (this.#install === null) return
    this.#install = null
    this.#receiver = null
    this.#options.ended(null)
  }

  /** For a low disk. What has arrived waits for room; a restart without room deletes it. */
  yieldRoom(): Promise<void> {
    this.giveUp()
    return this.#inOrderFor(null, async () => this.#options.stateMachine.dropSavedInstall?.())
  }

  /** Deletes what has arrived, unless a transfer is under way. */
  discard(): Promise<void> {
    return this.#inOrderFor(null, async () => this.#options.stateMachine.dropInstall?.())
  }

  tick(): void {
    if (!this.#options.readable()) this.#endDivergence()
    if (this.#isPaused) {
      // The leader repeats its offer, and the transfer begins with that.
      if (--this.#divergence!.pauseTicks === 0) this.giveUp()
      return
    }
    this.#receiver?.tick()
    if (this.#install === null || this.#ownSteps > 0) return
    if (++this.#ticksSinceAsked < this.#options.askAgainTicks) return
    if (++this.#asksUnanswered <= ASKS_UNANSWERED_MAX) this.#ask(this.#install, true)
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
      this.#receiver = null
      if (this.#options.stateMachine.installDiverges?.()) return this.#keepOwnState(install.from)
      if (await this.#options.stateMachine.verifyInstall()) {
        if (this.#install !== install) return
        this.#install = null
        this.#options.ended(install.checkpoint)
        return
      }
      this.#refusedSender = install.from
      const error = new StateDamagedError(`the digest of the snapshot of ${install.from} is wrong`)
      if (this.#options.readable()) throw error
      this.#options.refused(error)
      await this.#options.stateMachine.empty()
      await this.#beginInstall(install)
    }
    if (this.#install === install) this.#ask(install)
  }

  /**
   * Either store may be damaged, or the leader comes from an old disk and lacks what this node has.
   */
  async #keepOwnState(sender: NodeId): Promise<void> {
    const { stateMachine, askAgainTicks, diverged } = this.#options
    const tries = this.#divergence?.tries ?? 0
    const pauseTicks = askAgainTicks * Math.min(2 ** tries - 1, DIVERGED_PAUSE_TIMEOUTS_MAX)
    this.#divergence = { sender, tries: tries + 1, pauseTicks }
    this.#refusedSender = sender
    this.giveUp()
    diverged(sender)
    await stateMachine.dropInstall?.()
  }

  get #isPaused(): boolean {
    return this.#divergence !== null && this.#divergence.pauseTicks > 0
  }

  #endDivergence(): void {
    if (this.#isPaused) this.giveUp()
    this.#divergence = null
  }

  #ask({ from, session, checkpoint }: Install, again = false): void {
    this.#ticksSinceAsked = 0
    const { self, send, askAgainTicks } = this.#options
    const { term, index } = checkpoint
    const ask = { from: self, to: from, term, session, after: this.#lastReceived }
    this.#receiver ??= new PieceReceiver(++this.#streams, askAgainTicks)
    const { stream: number, window } = this.#receiver
    const refused = this.#refusedSender === from
    send({ type: 'PiecesAsk', ...ask, ...window, index, stream: number, again, refused })
  }
}
