// `--parse`: reads the time, the level and the fields of each line of a file, and whether it continues
// the record before it. It also keeps count, to tell the user what it has recognised.

import { type Level, levelOf, messageOf } from '../../client/contract/log-record.mjs'
import { levelInText, logfmtFields } from '../../client/contract/log-text.ts'
import { TIME_FIELDS, type TimeOptions, TimeReader } from '../../client/contract/log-time.ts'
import { CommandError } from '../cli/args.ts'
import { parseExactly } from '../cli/exact-json.ts'
import { grouped } from '../cli/format.ts'

export interface Parsed {
  /** Its own, or that of the line before. 0n before the first time of a file. */
  readonly timeNs: bigint
  /** Its own, or that of the record that it continues. */
  readonly level: Level | undefined
  readonly continues: boolean
  /** The members of a JSON object, or ''. They include the level, if there is one. */
  readonly fields: string
  /** The plain text that the runtime of a container has wrapped in this line. */
  readonly content?: string | undefined
}

interface Structured {
  readonly object: Record<string, unknown>
  readonly members: string
}

const CRI = /^(\d{4}-[\d:.+TZ-]{15,30}) std(?:out|err) [FP] ?/
/** The runtime of a container stamps each line of a stack trace, but all within this time. */
const BURST_NS = 100_000_000n
/** A live input may begin with a banner. */
const LIVE_LINES_WITHOUT_TIME_MAX = 100

export interface ParseOptions extends TimeOptions {
  /** It is followed, or a stream. */
  readonly isLive: boolean
}

export class LineParser {
  /** Of lines. */
  readonly counts = {
    ...{ lines: 0, times: 0, levels: 0, fields: 0, continuing: 0, ambiguous: 0 },
    /** The node has refused them with their fields, and taken them without. */
    bare: 0,
    /** They were left out, because the event that they continue is forgotten. */
    forgotten: 0,
  }
  readonly #options: ParseOptions
  readonly #times: TimeReader
  #record = { timeNs: 0n, level: undefined as Level | undefined, isStructured: false }
  /** The program writes times itself. */
  #hasTimes = false
  #firstAmbiguous = ''
  #isChecked = false
  #isOneLineWithCr = false

  constructor(options: ParseOptions) {
    this.#options = options
    this.#times = new TimeReader(options)
  }

  parse(line: string): Parsed {
    const { counts } = this
    counts.lines += 1
    this.#isOneLineWithCr = counts.lines === 1 && line.includes('\r')
    const { text, stampNs, structured } = this.#unwrapped(line)
    const ownNs = structured ? this.#timeAmong(structured.object) : this.#times.inText(text)
    const isAmbiguous = this.#isAmbiguous(stampNs || ownNs)
    const content = stampNs === 0n || structured ? undefined : text
    if (stampNs !== 0n || ownNs !== 0n) counts.times += 1
    if (structured) counts.fields += 1
    this.#hasTimes ||= ownNs !== 0n

    const continues = ownNs === 0n && !isAmbiguous && this.#continues(text, stampNs, structured)
    if (continues) counts.continuing += 1
    else {
      const level = structured ? structuredLevel(structured.object) : levelInText(text)
      if (level !== undefined) counts.levels += 1
      const timeNs = stampNs || ownNs || this.#record.timeNs
      this.#record = { timeNs, level, isStructured: structured !== null }
    }
    const { timeNs, level } = this.#record
    return { timeNs, level, continues, fields: membersOf(structured, level), content }
  }

  /** Throws if the lines so far would be stored with wrong times, which no later run could mend. */
  check(): void {
    const { lines, times, ambiguous } = this.counts
    const { format, isLive } = this.#options
    if (ambiguous > times && (times === 0 || !this.#isChecked)) {
      throw new CommandError(this.#firstAmbiguous)
    }
    if (format && times === 0 && lines >= (isLive ? LIVE_LINES_WITHOUT_TIME_MAX : 1)) {
      throw new CommandError(`--time-format matches none of the first ${grouped(lines)} lines`)
    }
    this.#isChecked = true
  }

  /** What the user should know at the end. */
  summary(): string[] {
    const { lines, times, levels, fields, continuing, ambiguous, bare, forgotten } = this.counts
    const [time, level, field, rest] = [times, levels, fields, continuing].map(grouped)
    return [
      `of ${grouped(lines)} lines, ${time} have a time, ${level} a level and ${field} fields; ${rest} continue a record`,
      ...(ambiguous > 0 ? [this.#firstAmbiguous] : []),
      ...(times === 0 && lines > 0 ? [NO_TIMES] : []),
      ...(this.#isOneLineWithCr
        ? ['a bare CR does not end a line: convert the file to LF or CRLF']
        : []),
      ...(bare > 0
        ? [`${grouped(bare)} lines are stored without their fields, which an event cannot have`]
        : []),
      ...(forgotten > 0
        ? [`${grouped(forgotten)} lines continue forgotten events, and count as forgotten`]
        : []),
    ]
  }

  /** Of CRI and of Docker's JSON. `stampNs` is 0n for any other line. */
  #unwrapped(line: string): { text: string; stampNs: bigint; structured: Structured | null } {
    const structured = structuredOf(line)
    const { log, stream, time } = structured?.object ?? {}
    const isDocker = typeof log === 'string' && stream !== undefined && line.startsWith('{"log":')
    const [prefix = '', stamp = isDocker ? time : undefined] = CRI.exec(line) ?? []
    const stampNs = this.#times.inField(stamp)
    if (stampNs === 0n) return { text: line, stampNs, structured }
    const text = isDocker ? log.replace(/\r?\n$/, '').toWellFormed() : line.slice(prefix.length)
    return { text, stampNs, structured: structuredOf(text) }
  }

  #timeAmong(object: Record<string, unknown>): bigint {
    for (const name of TIME_FIELDS) {
      const timeNs = this.#times.inField(object[name])
      if (timeNs !== 0n) return timeNs
    }
    return 0n
  }

  #isAmbiguous(timeNs: bigint): boolean {
    const date = this.#times.ambiguous
    this.#times.ambiguous = undefined
    if (date === undefined || timeNs !== 0n) return false
    this.counts.ambiguous += 1
    this.#firstAmbiguous ||=
      `line ${this.counts.lines}: "${date}" does not say which number is the day and which the month. ` +
      "Give --time-format, such as '%d/%m/%Y %H:%M:%S' or '%y%m%d %H%M%S'"
    return true
  }

  /** For a line without a time of its own. */
  #continues(text: string, stampNs: bigint, structured: Structured | null): boolean {
    if (this.#record.isStructured && (structured || text.startsWith('{"'))) return false
    if (stampNs === 0n) return this.#hasTimes
    return stampNs - this.#record.timeNs < BURST_NS && (this.#hasTimes || /^\s/.test(text))
  }
}

const NO_TIMES =
  'no time was recognised, so each line has that of its publish; --time-format names any other format'

function structuredOf(text: string): Structured | null {
  const json = text.trim()
  if (!json.startsWith('{')) {
    const pairs = logfmtFields(text)
    return pairs && withoutClash(Object.fromEntries(pairs))
  }
  try {
    const object = JSON.parse(json)
    if (!('line' in object || 'line_base64' in object))
      return { object, members: json.slice(1, -1).trim() }
    return withoutClash(parseExactly(json) as Record<string, unknown>)
  } catch {
    return null
  }
}

/** Many loggers have a field `line`, for the place in their source. It gets the suffix that Loki gives. */
function withoutClash(object: Record<string, unknown>): Structured {
  const { line: line_extracted, line_base64: _, ...others } = object
  return { object: others, members: JSON.stringify({ ...others, line_extracted }).slice(1, -1) }
}

const structuredLevel = (object: Record<string, unknown>): Level | undefined =>
  levelOf(object) ?? ('level' in object ? undefined : levelInText(messageOf(object) ?? ''))

function membersOf(structured: Structured | null, level: Level | undefined): string {
  const { object = {}, members = '' } = structured ?? {}
  if (level === undefined || 'level' in object || (structured && levelOf(object))) return members
  return `${members}${members && ','}"level":"${level}"`
}
