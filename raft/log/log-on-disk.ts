// The Raft log on disk (raft/README.md, "The log on disk"). This file decides what is written, and
// where.

import { join } from 'node:path'
import {
  type Entry,
  type EntryId,
  type Index,
  type NodeId,
  ORIGIN,
  type StoreId,
} from '../core/types.ts'
import { foundingIdentity, identityFor } from '../core/voters.ts'
import type { LoadedLog, LogStorage, LogWrite } from '../ports.ts'
import { checkWrite } from './check-write.ts'
import { EntryIndex } from './entry-index.ts'
import { ERASING_FILE, eraseInSegment } from './erase.ts'
import { ForeignDirectoryError } from './errors.ts'
import { type LogFile, makeDirectory, syncDirectory, writeAll } from './files.ts'
import { readAll, readRun } from './read-run.ts'
import { type LogState, RecordWriter, writeBytesMax } from './record.ts'
import { type ClosedSegment, type FoundLog, findLog } from './recovery.ts'
import {
  PREAMBLE,
  type SegmentName,
  type SegmentOptions,
  SpareSegment,
  segmentName,
} from './segment.ts'

export interface LogOnDiskOptions extends SegmentOptions {
  readonly nodeId: NodeId
  /** With whom an empty log tries to found a cluster. Any other log knows its members. */
  readonly members: readonly NodeId[]
  readonly drawStoreId: () => StoreId
  readonly keepBytes: number
}

interface ActiveSegment extends ClosedSegment {
  readonly file: LogFile
  end: number
}

const NOTHING: LogWrite = {
  hardState: null,
  identity: null,
  checkpoint: null,
  base: false,
  entries: [],
}

export class LogOnDisk implements LogStorage {
  readonly #options: LogOnDiskOptions
  readonly #writer = new RecordWriter()

  #state!: LogState
  #bytesSinceCheckpoint = 0
  #entries = new EntryIndex(ORIGIN)
  #lastWriteNumber = 0
  #replacements = 0

  #closedSegments: ClosedSegment[] = []
  #active: ActiveSegment | null = null
  #spare: SpareSegment | null = null
  #newestName!: SegmentName
  #replacedBySnapshot: SegmentName[] = []

  #busy = false
  /** The last append, and the change of segments that an erasure has put behind it. */
  #appending: Promise<void> = Promise.resolve()
  #closing: Promise<void> | null = null
  /** Removals and erasures run one at a time, beside the appends. */
  #removing: Promise<unknown> = Promise.resolve()
  #refusal: Error | null = null

  constructor(options: LogOnDiskOptions) {
    this.#options = options
  }

  load(): Promise<LoadedLog> {
    return this.#alone(async () => {
      if (this.#active !== null) throw new Error('load() was called twice')
      const found = await findLog(this.#options.files, this.#options.directory)
      await ('state' in found ? this.#goOn(found) : this.#create(found.unfinished))
      const { identity, hardState, commit, checkpoint } = this.#state
      const { beforeFirst, last, termStarts } = this.#entries
      return {
        identity,
        hardState,
        savedCommit: commit,
        checkpoint,
        base: beforeFirst,
        terms: [...termStarts],
        entries: await readAll(this, (checkpoint?.index ?? 0) + 1, last.index),
        notes: 'state' in found ? found.notes : [],
      }
    })
  }

  append(given: LogWrite): Promise<void> {
    this.#appending = this.#alone(async () => {
      if (this.#closing !== null) await this.#closing
      const active = this.#active
      if (active === null) throw new Error('append() was called before load()')
      const { hardState, commit } = this.#stateAfter(given)
      // The commit index travels in the record of term and vote.
      const write = commit > this.#state.commit ? { ...given, hardState, commit } : given
      checkWrite(write, this.#entries.last.index, this.#state.checkpoint?.index ?? 0)
      const bytes = writeBytesMax(write)
      if (bytes === 0) return
      if (write.base || active.end + bytes > this.#options.segmentBytes) {
        await this.#beginSegment(write)
      } else {
        await this.#appendTo(active, write)
      }
      this.#prepareNext().startFillingTo(2 * this.#active!.end)
    })
    return this.#appending
  }

  async read(from: Index, to: Index, bytesMax: number): Promise<readonly Entry[] | 'compacted'> {
    for (;;) {
      const replacements = this.#replacements
      const changed = () => this.#replacements !== replacements
      try {
        const entries = await this.#readOnce(from, to, bytesMax)
        if (!changed()) return entries
      } catch (error) {
        const replacedOrDeleted = changed() || from <= this.#entries.beforeFirst.index
        if (this.#refusal || !replacedOrDeleted) throw error
      }
    }
  }

  removeBefore(index: Index): Promise<Index> {
    return this.#shorten(() => this.#remove(this.#forgetUnneeded(index)))
  }

  eraseThrough(index: Index): Promise<Index> {
    return this.#shorten(async () => {
      if (index > (this.#state.checkpoint?.index ?? 0)) return
      const isActive = this.#anchorOf(index)?.run.segment === this.#active!.name.number
      if (isActive) await this.#closeActive()
      await this.#erase(index)
    })
  }

  bytesSinceCheckpoint(): number {
    return this.#bytesSinceCheckpoint
  }

  async close(): Promise<void> {
    if (this.#busy) throw new Error('close() was called during load() or append()')
    this.#refusal ??= new Error('the log is closed')
    await this.#removing
    await this.#spare?.close()
    await this.#active?.file.close()
    this.#spare = null
    this.#active = null
  }

  async #alone<Result>(work: () => Promise<Result>): Promise<Result> {
    if (this.#refusal) throw this.#refusal
    if (this.#busy) throw new Error('the log was called again before the last call had settled')
    this.#busy = true
    try {
      return await work()
    } catch (error) {
      throw this.#refuseAll(error)
    } finally {
      this.#busy = false
    }
  }

  #shorten(work: () => Promise<void>): Promise<Index> {
    const shortened = this.#removing.then(async () => {
      if (this.#refusal) throw this.#refusal
      try {
        await this.#remove(this.#replacedBySnapshot.splice(0))
        await work()
      } catch (error) {
        throw this.#refuseAll(error)
      }
      return this.#entries.beforeFirst.index + 1
    })
    this.#removing = shortened.catch(() => undefined)
    return shortened
  }

  #anchorOf(index: Index): ReturnType<EntryIndex['anchorFor']> {
    return index > this.#entries.beforeFirst.index ? this.#entries.anchorFor(index) : null
  }

  async #closeActive(): Promise<void> {
    const active = this.#active
    await this.#prepareNext().fill()
    this.#closing = this.#appending.then(async () => {
      if (this.#refusal) throw this.#refusal
      if (this.#active === active) await this.#beginSegment(NOTHING)
    })
    await this.#closing
    this.#closing = null
  }

  async #erase(index: Index): Promise<void> {
    // A snapshot may have replaced the log meanwhile.
    const anchor = this.#anchorOf(index)
    if (anchor === null) return
    const place = this.#closedSegments.findIndex(({ name }) => name.number === anchor.run.segment)
    const older = this.#closedSegments.splice(0, place).map(({ name }) => name)
    // First in memory, so that no read returns a blank entry.
    this.#entries.forgetThrough(index)
    this.#replacements += 1
    const last = this.#entries.beforeFirst
    const segment = { ...this.#closedSegments[0]!, entryBefore: last }
    this.#closedSegments[0] = segment
    await eraseInSegment(this.#options, segment, { last, anchorOffset: anchor.offset })
    await this.#remove(older)
  }

  #refuseAll(error: unknown): Error {
    this.#refusal ??= error instanceof Error ? error : new Error(String(error))
    return this.#refusal
  }

  async #create(unfinished: readonly SegmentName[]): Promise<void> {
    const { files, directory, nodeId, members, fsync, drawStoreId } = this.#options
    if (!members.includes(nodeId)) throw new Error(`${nodeId} is not among the members`)
    await makeDirectory(files, directory, fsync)
    await this.#remove(unfinished)
    const store = drawStoreId()
    if (!/^[0-9a-f]{32}$/.test(store)) throw new Error('a store id is 32 hexadecimal digits')
    this.#newestName = segmentName(0, store)
    this.#state = {
      node: nodeId,
      identity: foundingIdentity(store, members),
      hardState: { term: 0, vote: null },
      commit: 0,
      checkpoint: null,
    }
    await this.#beginSegment(NOTHING)
  }

  async #goOn(found: FoundLog): Promise<void> {
    const { files, directory, nodeId, members } = this.#options
    const { node, identity } = found.state
    if (node !== nodeId) {
      throw new ForeignDirectoryError(
        `${directory} belongs to node ${node}, this is node ${nodeId}. Nothing was changed.`,
      )
    }
    const isEmpty = found.entries.last.index === 0
    this.#state = { ...found.state, identity: isEmpty ? identityFor(identity, members) : identity }
    this.#entries = found.entries
    this.#closedSegments = [...found.segments]
    this.#newestName = found.newestName

    await this.#remove(found.unfinished)
    if ((await files.readdir(directory)).includes(ERASING_FILE))
      await this.#remove([{ name: ERASING_FILE }])
    // Without this, each start would leave a preallocated segment, and a crash loop fill the disk.
    await files.truncate(join(directory, found.tail.name.name), found.tail.end)
    const { number, entryBefore, entries } = found.writeAgain
    this.#lastWriteNumber = number - 1
    await this.#beginSegment({ ...NOTHING, entries }, entryBefore)
    this.#bytesSinceCheckpoint = found.bytesSinceCheckpoint
    await this.#remove(found.leftovers)
  }

  async #appendTo(active: ActiveSegment, write: LogWrite): Promise<void> {
    const writer = this.#writer
    const { hardState, identity, checkpoint, entries } = write
    writer.begin(active.name.nameCrc, this.#lastWriteNumber + 1)
    if (hardState) writer.hardState(hardState, this.#stateAfter(write).commit)
    if (identity) writer.identity(identity)
    if (checkpoint) writer.checkpoint(checkpoint)
    const entryOffsets = entries.map((entry) => writer.entry(entry))
    const bytes = writer.finish()
    await writeAll(active.file, bytes, active.end)
    this.#onDurable(active, write, bytes.length, entryOffsets)
  }

  async #beginSegment(
    write: LogWrite,
    entryBefore: EntryId = write.base ? write.checkpoint! : this.#entries.last,
  ): Promise<void> {
    const old = this.#active
    const before = write.base ? null : (old ?? this.#closedSegments.at(-1))
    const head = {
      ...this.#stateAfter(write),
      predecessor: before ? { number: before.name.number, end: before.end } : null,
      entryBefore: { index: entryBefore.index, term: entryBefore.term },
    }
    const spare = this.#prepareNext()
    const { name } = spare
    const file = await spare.take()
    const writer = this.#writer
    writer.begin(name.nameCrc, this.#lastWriteNumber + 1)
    writer.raw(PREAMBLE)
    writer.head(head)
    const entryOffsets = write.entries.map((entry) => writer.entry(entry))
    const bytes = writer.finish()
    await writeAll(file, bytes, 0)

    this.#spare = null
    if (old !== null) this.#closedSegments.push(old)
    if (write.base) {
      this.#replacedBySnapshot.push(
        ...this.#closedSegments.splice(0).map((segment) => segment.name),
      )
      this.#entries = new EntryIndex(head.entryBefore)
    }
    this.#active = { name, entryBefore: head.entryBefore, file, end: 0 }
    this.#onDurable(this.#active, write, bytes.length, entryOffsets)
    await old?.file.close()
  }

  #stateAfter({ identity, hardState, commit = 0, checkpoint }: LogWrite): LogState {
    return {
      node: this.#options.nodeId,
      identity: identity ?? this.#state.identity,
      hardState: hardState ?? this.#state.hardState,
      commit: Math.max(commit, this.#state.commit),
      checkpoint: checkpoint ?? this.#state.checkpoint,
    }
  }

  #onDurable(
    active: ActiveSegment,
    write: LogWrite,
    bytes: number,
    entryOffsets: readonly number[],
  ): void {
    const { checkpoint, base, entries } = write
    this.#state = this.#stateAfter(write)
    if (checkpoint) this.#bytesSinceCheckpoint = bytes - (entryOffsets[0] ?? bytes)
    else this.#bytesSinceCheckpoint += bytes
    this.#lastWriteNumber += 1
    const [first] = entries
    if (base || (first && first.index <= this.#entries.last.index)) this.#replacements += 1
    for (const [place, entry] of entries.entries()) {
      this.#entries.add(entry, active.name.number, active.end + entryOffsets[place]!)
    }
    active.end += bytes
  }

  #prepareNext(): SpareSegment {
    if (this.#spare === null) {
      this.#newestName = segmentName(this.#newestName.number + 1, this.#newestName.store)
      this.#spare = new SpareSegment(this.#newestName, this.#options)
    }
    return this.#spare
  }

  async #readOnce(from: Index, to: Index, bytesMax: number): Promise<Entry[] | 'compacted'> {
    const entries: Entry[] = []
    let left = bytesMax
    for (let next = from; next <= to && (left > 0 || entries.length === 0);) {
      if (this.#refusal) throw this.#refusal
      if (next <= this.#entries.beforeFirst.index) return 'compacted'
      const anchor = this.#entries.anchorFor(next)
      if (anchor === null) break
      const { directory, files } = this.#options
      const segments = [...this.#closedSegments, this.#active!]
      const { name, end } = segments.find(({ name }) => name.number === anchor.run.segment)!
      const part = { ...anchor, path: join(directory, name.name), nameCrc: name.nameCrc, end }
      const more = await readRun(files, part, next, to, left)
      for (const entry of more) {
        left -= entry.data.length
        if (left < 0 && entries.length > 0) return entries
        entries.push(entry)
      }
      next += more.length
    }
    if (entries.length > 0) return entries
    throw new RangeError(
      `entries ${from} to ${to} are beyond the log's end, ${this.#entries.last.index}`,
    )
  }

  #forgetUnneeded(index: Index): SegmentName[] {
    const covered = this.#state.checkpoint?.index ?? 0
    const lastIn = (place: number) =>
      (this.#closedSegments[place + 1] ?? this.#active!).entryBefore.index
    let keptBytes = 0
    for (const [place, { end }] of this.#closedSegments.entries()) {
      if (lastIn(place) <= covered) keptBytes += end
    }
    const removed: SegmentName[] = []
    for (const [place, { name, end }] of this.#closedSegments.entries()) {
      keptBytes -= end
      if (lastIn(place) > Math.min(covered, index - 1) || keptBytes < this.#options.keepBytes) break
      removed.push(name)
    }
    if (removed.length > 0) {
      this.#closedSegments.splice(0, removed.length)
      this.#entries.forgetThrough((this.#closedSegments[0] ?? this.#active!).entryBefore.index)
    }
    return removed
  }

  async #remove(names: readonly Pick<SegmentName, 'name'>[]): Promise<void> {
    const { files, directory, fsync } = this.#options
    for (const { name } of names) await files.unlink(join(directory, name))
    if (names.length > 0 && fsync) await syncDirectory(files, directory)
  }
}
