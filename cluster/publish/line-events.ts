// Turns the lines of a log file into events. If the same line is published again, it has the same
// id.
//
// The id of a line is `OFFSET-HASH`. OFFSET is the position in the file where the line begins. HASH
// has 128 bits, and it is computed from the id of the file and all lines up to this one. The id of
// the file is its inode number, which stays when the file is renamed. With --file-id, it is the
// given name; this is for copies of a file and for streams. Without a name, a stream has the id
// `stdin`. So:
//
// - If a file is published again, each line is still stored once. This is also true after the file
//   was renamed or has grown.
// - A new file may get the inode number of a deleted one. Its lines have other ids as soon as one
//   byte differs. If it begins with the same line, lives.ts gives it another id.
// - Equal lines in different places are different events.
//
// The payload is {"line": text}, without the newline of Linux or Windows. If the line is not valid
// UTF-8, `line_base64` comes before that, so that no byte is lost. The ids are made from the bytes as
// they stand in the file.

import { hash } from 'node:crypto'
import { REQUEST_LIMITS } from '../../client/contract/limits.ts'
import { TimeZone } from '../../client/contract/time-zone.ts'
import { LineSplitter, lossyTextOf, type RawLine, textOf } from '../input/lines.ts'
import { LineParser } from './line-parser.ts'
import type { Lives } from './lives.ts'
import type { Line, Source, SourceItem } from './outgoing.ts'
import { type RecordOptions, Records } from './records.ts'
import type { Rotation } from './rotation.ts'
import { asUnknown, type LineStore, StoredLines } from './stored-lines.ts'
import type { TailPart } from './tail.ts'

export interface LineOptions extends RecordOptions {
  /** A name from the user. It replaces the inode number of every file that is read. */
  readonly fileId: string | null
  readonly parser?: LineParser | undefined
  /** Null if there is no cluster to ask. */
  readonly store?: LineStore | null
  /** Null if this is no file that can begin anew. */
  readonly lives?: Pick<Lives, 'begin' | 'read' | 'use' | 'newFrom'> | null
  readonly rotation?: Pick<Rotation, 'remember'> | null
  /** For what the user should know. */
  readonly tell?: (text: string) => void
}

/** Nodes would refuse an event with a longer line. */
export const LINE_BYTES_MAX = REQUEST_LIMITS.eventBytesMax
const HASH_HEX_DIGITS = 32

/** `firstFileId`: the inode number of the file. Another file may replace it later. */
export async function* lineEvents(
  parts: AsyncIterable<TailPart>,
  firstFileId: string,
  options: LineOptions,
): Source {
  const { lives, rotation } = options
  const splitter = new LineSplitter(LINE_BYTES_MAX)
  const lines = new FileLines(firstFileId, options)
  let readWhenIdle: number | null = null
  let mayGrow = false
  for await (const part of parts) {
    let items: SourceItem[] = []
    switch (part.type) {
      case 'bytes':
        items = await lines.add(splitter.push(part.bytes))
        break
      case 'idle':
        lives?.read(part.read)
        items = lines.pause(part.read === readWhenIdle)
        readWhenIdle = part.read
        break
      case 'pause':
        items = lines.pause(true)
        break
      case 'end':
        mayGrow = part.mayGrow
        lives?.read(part.read)
        break
      case 'open':
        items = await lines.end(splitter.end())
        lines.begin(part.file.id, part.wasEmptied)
        lives?.use(part.descriptor)
        if (rotation) items.push({ type: 'barrier', next: remembering(rotation, part) })
        break
      default:
        part satisfies never
    }
    for (const item of items) yield item
  }
  // While a file is followed, its last line may not be complete yet.
  yield* await lines.end(
    readWhenIdle === null ? splitter.end() : null,
    mayGrow ? NO_NEWLINE : undefined,
  )
}

const remembering =
  (rotation: Pick<Rotation, 'remember'>, { file }: TailPart & { type: 'open' }) =>
  (areStored: boolean): SourceItem[] => {
    if (areStored) rotation.remember(file)
    return []
  }

/** Gives lines their ids, leaves out those that are stored, and hands the others to the records. */
class FileLines {
  readonly #options: LineOptions
  readonly #records: Records
  readonly #stored: StoredLines | undefined
  #file: { readonly id: string; readonly wasEmptied: boolean }
  #ids: LineIds | null = null
  #isFirstBatch = true

  constructor(fileId: string, options: LineOptions) {
    const { store, parser } = options
    this.#options = options
    this.#records = new Records(options, parser?.counts)
    this.#stored = store && parser ? new StoredLines(store, parser.counts) : undefined
    this.#file = { id: fileId, wasEmptied: false }
  }

  begin(id: string, wasEmptied: boolean): void {
    this.#file = { id, wasEmptied }
    this.#ids = null
    this.#stored?.nextFile()
  }

  async add(raws: readonly RawLine[], fault?: string): Promise<SourceItem[]> {
    if (raws.length === 0) return []
    const lines = raws.map((raw) => this.#lineOf(raw, fault))
    const { parser, tell } = this.#options
    parser?.check()
    if (this.#isFirstBatch && parser === undefined && wouldGain(lines)) tell?.(WOULD_GAIN)
    this.#isFirstBatch = false

    const stored = await this.#storedAmong(lines)
    const items: SourceItem[] = stored.size === 0 ? [] : [{ type: 'stored', count: stored.size }]
    for (const line of lines) {
      const isStored = stored.has(line)
      if (isStored || line.fault !== undefined) this.#records.end(items)
      if (isStored) continue
      if (line.fault === undefined) this.#records.add(line, items)
      else items.push({ type: 'bad', place: `line ${line.number}`, reason: line.fault })
    }
    return items
  }

  /** No more lines are there for now. `hasLasted`: the last record need not wait for its next line. */
  pause(hasLasted: boolean): SourceItem[] {
    const items: SourceItem[] = []
    this.#stored?.caughtUp()
    if (hasLasted) this.#records.flush(items)
    return items
  }

  /** `last`: a line without a newline. */
  async end(last: RawLine | null, fault?: string): Promise<SourceItem[]> {
    const items = await this.add(last === null ? [] : [last], fault)
    this.#records.end(items)
    return items
  }

  #lineOf(raw: RawLine, fault: string | undefined): Line {
    const { fileId, lives, parser } = this.#options
    const { id, wasEmptied } = this.#file
    const { number, offset, bytes, length } = raw
    this.#ids ??= new LineIds(fileId ?? lives?.begin(id, bytes, wasEmptied) ?? id)
    const exact = textOf(raw)
    const text = exact ?? lossyTextOf(raw)
    return {
      id: this.#ids.next(raw),
      number,
      bytes,
      text,
      isUtf8: exact !== null,
      isNew: offset >= (lives?.newFrom ?? Number.POSITIVE_INFINITY),
      parsed: parser?.parse(text),
      fault: length > bytes.length ? tooLong(length) : fault,
    }
  }

  async #storedAmong(lines: readonly Line[]): Promise<Set<Line>> {
    if (this.#stored !== undefined) return this.#stored.among(lines)
    // An older release stored a line that is not UTF-8 without its text, so it would be a conflict.
    const doubtful = lines.filter(({ isUtf8, fault }) => !isUtf8 || fault === NO_NEWLINE)
    const has =
      doubtful.length === 0 ? [] : await this.#options.store?.has(doubtful).catch(asUnknown)
    return new Set(doubtful.filter((_, at) => has?.[at]))
  }
}

const tooLong = (length: number): string =>
  `is too long: ${length} bytes, of ${LINE_BYTES_MAX} an event may have`

const WOULD_GAIN =
  'these lines have times or fields of their own. Only with --parse can a search use them, and ' +
  'lines that are stored without it stay as they are'
const SAMPLED_LINES = 20

function wouldGain(lines: readonly Line[]): boolean {
  const parser = new LineParser({ zone: new TimeZone('UTC'), nowMs: Date.now, isLive: false })
  for (const { text } of lines.slice(0, SAMPLED_LINES)) parser.parse(text)
  const { times, ambiguous, fields } = parser.counts
  return times + ambiguous + fields > 0
}

const NO_NEWLINE =
  'has no newline yet, so it was not published. Publish the file again when it has grown, or with ' +
  '--complete if nobody writes to it any more'

/**
 * Computes the ids of the lines of one file. Each id depends on all lines before, so they must come
 * in their order.
 */
export class LineIds {
  #chain: string

  constructor(fileId: string) {
    this.#chain = hash('sha256', fileId)
  }

  next(line: RawLine): string {
    // If a line is too long, only its beginning is kept. So its length is part of the hash, too.
    const link = Buffer.concat([Buffer.from(`${this.#chain}:${line.length}:`), line.bytes])
    this.#chain = hash('sha256', link)
    return `${line.offset}-${this.#chain.slice(0, HASH_HEX_DIGITS)}`
  }
}
