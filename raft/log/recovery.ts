// Reads the log from the disk when a node starts, and changes nothing there. The log is stored in
// several files, the segments.

import { join } from 'node:path'
import { type Entry, type EntryId, ORIGIN } from '../core/types.ts'
import { LogDamageError } from '../ports.ts'
import { EntryIndex } from './entry-index.ts'
import { NewerFormatError } from './errors.ts'
import { type FileSystem, readStart } from './files.ts'
import {
  decodeEntry,
  decodeHead,
  decodeState,
  FORMAT_VERSION,
  isUndamaged,
  type LogState,
  readHeader,
  recordBytes,
  type SegmentHead,
} from './record.ts'
import {
  type CompleteWrite,
  type PlacedRecord,
  PREAMBLE_BYTES,
  parseSegmentName,
  preambleVersion,
  type Scan,
  type SegmentName,
  scanWrites,
} from './segment.ts'
import { findRecord, judgeTail } from './tail.ts'

export interface ClosedSegment {
  readonly name: SegmentName
  readonly entryBefore: EntryId
  readonly end: number
}

export interface FoundLog {
  readonly state: LogState
  readonly entries: EntryIndex
  readonly bytesSinceCheckpoint: number
  readonly segments: readonly ClosedSegment[]
  readonly writeAgain: {
    readonly number: number
    readonly entryBefore: EntryId
    readonly entries: readonly Entry[]
  }
  /** The newest segment with a complete write, and the end of that write. */
  readonly tail: Omit<ClosedSegment, 'entryBefore'>
  readonly unfinished: readonly SegmentName[]
  readonly leftovers: readonly SegmentName[]
  readonly newestName: SegmentName
  readonly notes: readonly string[]
}

export interface NoLog {
  readonly unfinished: readonly SegmentName[]
}

export function findLog(files: FileSystem, directory: string): Promise<FoundLog | NoLog> {
  return new Recovery(files, directory).run()
}

interface Segment extends Scan {
  readonly name: SegmentName
  readonly bytes: Buffer
}

class Recovery {
  readonly #files: FileSystem
  readonly #directory: string
  readonly #notes: string[] = []
  #state!: LogState
  #entries = new EntryIndex(ORIGIN)
  #bytesSinceCheckpoint = 0
  #lastWriteNumber = 0

  constructor(files: FileSystem, directory: string) {
    this.#files = files
    this.#directory = directory
  }

  async run(): Promise<FoundLog | NoLog> {
    const names = await this.#list()
    const unfinished: Segment[] = []
    for (const name of names.toReversed()) {
      const segment = await this.#read(name)
      if (segment.writes.length > 0) return this.#recover(names, segment, unfinished)
      unfinished.push(segment)
    }
    for (const segment of unfinished) {
      const { name } = segment
      if (name.number > 1) throw this.#damage(name, 0, 'the segments before it are missing')
      this.#judgeEnd(segment, 1)
    }
    return { unfinished: unfinished.map(({ name }) => name) }
  }

  async #recover(
    names: readonly SegmentName[],
    active: Segment,
    unfinished: readonly Segment[],
  ): Promise<FoundLog> {
    const all = await this.#segmentsUpTo(names, active.name)
    this.#entries = new EntryIndex(all[0]!.entryBefore)
    const segments = all.slice(0, -1)
    for (const [place, segment] of segments.entries()) {
      await this.#replayClosed(segment, all[place + 1]!.entryBefore)
    }
    const last = active.writes.at(-1)!
    for (const write of active.writes.slice(0, -1)) this.#replayWrite(active, write)
    const entryBefore = this.#entries.last
    this.#replayWrite(active, last)
    this.#judgeEnd(active, active.nextWrite)
    for (const segment of unfinished) this.#judgeUnfinished(segment, active)
    this.#checkNothingMissing(all[0]!.name, active.name)

    const hasEarlierWrites = last.offset > 0
    if (hasEarlierWrites) segments.push({ ...all.at(-1)!, end: last.offset })
    const needed = new Set([...segments, ...unfinished].map(({ name }) => name))
    return {
      state: this.#state,
      entries: this.#entries,
      bytesSinceCheckpoint: this.#bytesSinceCheckpoint,
      segments,
      tail: { name: active.name, end: active.writesEnd },
      writeAgain: {
        number: last.number,
        entryBefore,
        entries: last.records
          .filter(({ header }) => header.type === 'entry')
          .map(({ offset, header }) => decodeEntry(active.bytes, offset, header)),
      },
      unfinished: unfinished.map(({ name }) => name),
      leftovers: names.filter((name) => !needed.has(name)),
      newestName: names.at(-1)!,
      notes: this.#notes,
    }
  }

  async #segmentsUpTo(
    names: readonly SegmentName[],
    newest: SegmentName,
  ): Promise<ClosedSegment[]> {
    const found: ClosedSegment[] = []
    let end = Number.POSITIVE_INFINITY
    for (let name: SegmentName | undefined = newest; name !== undefined;) {
      const { entryBefore, predecessor } = await this.#readHead(name)
      found.unshift({ name, entryBefore, end })
      name = names.find(({ number }) => number === predecessor?.number)
      end = predecessor?.end ?? 0
    }
    return found
  }

  async #readHead(name: SegmentName): Promise<SegmentHead> {
    const path = join(this.#directory, name.name)
    let bytes = await readStart(this.#files, path, USUAL_HEAD_BYTES)
    const opens = this.#hasPreamble(name, bytes)
    const header = readHeader(bytes, PREAMBLE_BYTES, name.nameCrc)
    if (header !== null && PREAMBLE_BYTES + recordBytes(header) > bytes.length) {
      bytes = await readStart(this.#files, path, PREAMBLE_BYTES + recordBytes(header))
    }
    if (!opens || header?.type !== 'head' || !isUndamaged(bytes, PREAMBLE_BYTES, header)) {
      throw this.#damage(name, 0, 'its first record is damaged')
    }
    return decodeHead(bytes, PREAMBLE_BYTES, header)
  }

  async #replayClosed({ name, end }: ClosedSegment, expected: EntryId): Promise<void> {
    const segment = await this.#read(name, end)
    for (const write of segment.writes) this.#replayWrite(segment, write)
    if (segment.writesEnd !== end) {
      const reason = `a damaged record, although the segment continues to offset ${end}`
      throw this.#damage(name, segment.recordsEnd, reason)
    }
    const { last } = this.#entries
    if (last.index !== expected.index || last.term !== expected.term) {
      const wanted = `entry ${expected.index} of term ${expected.term}`
      throw this.#damage(name, end, `the next segment follows ${wanted}, this one ends elsewhere`)
    }
  }

  #replayWrite(segment: Segment, { number, offset, records }: CompleteWrite): void {
    if (this.#lastWriteNumber !== 0 && number !== this.#lastWriteNumber + 1) {
      throw this.#damage(
        segment.name,
        offset,
        `write ${number} follows write ${this.#lastWriteNumber}`,
      )
    }
    this.#lastWriteNumber = number
    for (const record of records) this.#replayRecord(segment, record)
  }

  #replayRecord({ name, bytes }: Segment, { offset, header }: PlacedRecord): void {
    this.#bytesSinceCheckpoint += recordBytes(header)
    if (header.type === 'entry') {
      const { index, term } = header
      const { last } = this.#entries
      if (index > last.index + 1) {
        throw this.#damage(name, offset, `entry ${index} does not follow entry ${last.index}`)
      }
      this.#entries.add({ index, term }, name.number, offset)
      return
    }
    const covered = this.#state?.checkpoint?.index ?? 0
    this.#state = { ...this.#state, ...decodeState(bytes, offset, header) }
    if ((this.#state.checkpoint?.index ?? 0) > covered) this.#bytesSinceCheckpoint = 0
  }

  #judgeEnd({ name, bytes, writesEnd, recordsEnd, misplaced }: Segment, nextWrite: number): void {
    if (misplaced) throw this.#damage(name, recordsEnd, 'a record in the wrong place')
    const tail = judgeTail(bytes, recordsEnd, name.nameCrc, nextWrite)
    if ('damage' in tail) throw this.#damage(name, recordsEnd, tail.damage)
    if (tail.end === writesEnd) return
    const torn = `${tail.end - writesEnd} bytes at offset ${writesEnd} of ${name.name}`
    this.#notes.push(`cut a torn write of ${torn}: it was never acknowledged`)
  }

  #judgeUnfinished(segment: Segment, active: Segment): void {
    const { name, bytes } = segment
    const later = findRecord(bytes, 0, name.nameCrc, ({ write }) => write > active.nextWrite)
    if (later !== null) {
      const reason = `a damaged record, although a later write (${later.write}) is in ${name.name}`
      throw this.#damage(active.name, active.recordsEnd, reason)
    }
    this.#judgeEnd(segment, active.nextWrite)
  }

  #checkNothingMissing(oldest: SegmentName, active: SegmentName): void {
    const { beforeFirst, last } = this.#entries
    const redoFrom = this.#state.checkpoint?.index ?? 0
    if (beforeFirst.index > redoFrom) {
      const owed = `entries ${redoFrom + 1} to ${beforeFirst.index} are owed`
      throw this.#damage(oldest, 0, `the segment before it is missing, although its ${owed}`)
    }
    if (last.index < redoFrom) {
      throw this.#damage(active, 0, `the checkpoint at ${redoFrom} is beyond the log's end`)
    }
  }

  async #list(): Promise<SegmentName[]> {
    const entries = await this.#files.readdir(this.#directory).catch((error) => {
      if (error.code === 'ENOENT') return []
      throw error
    })
    const names = entries.map(parseSegmentName).filter((name) => name !== null)
    names.sort((a, b) => a.number - b.number)
    const stranger = names.find(({ store }) => store !== names[0]!.store)
    if (stranger) throw this.#damage(stranger, 0, 'segments of two stores stand here')
    return names
  }

  async #read(name: SegmentName, bytesMax?: number): Promise<Segment> {
    const bytes = await readStart(this.#files, join(this.#directory, name.name), bytesMax)
    const scan = this.#hasPreamble(name, bytes) ? scanWrites(bytes, name) : NO_WRITES
    return { name, bytes, ...scan }
  }

  #hasPreamble(name: SegmentName, bytes: Buffer): boolean {
    const version = preambleVersion(bytes)
    if (version === FORMAT_VERSION) return true
    const hasRecordOfOurs = readHeader(bytes, PREAMBLE_BYTES, name.nameCrc) !== null
    if (version === null || hasRecordOfOurs) return false
    if (version < FORMAT_VERSION) return false
    throw new NewerFormatError(
      `${join(this.#directory, name.name)} has log format ${version}. This program reads formats ` +
        `up to ${FORMAT_VERSION}. Nothing was changed. Start the newer program that wrote it.`,
    )
  }

  #damage({ name }: SegmentName, offset: number, reason: string): LogDamageError {
    const { index, term } = this.#entries.last
    const after = index === 0 ? '' : `, after entry ${index} of term ${term}`
    const where = `${join(this.#directory, name)}, offset ${offset}${after}`
    return new LogDamageError(
      `the log is damaged: ${where}: ${reason}. Nothing was changed. This node may have ` +
        'acknowledged what is lost here, so it does not start. If a majority of the cluster is ' +
        'healthy without it, move the whole data directory away and start again. The node then ' +
        'copies everything from its peers before it votes.',
    )
  }
}

const USUAL_HEAD_BYTES = 64 * 1024

const NO_WRITES: Scan = { writes: [], writesEnd: 0, recordsEnd: 0, nextWrite: 0, misplaced: false }
