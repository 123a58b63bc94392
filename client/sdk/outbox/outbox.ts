// A file on the disk of the sender. It has the events that are being sent. An event is written and
// flushed before it is sent, and removed when its outcome is known. After a crash, the next start
// sends the remaining events with the same ids.
//
//   sekali-outbox 1                                  the first line: what the file is
//   4f1c09ab {"add":[[1,{…}],[2,{…}]],"done":[]}     one write: the CRC-32 of the rest of the line
//   03d2e7f0 {"add":[[3,{…}]],"done":[1,2]}
//
// The next write begins only when the last one is durable. So after a crash, only the last line can
// be incomplete. No call was told that this line is on disk, so it is removed. If another line is
// damaged, the file is refused. Removals are written later. If a crash loses one, the event is sent
// again, and the cluster answers `duplicate`. When most events in the file are done, a new file
// replaces it.

import {
  appendFile,
  type FileHandle,
  mkdir,
  open,
  readFile,
  realpath,
  rename,
} from 'node:fs/promises'
import path from 'node:path'
import { crc32 } from 'node:zlib'
import type { Event } from '../../contract/api/event.ts'
import { bytesOf, type EncodedEvent } from '../base/encode.ts'
import { OutboxError } from '../base/outcome.ts'
import { endOfObject } from '../base/payload.ts'
import { takeLock } from './lock.ts'

/** An event in the outbox. It has its own number, because the same event may be there twice. */
export interface KeptEvent extends EncodedEvent {
  readonly number: number
}

export interface OutboxOptions {
  /** The most bytes of all events in the outbox. */
  readonly bytesMax?: number
  /** A file that is smaller than this is not replaced. */
  readonly compactBytesMin?: number
  /** Resolves when everything that was written is durable. */
  readonly sync?: (file: FileHandle) => Promise<void>
}

const BYTES_MAX = 256 * 1024 * 1024
const COMPACT_BYTES_MIN = 1024 * 1024
const HEADER = 'sekali-outbox 1\n'
/** How many events one line of a new file has. */
const LINE_EVENTS_MAX = 1_000

export class Outbox {
  readonly #path: string
  readonly #unlock: () => Promise<void>
  readonly #options: Required<OutboxOptions>
  readonly #kept: Map<number, KeptEvent>
  #keptBytes: number
  #lastNumber: number
  #file: FileHandle | null = null
  #fileBytes = 0
  /** Events that are not yet in the file. */
  #added: KeptEvent[] = []
  /** Numbers of events whose outcome is known, although they are still in the file. */
  #done: number[] = []
  #nextWrite: Promise<void> | null = null
  #lastWrite: Promise<void> = Promise.resolve()
  #failure: OutboxError | null = null

  /**
   * Opens the file for this process. It creates the file and its folder if they are missing.
   * `left`: the events that an earlier process has left, in their order.
   */
  static async open(
    file: string,
    options: OutboxOptions = {},
  ): Promise<{ readonly outbox: Outbox; readonly left: readonly KeptEvent[] }> {
    await mkdir(path.dirname(file), { recursive: true })
    await appendFile(file, '')
    // The path must have no links, since the file is replaced by renaming.
    const wholePath = await realpath(file)
    const unlock = await takeLock(wholePath)
    if (unlock === null) {
      throw new OutboxError('outbox_in_use', `${file} is in use by another process or client`)
    }
    try {
      const left = recovered(file, await readFile(wholePath))
      const outbox = new Outbox(wholePath, unlock, options, left)
      // Nothing may follow an incomplete line.
      await outbox.#replaceFile()
      return { outbox, left }
    } catch (error) {
      await unlock()
      throw error
    }
  }

  private constructor(
    wholePath: string,
    unlock: () => Promise<void>,
    options: OutboxOptions,
    left: readonly KeptEvent[],
  ) {
    this.#path = wholePath
    this.#unlock = unlock
    this.#options = {
      bytesMax: BYTES_MAX,
      compactBytesMin: COMPACT_BYTES_MIN,
      sync: (file) => file.datasync(),
      ...options,
    }
    this.#kept = new Map(left.map((event) => [event.number, event]))
    this.#keptBytes = bytesOf(left)
    this.#lastNumber = left.at(-1)?.number ?? 0
  }

  get count(): number {
    return this.#kept.size
  }

  /** Resolves when the events are durable. */
  async add(events: readonly EncodedEvent[]): Promise<readonly KeptEvent[]> {
    if (this.#failure !== null) throw this.#failure
    const bytes = bytesOf(events)
    if (this.#keptBytes + bytes > this.#options.bytesMax) {
      const detail = `the outbox holds ${this.#keptBytes} of ${this.#options.bytesMax} bytes`
      throw new OutboxError('outbox_full', detail)
    }
    this.#keptBytes += bytes
    const added = events.map((event) => {
      this.#lastNumber += 1
      const kept = { ...event, number: this.#lastNumber }
      this.#kept.set(kept.number, kept)
      this.#added.push(kept)
      return kept
    })
    await this.#write()
    return added
  }

  /** Removes events whose outcome is known. If a crash loses this, they are sent once more. */
  remove(events: readonly KeptEvent[]): void {
    for (const { number, bytes } of events) {
      this.#kept.delete(number)
      this.#keptBytes -= bytes
      this.#done.push(number)
    }
    if (events.length > 0) void this.#write()
  }

  /** Closes the file. The next start sends the events that are still in it. */
  async close(): Promise<void> {
    await this.#lastWrite
    this.#failure ??= new OutboxError('outbox_failed', 'the outbox is closed')
    await this.#file?.close()
    await this.#unlock()
  }

  /** Resolves when everything so far is durable. Calls that come during a write share the next. */
  #write(): Promise<void> {
    if (this.#nextWrite === null) {
      this.#nextWrite = this.#lastWrite.then(() => this.#writeNow())
      this.#lastWrite = this.#nextWrite.catch(() => {})
    }
    return this.#nextWrite
  }

  async #writeNow(): Promise<void> {
    const text = line(this.#added, this.#done)
    this.#added = []
    this.#done = []
    this.#nextWrite = null
    if (this.#failure !== null) throw this.#failure
    const { compactBytesMin, sync } = this.#options
    try {
      if (this.#fileBytes > Math.max(compactBytesMin, 2 * this.#keptBytes)) {
        await this.#replaceFile()
      } else {
        await this.#file!.appendFile(text)
        await sync(this.#file!)
        this.#fileBytes += Buffer.byteLength(text)
      }
    } catch (cause) {
      // After a failed write nobody knows what is on the disk, so the outbox stops here.
      const detail = `${this.#path} cannot be written; nothing more is taken`
      this.#failure = new OutboxError('outbox_failed', detail, { cause })
      throw this.#failure
    }
  }

  /** Writes a new file without the events that are done. A crash leaves the old or the new file. */
  async #replaceFile(): Promise<void> {
    const next = `${this.#path}.next`
    const file = await open(next, 'w', 0o600)
    try {
      const kept = [...this.#kept.values()]
      await file.appendFile(HEADER)
      for (let start = 0; start < kept.length; start += LINE_EVENTS_MAX) {
        await file.appendFile(line(kept.slice(start, start + LINE_EVENTS_MAX), []))
      }
      await this.#options.sync(file)
      await rename(next, this.#path)
      await syncDirectory(path.dirname(this.#path))
      this.#fileBytes = (await file.stat()).size
    } catch (error) {
      await file.close()
      throw error
    }
    await this.#file?.close()
    this.#file = file
  }
}

interface Line {
  /** Each event has its number before it. */
  readonly add: readonly (readonly [number, Event])[]
  readonly done: readonly number[]
}

function line(add: readonly KeptEvent[], done: readonly number[]): string {
  const events = add.map(({ number, json }) => `[${number},${json}]`)
  const text = `{"add":[${events.join(',')}],"done":[${done.join(',')}]}`
  return `${checksum(text)} ${text}\n`
}

function checksum(text: string | Buffer): string {
  return crc32(text).toString(16).padStart(8, '0')
}

/** The events that are not done. Throws if a line before the last one is damaged. */
function recovered(file: string, content: Buffer): KeptEvent[] {
  if (content.length > 0 && content.toString('latin1', 0, HEADER.length) !== HEADER) {
    const detail = `${file} is not an outbox of this version; it is left alone`
    throw new OutboxError('outbox_damaged', detail)
  }
  const kept = new Map<number, KeptEvent>()
  for (let start = HEADER.length; start < content.length; ) {
    const end = content.indexOf('\n', start)
    const text = content.subarray(start + 9, end)
    if (end === -1 || content.toString('latin1', start, start + 9) !== `${checksum(text)} `) {
      if (end === -1 || end === content.length - 1) break
      const detail = `${file} is damaged at byte ${start}; it is left alone`
      throw new OutboxError('outbox_damaged', detail)
    }
    // The checksum is correct. So this program has written the line, and it is valid JSON.
    const whole = text.toString()
    const { add, done } = JSON.parse(whole) as Line
    let next = 1
    for (const [number, { topic, event_id: eventId }] of add) {
      // The text of the event is not made anew, because its numbers could lose digits.
      const first = whole.indexOf('{', next)
      next = endOfObject(whole, first)
      const json = whole.slice(first, next)
      kept.set(number, { number, topic, eventId, json, bytes: Buffer.byteLength(json) })
    }
    for (const number of done) kept.delete(number)
    start = end + 1
  }
  return [...kept.values()]
}

async function syncDirectory(directory: string): Promise<void> {
  if (process.platform === 'win32') return // Windows does not have this
  const handle = await open(directory, 'r')
  try {
    await handle.sync()
  } finally {
    await handle.close()
  }
}
