// The door: every fault is found, and a message that is refused changes nothing, its term included.

import { describe, expect, test } from 'vitest'
import { faultOf, TERM_STEP_MAX } from '../../../raft/core/check.ts'
import type { PeerMessage } from '../../../raft/core/types.ts'
import { entriesOf } from './network.ts'
import { Solo } from './solo.ts'

const envelope = { from: 'n2', to: 'n1', term: 5 }
const entry = (index: number, term: number) => entriesOf([term], index)[0]!
const at = (index: number, term = 1) => ({ index, term })
const append = {
  type: 'Append',
  session: 1,
  prev: at(2),
  entries: [entry(3, 1), entry(4, 2)],
  commit: 3,
} as const
const beat = {
  type: 'Heartbeat',
  session: 1,
  commit: 0,
  readSequence: 0,
  matches: [],
  clusterFull: false,
} as const
const id = { node: 'n2', life: 1, count: 0 }
const checkpoint = { index: 3, term: 2, state: new Uint8Array(0) }
const offer = { type: 'SnapshotOffer', session: 1, checkpoint, pins: [], configIndex: 0 } as const

const good: readonly object[] = [
  append,
  { ...append, entries: [] },
  beat,
  offer,
  { type: 'PreVote', last: at(3), force: false },
  { type: 'Vote', last: at(0, 0), force: true },
  { type: 'PreVoteResp', granted: true },
  { type: 'VoteResp', granted: false },
  { type: 'AppendOk', session: 1, match: 0 },
  { type: 'AppendConflict', session: 1, prev: at(3), hint: at(0, 0) },
  { type: 'Commit', session: 1, commit: 4 },
  { type: 'HeartbeatResp', session: 1, readSequence: 0, diskLow: false, clientsWait: true },
  { type: 'NeedSnapshot' },
  { type: 'StaleTerm' },
  { type: 'TimeoutNow' },
  { type: 'ReadIndex', readId: 2 ** 50 },
  { type: 'ReadIndexResp', readId: 0, index: null },
  { type: 'ReadIndexResp', readId: 0, index: 7 },
  { type: 'Propose', id, oldestPending: 0, data: new Uint8Array(0) },
  { type: 'ProposeRefused', id: { ...id, node: 'n1' }, reason: 'noLeader' },
  { type: 'Introduce' },
  { type: 'Remembered', pinned: null, seen: null, commit: 0 },
  { type: 'Remembered', pinned: 'x', seen: { term: 4, match: at(3) }, commit: 0 },
]

const bad: readonly (readonly [string, object])[] = [
  ['not for this node', { ...beat, to: 'n3' }],
  ['names this node as its sender', { ...beat, from: 'n1' }],
  [
    'the cluster has no founders',
    { ...beat, type: 'Invite', founders: [], store: null, configIndex: 0 },
  ],
  ['the term is not a safe integer', { ...beat, term: -1 }],
  ['the term is not a safe integer', { ...beat, term: 1.5 }],
  ['the term is not a safe integer', { ...beat, term: Number.NaN }],
  ['the term is not a safe integer', { ...beat, term: 2 ** 53 }],
  ['the term is far above ours', { ...beat, term: 4 + TERM_STEP_MAX + 1 }],
  ['the append follows no entry', { ...append, prev: at(-1) }],
  ['the append follows no entry', { ...append, commit: -1 }],
  ['the append follows no entry', { ...append, entries: [], prev: at(2, 12) }],
  ['the entries have a gap', { ...append, entries: [entry(4, 1)] }],
  ['the entries have a gap', { ...append, entries: [entry(3, 1), entry(3, 1)] }],
  ['the terms of the entries fall', { ...append, entries: [entry(3, 2), entry(4, 1)] }],
  ['the terms of the entries fall', { ...append, prev: at(2, 4) }],
  ['the terms of the entries fall', { ...append, entries: [entry(3, Number.NaN)] }],
  ['an entry is from a later term than its leader', { ...append, entries: [entry(3, 12)] }],
  [
    'an index is not a safe integer',
    { ...append, prev: at(2 ** 53 - 1), entries: [entry(2 ** 53, 1)] },
  ],
  ['the last entry is impossible', { type: 'Vote', last: at(-1), force: false }],
  ['the last entry is impossible', { type: 'PreVote', last: at(1, 12), force: false }],
  ['an election cannot have term 0', { type: 'Vote', last: at(0, 0), force: false, term: 0 }],
  ['the match is not an index', { type: 'AppendOk', session: 1, match: 1.5 }],
  [
    'the conflict names no entry',
    { type: 'AppendConflict', session: 1, prev: at(-1), hint: at(0) },
  ],
  [
    'the conflict names no entry',
    { type: 'AppendConflict', session: 1, prev: at(0), hint: at(0.5) },
  ],
  [
    'the commit index is not an index',
    { type: 'Commit', session: 1, commit: Number.POSITIVE_INFINITY },
  ],
  ['the heartbeat holds an impossible number', { ...beat, commit: -1 }],
  ['the heartbeat holds an impossible number', { ...beat, readSequence: -1 }],
  ['the matches are not entries', { ...beat, matches: [{ node: 'n2', ...at(-1) }] }],
  ['the sequence is not a count', { type: 'HeartbeatResp', session: 1, readSequence: -1 }],
  ['the offer is empty', { ...offer, checkpoint: { ...checkpoint, index: 0 } }],
  ['the offer is empty', { ...offer, checkpoint: { ...checkpoint, term: -1 } }],
  ['the offer is empty', { ...offer, configIndex: -1 }],
  [
    'the offer is from a later term than its leader',
    { ...offer, checkpoint: { ...checkpoint, term: 12 } },
  ],
  ['the id of the read is not a count', { type: 'ReadIndex', readId: -1 }],
  ['the index is impossible', { type: 'ReadIndexResp', readId: 0, index: -1 }],
  ['the proposal has no id', { type: 'Propose', id: { ...id, count: -1 }, oldestPending: 0 }],
  ['the proposal has no id', { type: 'Propose', id: { ...id, life: 0.5 }, oldestPending: 0 }],
  [
    'the oldest pending proposal has no number',
    { type: 'Propose', id, oldestPending: Number.POSITIVE_INFINITY },
  ],
  [
    'the proposal names another node',
    { type: 'Propose', id: { ...id, node: 'n3' }, oldestPending: 0 },
  ],
  [
    'the commit index is not an index',
    { type: 'Remembered', pinned: null, seen: null, commit: -1 },
  ],
  [
    'what it has seen is impossible',
    { type: 'Remembered', pinned: 'x', seen: { term: -1, match: at(1) }, commit: 0 },
  ],
  [
    'what it has seen is impossible',
    { type: 'Remembered', pinned: 'x', seen: { term: 1, match: at(-1) }, commit: 0 },
  ],
]

const message = (content: object) => ({ ...envelope, ...content }) as PeerMessage

test.each(good.map((content) => [(content as PeerMessage).type, content] as const))(
  'a sound %s may come in',
  (_, content) => {
    expect(faultOf(message(content), 'n1', 3)).toBeNull()
  },
)

test.each(bad)('%s: %o', (fault, content) => {
  expect(faultOf(message(content), 'n1', 3)).toBe(fault)
})

describe('what is refused changes nothing', () => {
  for (const role of ['follower', 'candidate', 'leader'] as const)
    test(`on a ${role}`, () => {
      const solo = new Solo({ entries: entriesOf([1, 1]), term: 3 }).become(role)
      solo.said()
      const before = solo.status

      for (const [fault, content] of bad) {
        if (fault === 'an election cannot have term 0') continue
        solo.member.step(message({ term: 9, ...content }))
        solo.member.settle()
        expect(solo.status, fault).toEqual(before)
        expect(solo.said(), fault).toEqual([])
      }
      expect(solo.member.trace.filter((type) => type === 'refused').length).toBe(bad.length - 1)
    })
})
