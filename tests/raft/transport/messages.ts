// Makes messages for tests: one example of each type, and random ones.

import type { Entry, WireMessage } from '../../../raft/core/types.ts'
import fc from '../../properties.ts'

const STORE = '0123456789abcdef0123456789abcdef'
const BIG = Number.MAX_SAFE_INTEGER
const id = { node: 'n2', life: 1_234_567_890_123, count: 9 }
const data = Uint8Array.of(1, 2, 3)

const ENTRIES: readonly Entry[] = [
  { index: 8, term: 3, type: 'noop', proposal: null, data: new Uint8Array() },
  { index: 9, term: 3, type: 'normal', proposal: id, data },
  { index: 10, term: 3, type: 'config', proposal: null, data: Uint8Array.of(0) },
]

/** One example of each type. If a type is missing here, the code does not compile. */
export const SAMPLES: {
  readonly [Type in WireMessage['type']]: Extract<WireMessage, { readonly type: Type }>
} = (() => {
  const envelope = { from: 'n1', to: 'n2', term: 3 }
  const last = { index: 7, term: 2 }
  return {
    PreVote: { type: 'PreVote', ...envelope, last, force: false },
    PreVoteResp: { type: 'PreVoteResp', ...envelope, granted: true },
    Vote: { type: 'Vote', ...envelope, last, force: true },
    VoteResp: { type: 'VoteResp', ...envelope, granted: false },
    Append: { type: 'Append', ...envelope, session: 4, prev: last, entries: ENTRIES, commit: 6 },
    AppendOk: { type: 'AppendOk', ...envelope, session: 4, match: 10 },
    AppendConflict: {
      type: 'AppendConflict',
      ...envelope,
      session: 4,
      prev: last,
      hint: { index: 5, term: 1 },
    },
    Commit: { type: 'Commit', ...envelope, session: 4, commit: BIG },
    Heartbeat: {
      type: 'Heartbeat',
      ...envelope,
      session: 4,
      commit: 6,
      readSequence: 2 ** 32,
      matches: [
        { node: 'n2', index: 7, term: 2 },
        { node: 'n3', index: 0, term: 0 },
      ],
      clusterFull: true,
    },
    HeartbeatResp: {
      type: 'HeartbeatResp',
      ...envelope,
      session: 4,
      readSequence: 1,
      diskLow: true,
      clientsWait: false,
    },
    SnapshotOffer: {
      type: 'SnapshotOffer',
      ...envelope,
      session: 4,
      checkpoint: { ...last, state: data },
      pins: [{ node: 'n3', store: STORE }],
      configIndex: 2,
    },
    NeedSnapshot: { type: 'NeedSnapshot', ...envelope },
    StaleTerm: { type: 'StaleTerm', ...envelope },
    TimeoutNow: { type: 'TimeoutNow', ...envelope },
    ReadIndex: { type: 'ReadIndex', ...envelope, readId: 5 },
    ReadIndexResp: { type: 'ReadIndexResp', ...envelope, readId: 5, index: null },
    Propose: { type: 'Propose', ...envelope, id, oldestPending: 3, data },
    ProposeRefused: { type: 'ProposeRefused', ...envelope, id, reason: 'otherTerm' },
    Introduce: { type: 'Introduce', ...envelope },
    Remembered: {
      type: 'Remembered',
      ...envelope,
      pinned: STORE,
      seen: { term: 3, match: last },
      commit: 6,
    },
    PiecesAsk: {
      type: 'PiecesAsk',
      ...envelope,
      ...{ session: 4, index: 7, stream: 1, after: 100 },
      ...{ received: 2, upTo: 5, again: true, refused: false },
    },
    Piece: { type: 'Piece', ...envelope, session: 4, stream: 1, number: 2, next: null, data },
  }
})()

const count = fc.maxSafeNat()
const node = fc.string({ minLength: 1, maxLength: 20, unit: 'binary' })
const bytes = fc.uint8Array({ maxLength: 300 })
const store = fc
  .uint8Array({ minLength: 16, maxLength: 16 })
  .map((drawn) => Buffer.from(drawn).toString('hex'))
const entryId = fc.record({ index: count, term: count })
const proposal = fc.record({ node, life: count, count })
const entry = fc.record({
  index: count,
  term: count,
  type: fc.constantFrom('normal', 'noop', 'config'),
  proposal: fc.option(proposal),
  data: bytes,
})
const pins = fc.array(fc.record({ node, store }), { maxLength: 5 })
const matches = fc.array(fc.record({ node, index: count, term: count }), { maxLength: 5 })

/** For each type, its own fields. All messages also have the fields `from`, `to` and `term`. */
const bodies: { readonly [Type in WireMessage['type']]: Record<string, fc.Arbitrary<unknown>> } = {
  PreVote: { last: entryId, force: fc.boolean() },
  PreVoteResp: { granted: fc.boolean() },
  Vote: { last: entryId, force: fc.boolean() },
  VoteResp: { granted: fc.boolean() },
  Append: {
    session: count,
    prev: entryId,
    entries: fc.array(entry, { maxLength: 20 }),
    commit: count,
  },
  AppendOk: { session: count, match: count },
  AppendConflict: { session: count, prev: entryId, hint: entryId },
  Commit: { session: count, commit: count },
  Heartbeat: {
    session: count,
    commit: count,
    readSequence: count,
    matches,
    clusterFull: fc.boolean(),
  },
  HeartbeatResp: {
    session: count,
    readSequence: count,
    diskLow: fc.boolean(),
    clientsWait: fc.boolean(),
  },
  SnapshotOffer: {
    session: count,
    checkpoint: fc.record({ index: count, term: count, state: bytes }),
    pins,
    configIndex: count,
  },
  NeedSnapshot: {},
  StaleTerm: {},
  TimeoutNow: {},
  ReadIndex: { readId: count },
  ReadIndexResp: { readId: count, index: fc.option(count) },
  Propose: { id: proposal, oldestPending: count, data: bytes },
  ProposeRefused: {
    id: proposal,
    reason: fc.constantFrom('noLeader', 'otherTerm', 'transferring', 'uncommittedLimit'),
  },
  Introduce: {},
  Remembered: {
    pinned: fc.option(store),
    seen: fc.option(fc.record({ term: count, match: entryId })),
    commit: count,
  },
  PiecesAsk: {
    ...{ session: count, index: count, stream: count, after: count },
    ...{ received: count, upTo: count, again: fc.boolean(), refused: fc.boolean() },
  },
  Piece: { session: count, stream: count, number: count, next: fc.option(count), data: bytes },
}

export const anyMessage: fc.Arbitrary<WireMessage> = fc.oneof(
  ...Object.entries(bodies).map(([type, body]) =>
    fc.record({ type: fc.constant(type), from: node, to: node, term: count, ...body }),
  ),
) as fc.Arbitrary<WireMessage>

/** Turns all byte arrays in a value into lists of numbers, so that a Buffer equals a Uint8Array. */
export function plain(value: unknown): unknown {
  if (value instanceof Uint8Array) return [...value]
  if (Array.isArray(value)) return value.map(plain)
  if (typeof value === 'object' && value !== null) {
    return Object.fromEntries(Object.entries(value).map(([key, part]) => [key, plain(part)]))
  }
  return value
}
