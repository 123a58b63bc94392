// One open file on its way to the cluster. It keeps the file's entry ahead of what is sent, and its
// checkpoint behind what is stored.

import { setImmediate as nextTurn } from 'node:timers/promises'
import { isDeepStrictEqual } from 'node:util'
import { crc32 } from 'node:zlib'
import type { RawLine } from '../../commands/input/lines.ts'
import { type Line, LineIds } from '../lines/line.ts'
import type { Checkpoint, LineEvents } from '../lines/line-events.ts'
import type { SourceItem } from '../outgoing.ts'
import { Backlog } from './backlog.ts'
import { type Entry, SCOPE } from './entry.ts'
import { HEAD_LINES_MAX } from './head.ts'
import type { Lives } from './lives.ts'
import { LineCursor, type LogFile } from './log-file.ts'
import { originOf } from './names.ts'
import type { Registry } from './registry.ts'
import { WARNINGS } from './warnings.ts'

export interface ShipmentOptions {
  readonly file: LogFile
  readonly entry: Entry
  readonly lives: Lives
  readonly registry: Registry
  /** As the user knows it. */
  readonly logPath: string
  readonly follows: boolean
  /** At the entry's checkpoint. */
  readonly resumes: boolean
}

export class Shipment {
  readonly file: LogFile
  readonly entry: Entry
  readonly #options: ShipmentOptions
  readonly #backlog = new Backlog((lines) => this.#itemsOf(lines))
  #cursor: LineCursor
  #events: LineEvents | undefined
  /** The cluster's history for which its checkpoints hold. Undefined if it makes none. */
  #history: string | undefined
  /** Of the lookups. Many files that catch up at once would fill the memory with their backlogs. */
  #readsAhead = false

  constructor(options: ShipmentOptions) {
    this.#options = options
    this.file = options.file
    this.entry = options.entry
    this.#cursor = new LineCursor(options.file)
  }

  get bytesRead(): number {
    return this.#cursor.bytesRead
  }

  get hasHalfLine(): boolean {
    return this.#cursor.hasHalfLine
  }

  get isTouched(): boolean {
    return this.#cursor.isTouched
  }

  /** An event may not be stored, or a restore may have lost it. */
  get hasFailed(): boolean {
    const { history } = this.#options.registry.destination
    return this.#events?.hasFailed === true || (this.#history ?? history) !== history
  }

  /** The events of the next chunk. */
  async next(): Promise<SourceItem[] | 'end' | 'emptied'> {
    const backlog = this.#backlog
    backlog.throwIfFailed()
    const before = this.bytesRead
    const lines = this.#events === undefined ? await this.#begin() : await this.#cursor.next()
    if (typeof lines === 'string') return lines
    const { entry, registry } = this.#options
    registry.destination.findings.bytes += this.bytesRead - before
    const known = entry.head.length
    for (const { number, bytes } of lines) {
      if (number > Math.min(HEAD_LINES_MAX, entry.head.length + 1)) break
      entry.head[number - 1] ??= crc32(bytes)
      if (entry.head[number - 1] !== crc32(bytes)) return 'emptied'
    }
    const outgrowsCopy =
      entry.isCopied && this.bytesRead > this.file.info.size && this.file.isLinked()
    if (outgrowsCopy) entry.isCopied = false
    if (entry.head.length > known || outgrowsCopy) registry.save(entry)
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
    if (joinedTo > this.entry.joinedTo) this.#options.registry.save(this.entry, { joinedTo })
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
    const isNamedCopy = this.#options.registry.destination.options.fileId !== null
    return items.concat(this.#events.pause({ mayBeBehind: this.hasHalfLine || isNamedCopy }))
  }

  /** Sends the records that wait for their next line. With `last`, the file ends: `mayGrow` reports half a line. */
  async flush(last?: { readonly mayGrow: boolean }): Promise<SourceItem[]> {
    await this.#backlog.settled()
    this.#backlog.throwIfFailed()
    const events = this.#events
    const items = last ? await events?.end(this.#cursor.end(), last.mayGrow) : events?.flush()
    return this.#backlog.take().concat(items ?? [])
  }

  /** Only when all lines so far are looked up, and all events have their outcomes. */
  save(): void {
    const { entry, registry } = this.#options
    const made = this.hasFailed ? undefined : this.#events?.checkpoint()
    if (made === undefined || this.#history === undefined) return
    const checkpoint = { ...made, scope: SCOPE, nodes: registry.destination.nodesHash }
    if (isDeepStrictEqual(checkpoint, entry.checkpoint)) return
    registry.destination.trusted.set(checkpoint, this.#history)
    registry.save(entry, { checkpoint })
  }

  /** Before a checkpoint, so that a change of the bytes that it covers begins a new life. */
  noteRead(): void {
    if (!this.entry.isEmptied) this.#options.lives.read(this.bytesRead, this.isTouched)
  }

  close(): void {
    this.#cursor.end()
    this.file.close()
  }

  /** Returns the lines that it has read to verify the checkpoint. */
  async #begin(): Promise<RawLine[]> {
    const { file, entry, lives, registry, logPath, follows, resumes } = this.#options
    const { destination } = registry
    const { topic, fileId, checkpoint, joinedTo } = entry
    let lines: RawLine[] = []
    if (await destination.makesCheckpoints(topic)) {
      if (resumes && checkpoint) lines = await this.#seek(checkpoint)
      const verifiedIn = lines.length > 0 ? destination.trusted.get(checkpoint!) : undefined
      this.#history = verifiedIn ?? destination.history
    }
    this.#events = await destination.eventsOf({
      topic,
      fileId,
      name: file.name,
      origin: originOf(logPath),
      isLive: follows,
      isFile: true,
      writtenMs: () => file.presentInfo().changedMs,
      resumed: lines.length > 0 ? checkpoint : undefined,
      newFrom: Math.max(joinedTo, checkpoint?.readTo ?? lives.newFrom),
    })
    return lines
  }

  /** Returns no lines if the file lacks that of the checkpoint, as a copy does that its original has outgrown. */
  async #seek(checkpoint: Checkpoint): Promise<RawLine[]> {
    const { file, entry, registry } = this.#options
    const cursor = new LineCursor(file, checkpoint)
    const lines = await cursor.nextLines()
    if (!lines[0] || new LineIds(entry.fileId, checkpoint.chain).next(lines[0]) !== checkpoint.id) {
      cursor.end()
      if (lines[0] || entry.name === entry.log)
        registry.destination.options.tell(`${file.name} ${WARNINGS.edited}`)
      return []
    }
    this.#cursor = cursor
    if (!checkpoint.stem && checkpoint.offset > 0) {
      checkpoint.stem = await stemBefore(checkpoint, file, entry.fileId)
      registry.save(entry)
    }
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
