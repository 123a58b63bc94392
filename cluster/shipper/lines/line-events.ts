// Turns the lines of one file or stream into events: gives them their ids, leaves out those that are
// stored, and hands the others to the records.

import { TimeZone } from '../../../client/contract/logs/time-zone.ts'
import { SekaliError } from '../../../client/errors.ts'
import { lossyTextOf, type RawLine, textOf } from '../../commands/input/lines.ts'
import { OPTIONS_FOR, otherFormatOf } from '../../commands/input/not-a-log.ts'
import type { SourceItem } from '../outgoing.ts'
import { Findings } from './findings.ts'
import { LINE_BYTES_MAX, type Line, LineIds } from './line.ts'
import {
  INTERRUPTION_LINES_MAX,
  LineParser,
  type ParseOptions,
  type ParserState,
} from './line-parser.ts'
import { OtherIds } from './other-ids.ts'
import { type RecordOptions, Records } from './records.ts'
import { asUnknown, StoredLines } from './stored-lines.ts'

export interface LineOptions extends RecordOptions {
  readonly fileId: string
  /** Only a file can also be read by the other command. */
  readonly isFile?: boolean
  /** Only with `--parse`. */
  readonly times: ParseOptions | undefined
  /** From this offset on, the file has grown since it was last read. */
  readonly newFrom?: number
  /** The first line that is added is this one. */
  readonly resumed?: Checkpoint | undefined
  readonly tell: (text: string) => void
}

type LastLine = Pick<Line, 'id' | 'offset'>

/** A line that begins an event. Every record that begins before it is stored. */
export interface Checkpoint extends Pick<Line, 'id' | 'number' | 'offset' | 'chain'> {
  readonly parser: ParserState | undefined
  /** As in its line. The checkpoints of release 0.5 lack it. */
  stem?: string
  /** The id of the last event. A cluster that lacks it is another one, was restored, or has let it expire. */
  readonly storedId: string
  /** Of that event. The checkpoints of releases up to 0.6 lack this and `storedTo`. */
  readonly position?: number | undefined
  /** The lines before this offset are stored, and the one there if it has this id. */
  storedTo?: LastLine | undefined
  /** The lines that begin before this offset had been read. */
  readonly readTo: number
}

export class LineEvents {
  /** Where the last line ends that belongs to the event of an earlier one. */
  joinedTo = 0
  #last: LastLine | undefined
  /** Before a last line without a newline, whose id changes if it is completed. */
  #whole: { readonly place: Omit<Checkpoint, 'storedId'> | undefined } | undefined
  readonly #options: LineOptions
  readonly #ids: LineIds
  readonly #parser: LineParser | undefined
  readonly #records: Records
  #stored: StoredLines | undefined
  /** For each stream whose record may still go on: the line that begins its event, and its last line. */
  readonly #open = new Map<
    string,
    { readonly start: Omit<Checkpoint, 'storedId' | 'readTo'>; number: number }
  >()
  readonly #others: OtherIds | undefined
  /** Some lines were not sent, because the cluster did not say whether it has them. */
  #hasSkipped = false
  /** By stream, why its last record was skipped. Its rest must not become an event. */
  readonly #skipped = new Map<string, string>()
  #readTo: number

  constructor(options: LineOptions) {
    const { fileId, resumed, times, findings, store } = options
    this.#options = options
    this.#readTo = resumed?.readTo ?? 0
    this.#ids = new LineIds(fileId, resumed?.chain, resumed?.stem)
    this.#others = store && options.isFile ? new OtherIds(store, !times) : undefined
    this.#parser = times && new LineParser(times, findings, resumed?.parser)
    this.#records = new Records(options)
    // A bare line has the same payload each time, so it can just be sent again.
    this.#stored = store && times ? new StoredLines(store, findings) : undefined
  }

  /** `fault`: why these lines cannot be published. */
  async add(raws: readonly RawLine[], fault?: string): Promise<SourceItem[]> {
    return raws.length === 0 ? [] : this.itemsOf(this.read(raws, fault))
  }

  /** The first half of `add`, which may run ahead of the second. */
  read(raws: readonly RawLine[], fault?: string): Line[] {
    if (raws.length === 0) return []
    const lines = raws.map((raw) => this.#lineOf(raw, fault))
    this.#parser?.check()
    const format = raws[0]!.number === 1 ? otherFormatOf(lines.map(({ text }) => text)) : null
    if (format !== null) this.#tell([LOOKS_LIKE[format]])
    const mayGain = raws[0]!.number === 1 && format === null
    this.#tell(this.#parser?.notes(false) ?? (mayGain && wouldGain(lines) ? [WOULD_GAIN] : []))
    return lines
  }

  /** For all lines that were read, in their order, and only when the call before has ended. */
  async itemsOf(lines: readonly Line[]): Promise<SourceItem[]> {
    const [hasOther = [], mayHaveOwn = false] = await Promise.all([
      this.#others?.among(lines),
      this.#stored?.mayHaveOwnIds(lines),
    ])
    if (hasOther instanceof SekaliError) return this.#skip(lines, hasOther)
    // Bare lines can be in the records of `ship`.
    if (this.#parser === undefined && hasOther.includes(true)) {
      this.#stored ??= new StoredLines(this.#options.store!, this.#options.findings)
      this.#stored.parser ??= anyParser(new Findings())
    }
    const stored = await (this.#stored?.among(lines, hasOther, mayHaveOwn) ??
      this.#storedOtherwise(lines))
    if (stored.size === 0 && lines.some((line) => this.#wouldHaveId(line)))
      this.#others?.noteAllNew()
    const items: SourceItem[] = stored.size === 0 ? [] : [{ type: 'stored', count: stored.size }]
    for (const line of lines) {
      if (line.isForgotten && stored.has(line))
        items.push({ type: 'deleted', place: `${this.#options.label}line ${line.number}` })
      this.#take(line, stored.get(line), items)
    }
    const last = lines.findLastIndex((line) => stored.get(line) === 'first')
    if (last !== -1) {
      const storedId = this.#options.store!.idOf(lines[last]!, hasOther[last])
      this.#records.stored = { storedId, position: lines[last]!.position }
    }
    const { number, id, offset, fault } = lines.at(-1)!
    this.#last = { id: fault === undefined ? id : '', offset }
    for (const [stream, record] of this.#open) {
      if (number - record.number <= INTERRUPTION_LINES_MAX) continue
      this.#open.delete(stream)
      this.#records.close(stream, items)
    }
    return items
  }

  /** No more lines are there for now, so the time of the last one says nothing about the next. */
  noteSilence(): void {
    this.#parser?.wait()
  }

  /** A record that has not grown since the last pause is sent. */
  pause(file?: { readonly mayBeBehind: boolean }): SourceItem[] {
    this.#stored?.caughtUp(file === undefined)
    this.#others?.caughtUp(file?.mayBeBehind ?? true)
    this.noteSilence()
    return this.#records.pause()
  }

  /** `last`: a line without a newline. `mayGrow`: a program may still be writing it. */
  async end(last: RawLine | null, mayGrow = false): Promise<SourceItem[]> {
    this.#whole = { place: this.#place() }
    const items = await this.add(last === null ? [] : [last], mayGrow ? NO_NEWLINE : undefined)
    this.#tell(this.#parser?.notes(true) ?? [])
    return this.#records.flush(items)
  }

  /** Sends the records that wait for their next line. */
  flush(): SourceItem[] {
    return this.#records.flush()
  }

  /** An event may not be stored. */
  get hasFailed(): boolean {
    return this.#records.hasFailed || this.#hasSkipped
  }

  /** Only when all events so far have their outcomes. */
  checkpoint(): Checkpoint | undefined {
    const { stored, firstUnsent } = this.#records
    const place = this.#whole ? this.#whole.place : this.#place()
    const storedTo = firstUnsent ? { id: '', offset: firstUnsent.offset } : this.#last
    if (!place || !stored || this.hasFailed || place.offset > storedTo!.offset) return undefined
    return { ...place, ...stored, storedTo }
  }

  #place(): Omit<Checkpoint, 'storedId'> | undefined {
    const [first] = [...this.#open.values()].sort((a, b) => a.start.offset - b.start.offset)
    return first && { ...first.start, readTo: this.#readTo }
  }

  /** If the other command had stored it. The later lines of an erased record leave no trace. */
  #wouldHaveId({ fault, parsed }: Line): boolean {
    return (
      fault === undefined && (parsed ? !parsed.mayContinue : this.#stored?.parser === undefined)
    )
  }

  /** They fail as if they had been sent in vain, so a follower reads them again later. */
  #skip(lines: readonly Line[], error: SekaliError): SourceItem[] {
    if (this.#stored !== undefined && !this.#others!.hasCaughtUp) throw error
    const items: SourceItem[] = []
    const reason = `${error.code}: ${error.message}`
    this.#hasSkipped = true
    for (const { stream, number } of lines) {
      this.#skipped.set(stream, reason)
      this.#records.close(stream, items)
      items.push({ type: 'bad', place: `${this.#options.label}line ${number}`, reason })
    }
    return items
  }

  #take(line: Line, stored: 'first' | 'rest' | undefined, items: SourceItem[]): void {
    const { id, number, offset, chain, stem, stream, parsed } = line
    if (!parsed?.continues) this.#skipped.delete(stream)
    const fault = line.fault ?? this.#skipped.get(stream)
    const isJoined =
      stored === undefined ? this.#options.joins && parsed?.continues : stored === 'rest'
    const record = this.#open.get(stream)
    if (isJoined) this.joinedTo = offset + line.bytes.length + 1
    if (!isJoined)
      this.#open.set(stream, {
        start: { id, number, offset, chain, stem, parser: parsed?.before },
        number,
      })
    else if (record !== undefined) record.number = number
    // Its record began before the checkpoint.
    else if (stored === undefined && offset < (this.#options.resumed?.readTo ?? 0)) return
    this.#readTo = Math.max(this.#readTo, offset + 1)

    const storedTo = this.#options.resumed?.storedTo
    // A half line has another id once it is completed.
    const isNew = stored === undefined && offset >= (storedTo?.offset ?? 0) && id !== storedTo?.id
    if (isNew && fault === undefined) this.#records.add(line, items)
    else this.#records.close(stream, items)
    if (isNew && fault !== undefined) {
      items.push({ type: 'bad', place: `${this.#options.label}line ${number}`, reason: fault })
    }
  }

  #lineOf(raw: RawLine, fault: string | undefined): Line {
    const { number, offset, bytes, length, zeros = 0 } = raw
    const { chain, stem } = this.#ids
    const { id, shipId } = this.#ids.both(raw)
    const exact = textOf(raw)
    const text = exact ?? lossyTextOf(raw)
    const parsed = this.#parser?.parse(text, number)
    return {
      id,
      shipId,
      position: undefined,
      stem,
      number,
      offset,
      chain,
      stream: parsed?.read.wrapper?.stream ?? '',
      bytes,
      zeros,
      text,
      isUtf8: exact !== null,
      isNew: offset >= (this.#options.newFrom ?? Number.POSITIVE_INFINITY),
      parsed,
      fault: length - zeros > bytes.length ? tooLong(length) : fault,
    }
  }

  /** Some releases store another payload for these lines, so sending them would be a conflict. */
  async #storedOtherwise(lines: readonly Line[]): Promise<Map<Line, 'first'>> {
    const doubtful = lines.filter(
      ({ isUtf8, fault, zeros }) => !isUtf8 || fault === NO_NEWLINE || zeros > 0,
    )
    const has =
      doubtful.length === 0 ? [] : await this.#options.store?.hasIds(doubtful).catch(asUnknown)
    return new Map(doubtful.filter((_, at) => has?.[at]).map((line) => [line, 'first']))
  }

  #tell(notes: readonly string[]): void {
    for (const note of notes) this.#options.tell(this.#options.label + note)
  }
}

const tooLong = (length: number): string =>
  `is too long: ${length} bytes, and a line may have at most ${LINE_BYTES_MAX}`

const AS_LOG = 'but each line is published as a line of a log'
/** Only advice: the user has called it a log, and a log may look like either. */
const LOOKS_LIKE = {
  events: `this looks like a file of events, ${AS_LOG}. To publish the events, use \`sekali publish ${OPTIONS_FOR.events}\``,
  table: `this looks like CSV, ${AS_LOG}. To publish its rows as events, use \`sekali publish FILE ${OPTIONS_FOR.table}\``,
}
const WOULD_GAIN =
  'these lines have times or fields of their own. Only with --parse can a search use them, and ' +
  'lines that are stored without it stay as they are'
const SAMPLED_LINES = 20

const anyParser = (findings: Findings): LineParser =>
  new LineParser({ zone: new TimeZone('UTC'), nowMs: Date.now, isLive: false }, findings)

function wouldGain(lines: readonly Line[]): boolean {
  const findings = new Findings()
  const parser = anyParser(findings)
  for (const { text, number } of lines.slice(0, SAMPLED_LINES)) parser.parse(text, number)
  return findings.times + findings.fields + parser.notes(false).length > 0
}

export const NO_NEWLINE =
  'has no newline yet, so it was not published. Run the command again when the file has grown, or add ' +
  '--complete if nothing writes to it any more'
