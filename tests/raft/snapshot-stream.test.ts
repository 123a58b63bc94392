// A snapshot as a stream of pieces, over a link with a given rate, delay and loss.

import { expect, test } from 'vitest'
import type { BulkMessage, Checkpoint } from '../../raft/core/types.ts'
import type { StateMachine } from '../../raft/ports.ts'
import { type StreamOptions, WINDOW_PIECES_MAX } from '../../raft/snapshot-stream.ts'
import { SnapshotDownload, SnapshotUpload } from '../../raft/snapshot-transfer.ts'

const TIMEOUT_TICKS = 40
const STREAM: StreamOptions = {
  ...{ chunkBytesMax: 1, pieceBytesMax: 1 },
  compress: async (chunk) => chunk,
  expand: async (compressed) => compressed,
}

/** Each item is a chunk of `pieces` pieces. */
class Transfer {
  ticks = 0
  ticksPerPiece = 0
  delayTicks = 1
  maySend = true
  isLost = (_: BulkMessage): boolean => false
  /** False: the offer is outdated. */
  read = async (_after: number, _offer: Checkpoint): Promise<boolean> => true
  write = async (): Promise<void> => {}
  readonly verdicts: boolean[] = []
  readonly seen = { pieces: 0, queueTicksMax: 0, refusals: 0, offers: 0 }
  readonly installed: number[] = []
  readonly ends: (Checkpoint | null)[] = []
  readonly upload: SnapshotUpload
  readonly #download: SnapshotDownload
  #link: { atTicks: number; message: BulkMessage }[] = []
  #freeAtTicks = 0

  constructor(items: number, pieces: number) {
    const { installed, seen } = this
    const stateMachine = {
      offer: () => ({ index: ++seen.offers, term: 1, state: new Uint8Array(0) }),
      readChunk: async (offer: Checkpoint, after: number) => {
        const size = after === items ? 1 : (await this.read(after, offer)) ? pieces : 0
        return { next: Math.min(items, after + 1), data: new Uint8Array(size).fill(after) }
      },
      beginInstall: async () => installed.length,
      installChunk: async (data: Uint8Array) => {
        expect([...data]).toEqual(Array(pieces).fill(installed.length))
        return this.write().then(() => installed.push(data[0]!))
      },
      installComplete: () => installed.length === items,
      verifyInstall: async () => this.verdicts.shift() ?? true,
      empty: async () => void installed.splice(0),
    } as unknown as StateMachine<unknown>
    const both = { stateMachine, stream: STREAM }
    this.upload = new SnapshotUpload(
      {
        ...both,
        maySendSnapshot: () => this.maySend,
        onSnapshotRefused: () => seen.refusals++,
      },
      () => this.#offer(),
    )
    let order = Promise.resolve()
    this.#download = new SnapshotDownload({
      ...{ ...both, self: 'n2', askAgainTicks: TIMEOUT_TICKS, readable: () => false, refused() {} },
      send: this.#send,
      inApplyOrder: (work) => (order = order.then(work)),
      ended: (checkpoint) => this.ends.push(checkpoint),
    })
  }

  /** Returns true if the snapshot is complete. */
  async run(ticks = 10_000): Promise<boolean> {
    if (this.ticks === 0) await this.#offer()
    for (const end = this.ticks + ticks; this.ticks < end && this.ends.length === 0; this.ticks++) {
      const due = this.#link.filter(({ atTicks }) => atTicks <= this.ticks)
      this.#link = this.#link.filter(({ atTicks }) => atTicks > this.ticks)
      // What arrives within one tick comes in reverse order.
      for (const { message } of due.reverse()) {
        if (message.type === 'Piece') void this.#download.piece(message)
        if (message.type === 'PiecesAsk') void this.upload.askedForPieces(message, this.#send)
      }
      this.#download.tick()
      void this.upload.tick(1, () => false)
      await new Promise(setImmediate)
    }
    return Boolean(this.ends[0])
  }

  #offer(): Promise<void> {
    return this.#download.begin({ from: 'n1', session: 7, checkpoint: this.upload.offer('n2', 7) })
  }

  readonly #send = (message: BulkMessage): void => {
    let leavesAt = this.ticks
    if (message.type === 'Piece') {
      leavesAt = this.#freeAtTicks = Math.max(this.#freeAtTicks, this.ticks) + this.ticksPerPiece
      this.seen.pieces += 1
      this.seen.queueTicksMax = Math.max(this.seen.queueTicksMax, leavesAt - this.ticks)
    }
    if (!this.isLost(message)) this.#link.push({ atTicks: leavesAt + this.delayTicks, message })
  }
}

test('a chunk that takes ten timeouts is sent once, and holds no heartbeat up for long', async () => {
  const transfer = Object.assign(new Transfer(2, 200), { ticksPerPiece: 2 })

  expect(await transfer.run()).toBe(true)
  expect(transfer.seen.pieces).toBe(2 * 200 + 1)
  expect(transfer.seen.queueTicksMax).toBeLessThan(TIMEOUT_TICKS / 2)
})

test('many chunks share a round trip', async () => {
  const transfer = Object.assign(new Transfer(200, 1), { delayTicks: 3 })

  expect(await transfer.run(20 * 6)).toBe(true)
})

test('lost pieces and asks are repeated', async () => {
  const transfer = new Transfer(20, 5)
  let count = 0
  transfer.isLost = () => ++count % 7 === 0

  expect(await transfer.run()).toBe(true)
})

test('a follower gives up on a dead link, and the leader can drop its offer', async () => {
  const transfer = new Transfer(20, 5)
  transfer.isLost = () => transfer.ticks > 3
  await transfer.run()
  await transfer.upload.tick(1, (_, ticksSinceAsked) => ticksSinceAsked > TIMEOUT_TICKS)

  expect([transfer.ends, transfer.upload.isIdle]).toEqual([[null], true])
})

test.each(['read', 'write'] as const)(
  'a slow %s neither ends the transfer nor fills the memory',
  async (step) => {
    const slow = Promise.withResolvers<boolean>()
    const transfer = Object.assign(new Transfer(200, 1), { [step]: () => slow.promise })
    await transfer.run(10 * TIMEOUT_TICKS)
    expect(transfer.seen.pieces).toBeLessThanOrEqual(WINDOW_PIECES_MAX + 1)

    slow.resolve(true)
    expect(await transfer.run()).toBe(true)
  },
)

test('offers that are outdated after one chunk each lose nothing in flight', async () => {
  const transfer = Object.assign(new Transfer(5, 20), { ticksPerPiece: 1 })
  transfer.read = async (after, { index }) => after < index

  expect(await transfer.run()).toBe(true)
  expect(transfer.seen).toMatchObject({ offers: 5, pieces: 5 * 20 + 1, refusals: 0 })
})

test('nothing leaves while the leader may not send, and then it waits for no ask', async () => {
  const transfer = Object.assign(new Transfer(1, 1), { maySend: false })
  await transfer.run(5)
  expect(transfer.seen.pieces).toBe(0)

  transfer.maySend = true
  expect(await transfer.run(3)).toBe(true)
})

test('the leader hears once of a wrong digest', async () => {
  const transfer = new Transfer(5, 2)
  transfer.verdicts.push(false)

  expect(await transfer.run()).toBe(true)
  expect(transfer.seen.refusals).toBe(1)
})
