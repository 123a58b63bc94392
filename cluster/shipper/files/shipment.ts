// One open file on its way to the cluster. It keeps the file's entry ahead of what is sent, and its
// checkpoint behind what is stored.

import { setImmediate as nextTurn } from 'node:timers/promises'
import { crc32 } from 'node:zlib'
import type { RawLine } from '../../commands/input/lines.ts'
import type { Destination } from '../lines/destination.ts'
import { type Line, LineIds } from '../lines/line.ts'
import type { Checkpoint, LastLine, LineEvents } from '../lines/line-events.ts'
import type { SourceItem } from '../outgoing.ts'
import { Backlog } from './backlog.ts'
import type { Entry } from './entry.ts'
import { HEAD_LINES_MAX } from './head.ts'
import type { Lives } from './lives.ts'
import { LineCursor, type LogFile } from './log-file.ts'
import { originOf } from './names.ts'
import type { Registry } from './registry.ts'

export interface ShipmentOptions {
  readonly file: LogFile
  readonly entry: Entry
  readonly lives: Lives
  /** Null if nothing is remembered. */
  readonly registry: Registry | null
  readonly destination: Destination
  /** Of the log, as the user knows it. */
  readonly path: string
  readonly follows: boolean
}

/** Those that this run has made or verified. If their ids expire, a rotated copy must not bring the whole log back. */
const TRUSTED = new WeakSet<Checkpoint>()
/** How far behind its checkpoint a file was stored when this run closed it. */
const STORED_TO = new WeakMap<Checkpoint, LastLine>()

export class Shipment {
  readonly file: LogFile
  readonly entry: Entry
  readonly #options: ShipmentOptions
  readonly #backlog = new Backlog((lines) => this.#itemsOf(lines))
  #cursor: LineCursor
  #events: LineEvents | undefined
  #scope = ''
  /** Of the lookups. Many files that catch up at once would fill the memory with their backlogs. */
  #readsAhead: boolean

  constructor(options: ShipmentOptions) {
    this.#options = options
    this.file = options.file
    this.entry = options.entry
    this.#readsAhead = options.follows && options.destination.isBare
    this.#cursor = new LineCursor(options.file)
  }

  get bytesRead(): number {
    return this.#cursor.bytesRead
  }

  get hasHalfLine(): boolean {
    return this.#cursor.hasHalfLine
  }

  get hasFailed(): boolean {
    return this.#events?.hasFailed === true
  }

  /** The events of the next chunk. */
  async next(): Promise<SourceItem[] | 'end' | 'emptied'> {
    const backlog = this.#backlog
    backlog.throwIfFailed()
    const lines = this.#events === undefined ? await this.#begin() : await this.#cursor.next()
    if (typeof lines === 'string') return lines
    const { entry, registry } = this.#options
    const known = entry.head.length
    for (const { number, bytes } of lines) {
      if (number > Math.min(HEAD_LINES_MAX, entry.head.length + 1)) break
      entry.head[number - 1] ??= crc32(bytes)
      if (entry.head[number - 1] !== crc32(bytes)) return 'emptied'
    }
    const outgrowsCopy =
      entry.isCopied && this.bytesRead > this.file.info.size && this.file.isLinked()
    if (outgrowsCopy) entry.isCopied = false
    if (entry.head.length > known || outgrowsCopy) registry?.save(entry)
    backlog.add(this.#events!.read(lines))
    if (!this.#readsAhead || backlog.isFull) await backlog.settled()
    // Reading is synchronous, and responses and signals must not wait for the end of the file.
    await nextTurn()
    backlog.throwIfFailed()
    return backlog.take()
  }

  async #itemsOf(lines: readonly Line[]): Promise<SourceItem[]> {
    const items = await this.#events!.itemsOf(lines)
    const { joinedTo } = this.#events!
    if (joinedTo > this.entry.joinedTo) this.#options.registry?.save(this.entry, { joinedTo })
    return items
  }

  /** Waits for the lookups of all that is read. */
  async lookedUp(): Promise<SourceItem[]> {
    await this.#backlog.settled()
    return this.#backlog.take()
  }

  pause(): SourceItem[] {
    this.#readsAhead = true
    const items = this.#backlog.take()
    this.#events?.noteSilence()
    if (this.#backlog.isWaiting || this.#events === undefined) return items
    const isNamedCopy = this.#options.destination.options.fileId !== null
    return items.concat(this.#events.pause({ mayBeBehind: this.hasHalfLine || isNamedCopy }))
  }

  async flush(): Promise<SourceItem[]> {
    await this.#backlog.settled()
    this.#backlog.throwIfFailed()
    return this.#backlog.take().concat(this.#events?.flush() ?? [])
  }

  /** `last`: what becomes of a last line without a newline. */
  async end(last: 'published' | 'reported'): Promise<SourceItem[]> {
    await this.#backlog.settled()
    this.#backlog.throwIfFailed()
    const line = this.#cursor.end()
    const items = (await this.#events?.end(line, last === 'reported')) ?? []
    return this.#backlog.take().concat(items)
  }

  /** Only when all lines so far are looked up, and all events have their outcomes. */
  save(): void {
    const { entry, registry, lives, follows } = this.#options
    const checkpoint = follows ? this.#events?.checkpoint() : undefined
    if (checkpoint !== undefined && checkpoint.id !== entry.checkpoint?.id) {
      const scoped = { ...checkpoint, scope: this.#scope }
      TRUSTED.add(scoped)
      registry?.save(entry, { checkpoint: scoped })
    }
    if (!entry.isEmptied) lives.read(this.bytesRead)
  }

  /** Only after `end` and a barrier, and if nothing has failed. */
  noteAllStored(): void {
    const last = this.#events?.last
    if (this.entry.checkpoint && last) STORED_TO.set(this.entry.checkpoint, last)
  }

  close(): void {
    this.#cursor.end()
    this.file.close()
  }

  /** Returns the lines that it has read to verify the checkpoint. */
  async #begin(): Promise<RawLine[]> {
    const { file, entry, lives, destination, path, follows } = this.#options
    const { topic, fileId, checkpoint, joinedTo } = entry
    if (follows) this.#scope = await destination.scopeOf(topic)
    let lines: RawLine[] = []
    if (
      checkpoint?.scope === this.#scope &&
      (TRUSTED.has(checkpoint) || (await destination.has(topic, checkpoint.storedId)) !== false)
    ) {
      TRUSTED.add(checkpoint)
      const cursor = new LineCursor(file, checkpoint)
      const found = await cursor.nextLines()
      if (found[0] && new LineIds(fileId, checkpoint.chain).next(found[0]) === checkpoint.id) {
        this.#cursor = cursor
        lines = found
        if (!checkpoint.stem && checkpoint.offset > 0) {
          checkpoint.stem = await stemBefore(checkpoint, file, fileId)
          this.#options.registry?.save(entry)
        }
      } else cursor.end()
    }
    this.#events = await destination.eventsOf({
      ...{ topic, fileId, name: file.name, origin: originOf(path), isLive: follows },
      isFile: true,
      writtenMs: () => file.presentInfo().changedMs,
      resumed: lines.length > 0 ? checkpoint : undefined,
      storedTo: lines.length > 0 ? STORED_TO.get(checkpoint!) : undefined,
      newFrom: Math.max(joinedTo, checkpoint?.readTo ?? lives.newFrom),
    })
    return lines
  }
}

/** Empty if the file has changed. It sends nothing: lines whose ids have expired must not come back. */
async function stemBefore(
  { offset, chain }: Checkpoint,
  file: LogFile,
  fileId: string,
): Promise<string> {
  const cursor = new LineCursor(file)
  const ids = new LineIds(fileId)
  for (let isThere = false; !isThere; await nextTurn()) {
    const lines = await cursor.nextLines()
    for (const line of lines) if (line.offset < offset) ids.next(line)
    isThere = (lines.at(-1)?.offset ?? offset) >= offset
  }
  cursor.end()
  return ids.chain === chain ? ids.stem : ''
}
