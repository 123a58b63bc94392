// Receives a snapshot from another node: first all events, then all records (locks, queue and
// cache), then all erasures, as lines like the records.
//
//   chunk of records:  checksum u32 · index of the snapshot u48 · lines of JSON
//
// The checksum is the CRC-32 of everything after it.

import { crc32 } from 'node:zlib'
import type { Checkpoint } from '../../raft/core/types.ts'
import { PACKS_LOG_FORMAT } from '../legacy/log-formats.ts'
import type { MakeDurable } from '../leveldb/sorted-store.ts'
import { readUint32, readUint48, writeUint32, writeUint48 } from '../util/numbers.ts'
import { added, type DigestSum, EMPTY_SUM, sameDigest } from './digest-sum.ts'
import { type ErasureTotals, erasureTotalsIn, NO_ERASURES, withLine } from './erasures/erasure.ts'
import type { ErasureLog } from './erasures/erasure-log.ts'
import type { EventJournal } from './event-journal.ts'
import type { Mark } from './events/event-writer.ts'
import type { Install as EventInstall } from './events/install.ts'
import { leadsTo, pointAt, type ResumePoint } from './events/resume-point.ts'
import { type Chunk, lacksContent } from './events/snapshot-chunk.ts'
import { decodeState, type State } from './formats/state.ts'
import { encodeTotals } from './formats/totals.ts'
import { linesIn, nextPart } from './images.ts'
import type { RecordLine } from './records/record-store.ts'

const HEAD_BYTES = 10
/** A crash costs a transfer at most so many bytes of chunks. Each save flushes the memtable. */
const UNSAVED_BYTES_MAX = 64 * 1024 * 1024

export class Install {
  sender: string
  readonly #events: EventInstall
  #offer: Checkpoint
  #target: State
  #lines: string[] = []
  /** Summed chunk by chunk: all records at once would silence the node, and the leader would drop its offer. */
  #linesSum: DigestSum = EMPTY_SUM
  readonly #erasureLog: ErasureLog
  /** What the records promise, once they are all there, and what has arrived. */
  #erasures: Record<'due' | 'received', ErasureTotals> = { due: NO_ERASURES, received: NO_ERASURES }
  #durable: ResumePoint | null
  #unsavedBytes = 0

  /** The events up to `from` are durable, and the store has none above it. */
  constructor(
    journal: EventJournal,
    offer: Checkpoint,
    sender: string,
    from: ResumePoint | null = null,
  ) {
    this.#durable = from
    this.#erasureLog = journal.erasures
    this.sender = sender
    this.#offer = offer
    this.#target = decodeState(offer.state)
    this.#events = journal.install(this.#target.events, from ?? pointAt(journal.totals))
  }

  get offer(): Checkpoint {
    return this.#offer
  }

  get point(): ResumePoint | null {
    return this.#events.point
  }

  /** The point for the mark of the next chunk. A power cut can keep that mark and lose any earlier write. */
  async durablePoint(
    makeDurable: MakeDurable,
    unsavedBytesMax = UNSAVED_BYTES_MAX,
  ): Promise<ResumePoint | null> {
    if (this.#unsavedBytes < unsavedBytesMax) return this.#durable
    await makeDurable()
    this.#unsavedBytes = 0
    this.#durable = this.point ?? this.#durable
    return this.#durable
  }

  get lines(): readonly string[] {
    return this.#lines
  }

  get position(): number {
    return this.#events.position + this.#lines.length + this.#erasures.received.count
  }

  get complete(): boolean {
    const { due, received } = this.#erasures
    // The erasures of another history would overwrite those of this node.
    if (this.hasOtherEvents) return true
    return this.#events.complete && this.#hasRecords && received.count >= due.count
  }

  /** Together with the events that were here before, those that have arrived are not the offer's. */
  get hasOtherEvents(): boolean {
    return this.#events.complete && !this.#events.agrees()
  }

  get #hasRecords(): boolean {
    return this.#lines.length === this.#target.records.count
  }

  retarget(offer: Checkpoint, sender: string): boolean {
    const target = decodeState(offer.state)
    if (!this.#events.retarget(target.events, offer.index, sender === this.sender)) return false
    this.sender = sender
    if (offer.index !== this.#offer.index) {
      this.#dropLines()
      this.#erasures = { due: NO_ERASURES, received: NO_ERASURES }
    }
    this.#offer = offer
    this.#target = target
    return true
  }

  async add(data: Uint8Array, mark: Mark): Promise<void> {
    const mayPack = this.#target.records.format >= PACKS_LOG_FORMAT
    this.#unsavedBytes += data.length
    if (!this.#events.complete) return this.#events.add(data, this.#offer.index, mark, mayPack)
    if (this.complete || !this.#isOfThisOffer(data)) return
    if (this.#hasRecords) return this.#addErasures(linesOfChunk(data))
    const lines = linesOfChunk(data)
    this.#lines.push(...lines)
    this.#linesSum = lines.reduce((sum, line) => added(sum, line), this.#linesSum)
    const { count, digest } = this.#target.records
    if (this.#lines.length < count) return
    const isImage = this.#hasRecords && sameDigest(this.#linesSum, digest)
    if (isImage) this.#erasures.due = erasureTotalsIn(this.#lines)
    else this.#dropLines()
  }

  #dropLines(): void {
    this.#lines = []
    this.#linesSum = EMPTY_SUM
  }

  /** They go to the disk at once, so that a snapshot needs no memory for them. */
  async #addErasures(lines: readonly string[]): Promise<void> {
    await this.#erasureLog.install(lines)
    this.#erasures.received = lines.reduce(withLine, this.#erasures.received)
  }

  agrees(): boolean {
    const { due, received } = this.#erasures
    return this.#events.agrees() && sameDigest(received.digest, due.digest)
  }

  #isOfThisOffer(data: Uint8Array): boolean {
    if (data.length <= HEAD_BYTES || readUint32(data, 0) !== crc32(data.subarray(4))) return false
    return readUint48(data, 4) === this.#offer.index
  }
}

/** As much of an earlier transfer as this offer can continue. Null if that is nothing. */
export async function usablePart(
  journal: EventJournal,
  point: ResumePoint | null,
  offer: Checkpoint,
): Promise<ResumePoint | null> {
  if (point?.start !== journal.position) return null
  const position = journal.positionIn(decodeState(offer.state).events)
  const part = [point, { ...point, reached: point.safe }].find((one) =>
    leadsTo(one, offer.index, position),
  )
  if (part === undefined || part.reached.totals.position === part.start) return null
  return (await journal.endsAt(encodeTotals(part.reached.totals))) ? part : null
}

/** What a snapshot has beside its events. */
export interface Offered {
  readonly records: readonly RecordLine[]
  readonly erasures: number
}

/** The sending side. `after` counts events, records and erasures, in this order. */
export async function readOffer(
  journal: EventJournal,
  offer: Checkpoint,
  { records, erasures }: Offered = { records: [], erasures: 0 },
  after: number,
  bytesMax: number,
): Promise<Chunk> {
  const { events } = decodeState(offer.state)
  const position = journal.positionIn(events)
  if (after < position) {
    const chunk = await journal.readChunk(after, events, bytesMax)
    // The records of this offer may not know why the content is missing. Whole events fit any offer.
    const isOutdated = offer.index < journal.purge.touchedIndex && lacksContent(chunk.data)
    return isOutdated ? { next: after, data: new Uint8Array(0) } : chunk
  }
  const erased = after - position - records.length
  const [lines, from] =
    erased < 0
      ? [records, after - position]
      : [await journal.erasures.part(erased, erasures, bytesMax), 0]
  const { next, data } = chunkOfRecords(offer, lines, from, bytesMax)
  return { next: after + next - from, data }
}

export const linesOfChunk = (data: Uint8Array): string[] => linesIn(data.subarray(HEAD_BYTES))

export function chunkOfRecords(
  { index }: Checkpoint,
  lines: readonly RecordLine[],
  from: number,
  bytesMax: number,
): Chunk {
  const part = nextPart(lines, from, bytesMax - HEAD_BYTES)
  const text = Buffer.from(part.join('\n'))
  const data = new Uint8Array(HEAD_BYTES + text.length)
  writeUint48(data, 4, index)
  data.set(text, HEAD_BYTES)
  writeUint32(data, 0, crc32(data.subarray(4)))
  return { next: from + part.length, data }
}
