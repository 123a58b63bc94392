// The format of a backup. GET /backup sends it as a stream of frames, and the files of a backup
// consist of the same frames (backup-folder.ts):
//
//   frame:    size u32 · CRC-32 of the rest u32 · kind u8 · content of this size
//
//   kind 1    events: position u48 of the event before them · for each value: size u32 · value
//   kind 2    records (locks, queue and cache), for the node that restores them
//   kind 3    a summary of all of it, as JSON. It comes last, so a stream without it is incomplete
//   kind 4    a label, as JSON. Only in files, where it comes first
//   kind 5    events as in kind 1, compressed (compressed-chunk.ts). Only in format 3
//
// All numbers are big-endian. A value is a list of events as the nodes store it. The number of its
// events is the u32 at byte 23.

import { z } from 'zod'
import { freshnessQuerySchema } from '../api/read.ts'
import { CHUNK_BYTES_MAX, type Decompress, expandedChunk, viewOf } from './compressed-chunk.ts'

export const BACKUP_MEDIA_TYPE = 'application/octet-stream'

/** In each response of GET /backup: the id of the cluster, or nothing while it has none. */
export const CLUSTER_HEADER = 'sekali-cluster'

/** In a request of GET /backup: the newest format that the client reads. Without it, that is 2. */
export const FORMAT_HEADER = 'sekali-backup-format'
export const COMPRESSED_FORMAT = 3

/**
 * In a request of HEAD /backup: the client has durably saved a backup that ends at `after`. Only the
 * client knows that, because its disk can fail after the node has sent everything.
 */
export const SAVED_HEADER = 'sekali-backup-saved'

export const FRAME = { events: 1, records: 2, summary: 3, label: 4, compressedEvents: 5 } as const

const FRAME_HEAD_BYTES = 9
const POSITION_BYTES = 6
const EVENTS_IN_VALUE_AT = 23

export interface Frame {
  readonly kind: number
  readonly content: Uint8Array
  /** The frame as it was read, with its head. */
  readonly bytes: Uint8Array
}

export const backupQuerySchema = z.object({
  after: z.int().nonnegative().default(0).meta({
    description: 'Leaves out the events up to this position, which an earlier backup has.',
  }),
  ...freshnessQuerySchema.shape,
})

export const summarySchema = z.object({
  version: z.literal(1),
  /** The last event. */
  position: z.int().nonnegative(),
  /** The last log entry. */
  index: z.int().nonnegative(),
  term: z.int().nonnegative(),
  /** The checksum of all events, as in GET /digest. */
  digest: z.string().regex(/^[0-9a-f]{32}$/),
  /** The name of the history (headers.ts). It changes with each restore. */
  history: z.string(),
  /** The id of the cluster, which a restore keeps. It needs log format 3. */
  cluster: z.string().optional(),
  /** The checkpoint of the state machine, in base64. */
  state: z.base64(),
})

export type Summary = z.infer<typeof summarySchema>

const labelSchema = z.object({
  /** The newest format among the files of this backup. */
  version: z.literal([2, COMPRESSED_FORMAT]),
  /** When the summary arrived, by the clock of the command. The backup has nothing later. */
  saved_at: z.iso.datetime(),
  /** The id of the last file of events. Empty if there is none, or if it has format 1. */
  events_id: z.string(),
  /** A cluster without shards is shard 0 of 1. */
  shard: z.object({ number: z.int().nonnegative(), of: z.int().positive() }),
  /** True if no leader has confirmed that the node was up to date. */
  local: z.boolean(),
})

export type Label = z.infer<typeof labelSchema>

export class BrokenBackupError extends Error {
  override readonly name = 'BrokenBackupError'
}

export class NewerBackupError extends BrokenBackupError {}

export type Checksum = (bytes: Uint8Array) => number

export function sealFrame(kind: number, content: Uint8Array, checksumOf: Checksum): Uint8Array {
  const bytes = new Uint8Array(FRAME_HEAD_BYTES + content.length)
  const head = viewOf(bytes)
  head.setUint32(0, content.length)
  bytes[8] = kind
  bytes.set(content, FRAME_HEAD_BYTES)
  head.setUint32(4, checksumOf(bytes.subarray(8)))
  return bytes
}

export async function* framesIn(
  source: AsyncIterable<Uint8Array>,
  checksumOf: Checksum,
): AsyncGenerator<Frame> {
  let pieces: Uint8Array[] = []
  let length = 0
  let wanted = FRAME_HEAD_BYTES
  for await (const piece of source) {
    pieces.push(piece)
    length += piece.length
    while (length >= wanted) {
      const held = joined(pieces, length)
      pieces = [held]
      const size = viewOf(held).getUint32(0)
      if (size > CHUNK_BYTES_MAX) throw new BrokenBackupError('a frame has an impossible size')
      wanted = FRAME_HEAD_BYTES + size
      if (length < wanted) break
      const bytes = held.subarray(0, wanted)
      if (viewOf(bytes).getUint32(4) !== checksumOf(bytes.subarray(8))) {
        throw new BrokenBackupError('a checksum is wrong')
      }
      yield { kind: bytes[8]!, content: bytes.subarray(FRAME_HEAD_BYTES), bytes }
      pieces = [held.subarray(wanted)]
      length -= wanted
      wanted = FRAME_HEAD_BYTES
    }
  }
  if (length > 0) throw new BrokenBackupError('it ends within a frame')
}

/** The content of a frame with events, as kind 1 has it. Null for any other frame. */
export async function eventsOf(
  { kind, content }: Frame,
  decompress: Decompress,
): Promise<Uint8Array | null> {
  if (kind !== FRAME.compressedEvents) return kind === FRAME.events ? content : null
  const events = await expandedChunk(content, decompress)
  if (events === null) throw new BrokenBackupError('a frame cannot be decompressed')
  return events
}

export const readSummary = (content: Uint8Array): Summary => read(summarySchema, content)
export const readLabel = (content: Uint8Array): Label => read(labelSchema, content)

/** The checksum of the frame was right, so what does not fit has another format. */
function read<Value>(schema: z.ZodType<Value>, content: Uint8Array): Value {
  const parsed = schema.safeParse(JSON.parse(new TextDecoder().decode(content)))
  if (parsed.success) return parsed.data
  throw new NewerBackupError('a backup was written by a newer release')
}

export interface StoredValue {
  readonly first: number
  readonly last: number
  readonly value: Uint8Array
}

/** `content`: of a frame with events. */
export function* valuesIn(content: Uint8Array): Generator<StoredValue> {
  const view = viewOf(content)
  let last = view.getUint16(0) * 2 ** 32 + view.getUint32(2)
  for (let at = POSITION_BYTES; at < content.length;) {
    const start = at + 4
    at = start + view.getUint32(at)
    const first = last + 1
    last += view.getUint32(start + EVENTS_IN_VALUE_AT)
    yield { first, last, value: content.subarray(start, at) }
  }
}

function joined(pieces: readonly Uint8Array[], length: number): Uint8Array {
  if (pieces.length === 1) return pieces[0]!
  const bytes = new Uint8Array(length)
  let at = 0
  for (const piece of pieces) {
    bytes.set(piece, at)
    at += piece.length
  }
  return bytes
}
