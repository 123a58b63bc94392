// The live view: a block for a terminal and a line for a pipe, from one moment of a run.

import { styleText } from 'node:util'
import { expect, test } from 'vitest'
import type { Stats } from '../../../../client/contract/api/state.ts'
import { clipped } from '../../../../cluster/commands/common/screen.ts'
import type { Fault } from '../../../../cluster/verify/chaos/faults.ts'
import { liveBlock, liveLine, type Moment } from '../../../../cluster/verify/chaos/view.ts'

function stats(id: string, role: Stats['role']): Stats {
  return {
    ...{ node_id: id, role, term: 4, leader_id: 'n2', received: 9, unique_processed: 6 },
    ...{ duplicate_dropped: 3, dedup_rate_percent: 33.3, conflicts: 0, topics: [] },
    ...{ topics_total: 0, uptime_seconds: 1, commit_index: 12, applied_index: 12 },
    ...{
      last_position: 6,
      digest: 'abcdef0123456789abcdef0123456789',
      state_digest: '0'.repeat(32),
      fsync: true,
    },
    node: { requests: 0, rejected: 0, forwarded: 0, pending: 0, standing: 'member' },
  }
}

const NO_ERRORS = { all: {}, surviving: {} }

const FAULT: Fault = {
  ...{ step: 1, type: 'kill', nodes: ['n1'], hitLeader: true, text: 'kill n1, the leader' },
  ...{ fromMs: 1_200, inForceMs: 1_210, toMs: null, wholeMs: null, firstAckMs: null },
}

const MOMENT: Moment = {
  ...{ scenario: 'kill-leader', seed: 7, durationMs: 3_500, goal: '60 s', steps: 1 },
  nodes: [
    { id: 'n1', phase: 'killed', stats: null },
    { id: 'n2', phase: 'leader', stats: stats('n2', 'leader') },
    { id: 'n3', phase: 'no answer', stats: null },
  ],
  ...{ faults: [FAULT], violations: 0 },
  seconds: [
    { events: 100, gapMs: 10 },
    { events: 50, gapMs: 320 },
    { events: 200, gapMs: 15 },
    { events: 3, gapMs: 5 },
  ],
  counts: {
    ...{ accepted: 1_234, duplicate: 500, refused: 0, unknown: 2 },
    ...{ reads: 30, sdkCalls: 10, sdkRetries: 0 },
  },
  errors: {
    sdk: NO_ERRORS,
    http: { all: { lost: 5 }, surviving: {} },
    read: NO_ERRORS,
    work: NO_ERRORS,
  },
}

test('the block names each node, what it is, the fault in force, and the ledger', () => {
  const block = liveBlock(MOMENT)

  expect(block).toContain('kill n1, the leader (2.3 s)')
  expect(block).toMatch(/^n1 +killed/m)
  expect(block).toMatch(/^n2 +leader +4 +12 +6 +abcdef01/m)
  expect(block).toMatch(/^n3 +no answer/m)
  expect(block).toContain('1,234 events accepted, 500 duplicates')
  expect(block).toContain('through surviving nodes 0, through others 5')
})

test('the speed is that of the last whole second', () => {
  expect(liveBlock(MOMENT)).toContain('200 events/s, longest gap 320 ms')
  expect(liveBlock(MOMENT)).toMatch(/^▅▃█$/m)
})

test('a line that is too long is cut by what can be seen of it, and its colours end', () => {
  const colours = (colour: 'red' | 'green', text: string) =>
    styleText(colour, text, { validateStream: false })
  const line = colours('red', 'abcdef') + colours('green', 'ghi')

  expect(clipped(line, 4)).toBe(colours('red', 'abcd') + colours('green', ''))
  expect(clipped('★★★★', 2)).toBe('★★')
})

test('the line for a pipe says the same on one line', () => {
  const line = liveLine(MOMENT)

  expect(line).not.toContain('\n')
  expect(line).toContain('n1 killed n2 leader n3 no answer')
  expect(line).toContain('kill n1, the leader')
})
