// The leader sends a snapshot in parts. It reads only one part at a time for each follower.

import { expect, test } from 'vitest'
import type { BulkMessage, Checkpoint } from '../../raft/core/types.ts'
import type { StateMachine } from '../../raft/ports.ts'
import { SnapshotDownload, SnapshotUpload } from '../../raft/snapshot-transfer.ts'

const OFFER: Checkpoint = { index: 9, term: 2, state: Uint8Array.of(1) }

/** From here on, the state machine no longer has the snapshot. */
const GONE = 5

const ask = (after: number, session = 7) =>
  ({ type: 'ChunkAsk', from: 'n2', to: 'n1', term: 2, session, after }) as const

function sending(beforeChunk = async () => {}) {
  const reads: number[] = []
  const sent: BulkMessage[] = []
  const stateMachine = {
    offer: () => OFFER,
    readChunk: async (_: Checkpoint, after: number) => {
      reads.push(after)
      return after === GONE
        ? { next: after, data: new Uint8Array(0) }
        : { next: after + 1, data: Uint8Array.of(after) }
    },
  } as unknown as StateMachine<unknown>
  const refusedBy: string[] = []
  const lacking: object[] = []
  const options = {
    ...{ stateMachine, chunkBytesMax: 1_000, beforeChunk },
    onSnapshotRefused: (peer: string) => refusedBy.push(peer),
  }
  const sender = new SnapshotUpload(options, async (one) => void lacking.push(one))
  sender.offer('n2', 7)
  const send = (message: BulkMessage) => sent.push(message)
  return { sender, reads, sent, refusedBy, lacking, send }
}

test('a chunk is sent when it may be, and asked twice meanwhile it is read once', async () => {
  const turn = Promise.withResolvers<void>()
  const { sender, reads, sent, send } = sending(() => turn.promise)
  const first = sender.asked(ask(3), send)
  await sender.asked(ask(3), send)
  expect(sent).toEqual([])

  turn.resolve()
  await first
  expect(reads).toEqual([3])
  expect(sent).toMatchObject([
    { type: 'Chunk', from: 'n1', to: 'n2', session: 7, after: 3, next: 4 },
  ])
})

test('if the state machine no longer has the snapshot, the follower gets a new offer', async () => {
  const { sender, sent, lacking, send } = sending()
  await sender.asked(ask(GONE), send)

  expect(sent).toEqual([])
  expect(lacking).toEqual([{ peer: 'n2', session: 7 }])
})

test('of another session, or without an offer, nothing is read', async () => {
  const { sender, reads, send } = sending()
  await sender.asked(ask(3, 6), send)
  await sender.asked({ ...ask(3), from: 'n3' }, send)

  expect(reads).toEqual([])
})

test('who begins again has refused what it got, and who only repeats a question has not', async () => {
  const { sender, refusedBy, send } = sending()
  for (const after of [0, 1, 1, 2]) await sender.asked(ask(after), send)
  expect(refusedBy).toEqual([])

  await sender.asked(ask(0), send)
  expect(refusedBy).toEqual(['n2'])
})

function receiving(slowStep) {
  const slow = Promise.withResolvers<void>()
  const step = async (name, result) => {
    if (name === slowStep) await slow.promise
    return result
  }
  let position = 0
  const [asks, ends] = [[], []]
  const download = new SnapshotDownload({
    stateMachine: {
      beginInstall: () => step('begin', 0),
      installChunk: () => step('chunk', ++position),
      installComplete: () => position === 2,
      verifyInstall: () => step('verify', true),
    },
    ...{ self: 'n2', askAgainTicks: 1, readable: () => true, refused() {} },
    send: ({ after }) => asks.push(after),
    inApplyOrder: (work) => work(),
    ended: (checkpoint) => ends.push(checkpoint),
  })
  const begin = () => download.begin({ from: 'n1', session: 7, checkpoint: OFFER })
  const chunk = (after) => download.chunk({ from: 'n1', session: 7, after })
  return { download, slow, asks, ends, begin, chunk }
}

test.each(['begin', 'chunk', 'verify'])(
  'a follower whose own step (%s) is slow neither asks again nor gives up',
  async (slowStep) => {
    const { download, slow, asks, ends, begin, chunk } = receiving(slowStep)
    const received = begin()
      .then(() => chunk(0))
      .then(() => chunk(1))
    await new Promise(setImmediate)
    for (let tick = 0; tick < 100; tick++) download.tick()
    slow.resolve()
    await received

    expect([asks, ends]).toEqual([[0, 1], [OFFER]])
  },
)

test('a snapshot of another history is dropped, and fetched again after ever longer pauses', async () => {
  const droppedAt = []
  let tick = 0
  const download = new SnapshotDownload({
    stateMachine: {
      beginInstall: async () => 0,
      installComplete: () => true,
      installDiverges: () => true,
      dropInstall: async () => droppedAt.push(tick),
    },
    askAgainTicks: 10,
    readable: () => true,
    inApplyOrder: (work) => work(),
    diverged() {},
    ended: (checkpoint) => expect(checkpoint).toBeNull(),
  })

  for (; tick < 120; tick++) {
    if (!download.busy) await download.begin({ from: 'n1', session: 7, checkpoint: OFFER })
    download.tick()
  }
  await download.begin({ from: 'n3', session: 8, checkpoint: OFFER })

  expect([droppedAt, download.divergedFrom]).toEqual([[0, 1, 11, 41, 111, 120], 'n3'])
  download.applied(1)
  expect(download.divergedFrom).toBeNull()
})

test('a follower asks a silent leader four more times, and then gives up', async () => {
  const { download, asks, ends, begin } = receiving(null)
  await begin()
  for (let tick = 0; tick < 100; tick++) download.tick()

  expect([asks, ends]).toEqual([[0, 0, 0, 0, 0], [null]])
})
