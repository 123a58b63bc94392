// The file of an outbox, for the one process that has its lock. An event is durable before it is
// sent. Its removal is written later: if a crash loses that, the event is sent again, and the cluster
// answers `duplicate`. The events stay on disk, and memory has one bit for each.

import { bytesOf, type EncodedEvent } from '../base/encode.ts'
import { OutboxError } from '../base/outcome.ts'
import type { KeptEvent } from '../publish/keeper.ts'
import { Blocks, type Part } from './blocks.ts'
import { type Disk, type DiskFile, type Locked, systemDisk } from './disk.ts'
import { HEADER, lineOf, verify, windowsOf } from './lines.ts'
import { NumberSet } from './number-set.ts'

export interface FileSettings {
  readonly disk: Disk
  /** The most bytes of all events in the outbox. */
  readonly bytesMax: number
  /** A smaller file is not compacted. */
  readonly compactBytesMin: number
  readonly blockBytes: number
}

const SETTINGS: FileSettings = {
  disk: systemDisk,
  bytesMax: 256 * 1024 * 1024,
  compactBytesMin: 1024 * 1024,
  blockBytes: 64 * 1024,
}

export class OutboxFile {
  /** The numbers of the events that are not removed. */
  readonly kept = new NumberSet()
  /** Each later event gets this number or a higher one. */
  nextNumber = 1
  /** Called once. No caller learns of a removal that fails. */
  onFailure: (failure: OutboxError) => void = () => {}
  readonly #locked: Locked
  readonly #settings: FileSettings
  #file: DiskFile
  #blocks: Blocks
  #keptBytes = 0
  /** Higher than the setting after a compaction has failed. */
  #compactBytesMin: number
  /** What the next write adds and removes. */
  #added: KeptEvent[] = []
  #done: number[] = []
  #nextWrite: Promise<void> | null = null
  #lastTurn: Promise<unknown> = Promise.resolve()
  #failure: OutboxError | null = null
  #isClosed = false

  /** Resolves with null if another process has the file. */
  static async open(name: string, given: Partial<FileSettings> = {}): Promise<OutboxFile | null> {
    const settings = { ...SETTINGS, ...given }
    const locked = await settings.disk.lock(name)
    if (locked === null) return null
    let opened: OutboxFile | undefined
    try {
      opened = new OutboxFile(locked, await settings.disk.open(locked.path), settings)
      await opened.#recover(name)
      return opened
    } catch (error) {
      await (opened?.close() ?? locked.unlock())
      throw error
    }
  }

  private constructor(locked: Locked, file: DiskFile, settings: FileSettings) {
    this.#locked = locked
    this.#file = file
    this.#settings = settings
    this.#blocks = new Blocks(settings.blockBytes)
    this.#compactBytesMin = settings.compactBytesMin
  }

  /** Where refused events go. */
  get refusedPath(): string {
    return `${this.#locked.path}.refused`
  }

  /** Numbers the events at once, and resolves when they are durable. */
  async add(events: readonly EncodedEvent[]): Promise<readonly KeptEvent[]> {
    if (this.#failure !== null) throw this.#failure
    const { bytesMax } = this.#settings
    const bytes = bytesOf(events)
    if (this.#keptBytes + bytes > bytesMax) {
      const detail = `the outbox holds ${this.#keptBytes} of ${bytesMax} bytes, and these events take ${bytes}`
      throw new OutboxError('outbox_full', detail)
    }
    const added = events.map((event, place) => ({ ...event, number: this.nextNumber + place }))
    this.nextNumber += added.length
    this.#keptBytes += bytes
    for (const event of added) {
      this.kept.add(event.number)
      this.#added.push(event)
    }
    try {
      await this.#write()
    } catch (error) {
      void this.remove(added)
      throw error
    }
    return added
  }

  /** Never rejects. */
  remove(events: readonly KeptEvent[]): Promise<unknown> {
    for (const { number, bytes } of events) {
      if (!this.kept.delete(number)) continue
      this.#keptBytes -= bytes
      this.#done.push(number)
    }
    if (this.#done.length > 0) void this.#write()
    return this.#lastTurn
  }

  /** The next events, after all earlier writes. It covers about `count` numbers. */
  read(from: number, count: number, isWanted: (number: number) => boolean): Promise<Part> {
    return this.#inTurn(() => this.#blocks.read(this.#file, from, count, isWanted))
  }

  /** Resolves when the events are durable in the file of refused events, one on each line. */
  addRefused(events: readonly EncodedEvent[]): Promise<void> {
    return this.#inTurn(async () => {
      const file = await this.#settings.disk.open(this.refusedPath)
      try {
        const isTorn = file.size > 0 && String(await file.read(file.size - 1, 1)) !== '\n'
        const lines = events.map(({ json }) => `${json}\n`).join('')
        await file.append(Buffer.from(isTorn ? `\n${lines}` : lines))
        await file.sync()
      } finally {
        await file.close()
      }
    })
  }

  close(): Promise<void> {
    return this.#inTurn(async () => {
      // From now on, the file may belong to another process.
      this.#isClosed = true
      try {
        if (this.kept.size > 0) await this.#restoreIfGone(true)
      } finally {
        await this.#file.close().finally(() => this.#locked.unlock())
      }
    })
  }

  /** Needs no room on the disk, so that a full one can be emptied. */
  async #recover(name: string): Promise<void> {
    const file = this.#file
    if (file.size === 0) return this.#replace(await this.#copyKept())
    const { size, done, highestDone } = await verify(file, name)
    // Nothing may follow an incomplete line, and a crash of the last process may have left lines in the cache.
    await file.truncate(size)
    await file.sync()
    await this.#settings.disk.remove(this.#nextPath)
    for await (const { offset, bytes } of windowsOf(file, size)) {
      this.#blocks.note(bytes, offset, ({ number, start, end }) => {
        if (done.has(number)) return
        this.kept.add(number)
        this.#keptBytes += end - start
      })
    }
    this.nextNumber = Math.max(this.#blocks.last, highestDone) + 1
  }

  get #nextPath(): string {
    return `${this.#locked.path}.next`
  }

  #inTurn<Result>(work: () => Promise<Result>): Promise<Result> {
    const turn = this.#lastTurn.then(() => {
      if (this.#isClosed) throw new OutboxError('outbox_failed', 'the outbox is closed')
      return work()
    })
    this.#lastTurn = turn.catch(() => {})
    return turn
  }

  /** Calls that come during a write share the next one. */
  #write(): Promise<void> {
    this.#nextWrite ??= this.#inTurn(() => this.#writeNow())
    return this.#nextWrite
  }

  async #writeNow(): Promise<void> {
    const line = lineOf(this.#added, this.#done)
    const hasOlder = this.kept.size > this.#added.length
    this.#added = []
    this.#done = []
    this.#nextWrite = null
    try {
      if (this.#failure === null) await this.#restoreIfGone(hasOlder)
      const isLarge = this.#file.size > this.#settings.compactBytesMin
      if (this.kept.size === 0 && (isLarge || this.#failure !== null)) return await this.#empty()
      if (this.#failure !== null) throw this.#failure
      await this.#compactIfDue()
      const offset = this.#file.size
      await this.#file.append(line)
      await this.#file.sync()
      this.#blocks.note(line, offset)
    } catch (cause) {
      if (this.#failure !== null) throw this.#failure
      // After a failed write nobody knows what is on the disk, so the outbox stops here.
      const detail = `${this.#locked.path} cannot be written (${cause}); nothing more is taken`
      this.#failure = new OutboxError('outbox_failed', detail, { cause })
      this.onFailure(this.#failure)
      throw this.#failure
    }
  }

  /** A cleaner of temporary files may delete or empty the file. A write would then be lost at the next start. */
  async #restoreIfGone(hasOlder: boolean): Promise<void> {
    const size = await this.#settings.disk.sizeOf(this.#locked.path)
    if (size === this.#file.size) return
    // A failed write may have left a part of its line.
    if (size > 0 && this.#failure !== null) return
    if (size > 0) throw new Error('another program has changed it')
    if (!hasOlder) this.#blocks = new Blocks(this.#settings.blockBytes)
    await this.#replace(await this.#copyKept())
  }

  async #empty(): Promise<void> {
    this.#blocks = new Blocks(this.#settings.blockBytes)
    this.#compactBytesMin = this.#settings.compactBytesMin
    await this.#file.truncate(HEADER.length)
    await this.#file.sync()
  }

  async #compactIfDue(): Promise<void> {
    const { size } = this.#file
    if (size <= Math.max(this.#compactBytesMin, 2 * this.#keptBytes)) return
    // If there is no room for a copy, the old file goes on.
    const copy = await this.#copyKept().catch(() => null)
    this.#compactBytesMin = copy === null ? 2 * size : this.#settings.compactBytesMin
    if (copy !== null) await this.#replace(copy)
  }

  async #copyKept(): Promise<Copy> {
    const { disk, blockBytes } = this.#settings
    await disk.remove(this.#nextPath)
    const file = await disk.open(this.#nextPath)
    const blocks = new Blocks(blockBytes)
    const isKept = (number: number): boolean => this.kept.has(number)
    try {
      await file.append(HEADER)
      for (let from = 0; Number.isFinite(from);) {
        const part = await this.#blocks.read(this.#file, from, Number.POSITIVE_INFINITY, isKept)
        from = part.next
        if (part.events.length === 0) continue
        const line = lineOf(part.events, [])
        blocks.note(line, file.size)
        await file.append(line)
      }
      await file.sync()
      return { file, blocks }
    } catch (error) {
      await file.close()
      await disk.remove(this.#nextPath)
      throw error
    }
  }

  /** A crash leaves the old or the new file. */
  async #replace({ file, blocks }: Copy): Promise<void> {
    const old = this.#file
    this.#file = file
    this.#blocks = blocks
    await old.close()
    await this.#settings.disk.rename(this.#nextPath, this.#locked.path)
  }
}

interface Copy {
  readonly file: DiskFile
  readonly blocks: Blocks
}
