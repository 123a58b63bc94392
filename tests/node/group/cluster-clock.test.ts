// The clock that cached values live by: one for all nodes, whatever their own time of day says.

import { expect, test } from 'vitest'
import { ClusterClock } from '../../../node/group/cluster-clock.ts'
import { openEntry } from '../../../node/machine/formats/entry.ts'
import { ManualClock } from '../manual-clock.ts'

const TERM = 1

/** Two nodes that know one date, when a value ends. What the leader writes is applied 5 ms later. */
function twoNodes({ wallShiftMs = 0 } = {}) {
  const clock = new ManualClock()
  const entries: unknown[] = []
  const open = (role: string, wallMs: () => number) => {
    const records = {
      ...{ now: { run: 0, wall: 0 }, needTime: false, needSharedTime: true },
      isDue: () => false,
    }
    const propose = async (data: Uint8Array) => void entries.push(openEntry(data))
    const standing = { role, leader: {}, commitIndex: 1, appliedIndex: 1 }
    return {
      records,
      standing,
      own: new ClusterClock({ records, propose, monotonicMs: clock.monotonicMs, wallMs }),
    }
  }
  const leader = open('leader', clock.wallMs)
  const follower = open('follower', () => clock.wallMs() + wallShiftMs)
  const second = async () => {
    leader.own.tick(TERM)
    await null
    clock.advance(5)
    const { wallMs: wall } = entries.at(-1) as { wallMs: number }
    for (const node of [leader, follower]) {
      node.records.now = { run: 0, wall }
      node.own.follow(() => node.standing as never)
    }
    clock.advance(995)
  }
  return { clock, entries, leader, follower, second }
}

test('a node whose time of day is wrong follows the leader within a second', async () => {
  const { leader, follower, second } = twoNodes({ wallShiftMs: 3_600_000 })
  expect(follower.own.sharedMs - leader.own.sharedMs).toBe(3_600_000)

  await second()

  expect(follower.own.sharedMs - leader.own.sharedMs).toBe(-5)
})

test('the clock of a leader does not run slow because its entries take time', async () => {
  const { clock, leader, second } = twoNodes()
  for (let seconds = 0; seconds < 100; seconds += 1) await second()

  expect(leader.own.sharedMs).toBe(clock.wallMs())
})

test('what a node applies again after a start sets its clock no further back than the time of day', async () => {
  const { clock, follower } = twoNodes()
  follower.standing.commitIndex = 9
  follower.records.now = { run: 0, wall: clock.wallMs() - 3_600_000 }

  follower.own.follow(() => follower.standing as never)

  expect(follower.own.sharedMs).toBe(clock.wallMs())
})
