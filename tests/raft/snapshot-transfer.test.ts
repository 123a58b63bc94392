// When a follower asks for a snapshot again, and when it gives up. snapshot-stream.test.ts has the transfer.

import { expect, test } from 'vitest'
import type { Checkpoint } from '../../raft/core/types.ts'
import { SnapshotDownload } from '../../raft/snapshot-transfer.ts'

const OFFER: Checkpoint = { index: 9, term: 2, state: Uint8Array.of(1) }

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
    stream: { expand: async (data) => data },
    send: ({ after, again }) => again && asks.push(after),
    inApplyOrder: (work) => work(),
    ended: (checkpoint) => ends.push(checkpoint),
  })
  const begin = () => download.begin({ from: 'n1', session: 7, checkpoint: OFFER })
  const chunk = (after) =>
    download.piece({
      from: 'n1',
      session: 7,
      stream: 1,
      number: after,
      next: after + 1,
      data: Uint8Array.of(1),
    })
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

    expect([asks, ends]).toEqual([[], [OFFER]])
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

  expect([asks, ends]).toEqual([[0, 0, 0, 0], [null]])
})
