// When the next log entry follows one that is not committed yet.

import { expect, test } from 'vitest'
import { RequestQueue } from '../../../node/group/request-queue.ts'
import { Waiters } from '../../../node/group/waiters.ts'

test('a second entry goes when it has as many requests as the first, and a third one waits', () => {
  let entries = 0
  const queue = new RequestQueue({
    isServed: () => true,
    proposer: { wake() {}, propose: () => ({ id: ++entries, done: new Promise(() => {}) }) },
    ...{ waiters: new Waiters(), clock: { isKnown: true, nowMs: 0 } },
    ...{ entryBytesTarget: 1e6, frameBytesMax: 1e7, smallEntriesMax: 2 },
  })
  const entriesAfter = (requests) => {
    for (let left = requests; left > 0; left--) void queue.request([['any', {}]], null, 1_000)
    queue.gather()
    return entries
  }

  expect([3, 2, 1, 50].map(entriesAfter)).toEqual([1, 1, 2, 2])
})
