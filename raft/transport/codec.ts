// Turns the messages between nodes into bytes, and back. Each message becomes one array: [number of
// its type, from, to, term, …]. The table MESSAGES defines the fields that follow.

import type { Entry, Envelope, Refusal, WireMessage } from '../core/types.ts'
import { BadFrameError, FRAME, FRAME_HEAD_BYTES } from './frame.ts'
import { MESSAGE_BYTES_MAX } from './limits.ts'
import { type Fields, packFrame, unpackTuple } from './tuple.ts'

const NODE_ID_LENGTH_MAX = 255
export const STORE_ID_PATTERN = /^[0-9a-f]{32}$/
const MEMBERS_MAX = 64
const ENTRIES_PER_APPEND_MAX = 64 * 1024

interface Format<Value> {
  write(value: Value, tuple: unknown[]): void
  read(fields: Fields): Value
}

const count = plain((fields) => fields.count())
const flag = plain((fields) => fields.flag())
const bytes = plain((fields) => fields.bytes())
const node = plain(readNodeId)
const store = plain((fields) => fields.matching(STORE_ID_PATTERN))
const entryId = group({ index: count, term: count })
const proposalId = group({ node, life: count, count })
const entry = group({
  index: count,
  term: count,
  type: oneOf<Entry['type']>(['normal', 'noop', 'config']),
  proposal: orNull(proposalId),
  data: bytes,
})
const refusal = oneOf<Refusal>(['noLeader', 'otherTerm', 'transferring', 'uncommittedLimit'])

type MessageType = WireMessage['type']
type MessageOf<Type extends MessageType> = Extract<WireMessage, { readonly type: Type }>

/**
 * Never change these messages or their order, because nodes of other versions read them, too. Send
 * a new message only when all nodes can read it (see Formats in handshake.ts).
 */
const MESSAGES: {
  readonly [Type in MessageType]: Format<Omit<MessageOf<Type>, keyof Envelope | 'type'>>
} = {
  PreVote: group({ last: entryId, force: flag }),
  PreVoteResp: group({ granted: flag }),
  Vote: group({ last: entryId, force: flag }),
  VoteResp: group({ granted: flag }),
  Append: group({
    session: count,
    prev: entryId,
    commit: count,
    entries: listOf(ENTRIES_PER_APPEND_MAX, entry),
  }),
  AppendOk: group({ session: count, match: count }),
  AppendConflict: group({ session: count, prev: entryId, hint: entryId }),
  Commit: group({ session: count, commit: count }),
  Heartbeat: group({
    session: count,
    commit: count,
    readSequence: count,
    matches: listOf(MEMBERS_MAX, group({ node, index: count, term: count })),
    clusterFull: flag,
  }),
  HeartbeatResp: group({ session: count, readSequence: count, diskLow: flag, clientsWait: flag }),
  SnapshotOffer: group({
    session: count,
    checkpoint: group({ index: count, term: count, state: bytes }),
    pins: listOf(MEMBERS_MAX, group({ node, store })),
    configIndex: count,
  }),
  StaleTerm: group({}),
  TimeoutNow: group({}),
  ReadIndex: group({ readId: count }),
  ReadIndexResp: group({ readId: count, index: orNull(count) }),
  Propose: group({ id: proposalId, oldestPending: count, data: bytes }),
  ProposeRefused: group({ id: proposalId, reason: refusal }),
  Introduce: group({}),
  Remembered: group({
    pinned: orNull(store),
    seen: orNull(group({ term: count, match: entryId })),
    commit: count,
  }),
  NeedSnapshot: group({}),
  Invite: group({
    founders: listOf(MEMBERS_MAX, node),
    origin: orNull(store),
    leads: flag,
    store: orNull(store),
    configIndex: count,
  }),
  PiecesAsk: group({
    session: count,
    index: count,
    stream: count,
    after: count,
    received: count,
    upTo: count,
    again: flag,
    refused: flag,
  }),
  Piece: group({ session: count, stream: count, number: count, next: orNull(count), data: bytes }),
}
/** By their numbers on the wire, from 1. No message has the numbers 20 and 21. */
const TYPES = (Object.keys(MESSAGES) as (MessageType | undefined)[]).toSpliced(
  19,
  0,
  undefined,
  undefined,
)

const LARGE: ReadonlySet<MessageType> = new Set(['Append', 'Propose', 'Piece'])

export function encodeMessage(message: WireMessage, frameBytesMax: number): Buffer | null {
  const { type, from, to, term } = message
  const tuple = [TYPES.indexOf(type) + 1, from, to, term]
  const format = MESSAGES[type] as Format<WireMessage>
  format.write(message, tuple)
  const isLarge = LARGE.has(type)
  const frame = packFrame(isLarge ? FRAME.entries : FRAME.message, tuple)
  const bytesMax = isLarge ? frameBytesMax : MESSAGE_BYTES_MAX
  return frame.length - FRAME_HEAD_BYTES <= bytesMax ? frame : null
}

export function decodeMessage(kind: 'message' | 'entries', payload: Buffer): WireMessage {
  const fields = unpackTuple(payload)
  const type = TYPES[fields.count() - 1]
  if (type === undefined) throw new BadFrameError('field', 'unknown message type')
  if (LARGE.has(type) !== (kind === 'entries')) {
    throw new BadFrameError('kind', `${type} came as ${kind}`)
  }
  const envelope = { from: readNodeId(fields), to: readNodeId(fields), term: fields.count() }
  const body = MESSAGES[type].read(fields)
  fields.end()
  return { type, ...envelope, ...body } as WireMessage
}

export function readNodeId(fields: Fields): string {
  return fields.text(NODE_ID_LENGTH_MAX)
}

function plain<Value>(read: (fields: Fields) => Value): Format<Value> {
  return { write: (value, tuple) => tuple.push(value), read }
}

/** Sends the index of the name, not the name. So the order of `names` must never change. */
function oneOf<Name>(names: readonly Name[]): Format<Name> {
  return {
    write: (name, tuple) => tuple.push(names.indexOf(name)),
    read: (fields) => fields.one(names),
  }
}

function orNull<Value>(format: Format<Value>): Format<Value | null> {
  return {
    write: (value, tuple) => (value === null ? tuple.push(null) : format.write(value, tuple)),
    read: (fields) => (fields.none() ? null : format.read(fields)),
  }
}

function group<Whole extends object>(
  formats: {
    readonly [Name in keyof Whole]: Format<Whole[Name]>
  },
): Format<Whole> {
  const names = Object.keys(formats) as (keyof Whole)[]
  return {
    write(whole, tuple) {
      for (const name of names) formats[name].write(whole[name], tuple)
    },
    read(fields) {
      const whole: Partial<Whole> = {}
      for (const name of names) whole[name] = formats[name].read(fields)
      return whole as Whole
    },
  }
}

function listOf<Item>(countMax: number, format: Format<Item>): Format<readonly Item[]> {
  return {
    write: (items, tuple) =>
      tuple.push(
        items.map((item) => {
          const inner: unknown[] = []
          format.write(item, inner)
          return inner
        }),
      ),
    read: (fields) => fields.list(countMax, format.read),
  }
}
