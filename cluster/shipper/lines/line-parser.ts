// `--parse`: reads the lines of one file in their order, and gives each the time and the level of its record.

import type { Level } from '../../../client/contract/logs/log-level.mjs'
import {
  type LogLine,
  levelOfLine,
  ownTimeOf,
  readLine,
  stampOf,
} from '../../../client/contract/logs/log-line.ts'
import { type TimeOptions, TimeReader } from '../../../client/contract/logs/log-time.ts'
import { CommandError } from '../../commands/common/args.ts'
import { grouped } from '../../commands/common/format.ts'
import { continued, type Shape, shapeOf } from './continuation.ts'
import type { Findings } from './findings.ts'

export interface Parsed {
  readonly read: LogLine
  /** 0n if it is not known. */
  readonly timeNs: bigint
  readonly level: Level | undefined
  /** The last record of its stream. */
  readonly continues: boolean
  /** It is the rest of a line that a container runtime has cut. */
  readonly isFragment: boolean
  /** Some release would join it to the record before it. */
  readonly mayContinue: boolean
  readonly before: ParserState
}

/** All that the cutting of the next lines depends on. A checkpoint keeps it. */
export interface ParserState {
  /** The program writes times itself. */
  readonly hasTimes: boolean
  readonly previousMs: number
  /** The last record of each stream, the newest first. */
  readonly open: readonly OpenRecord[]
}

interface OpenRecord {
  readonly stream: string
  readonly shape: Shape
  readonly timeNs: bigint
  /** Of its last line, like `stampNs` and `isPartial`. */
  readonly number: number
  readonly stampNs: bigint
  readonly isPartial: boolean
}

/** So many lines of other streams may stand between two lines of a record. */
export const INTERRUPTION_LINES_MAX = 100
const STREAMS_MAX = 16
/** Between the stamps that a wrapper has given to two lines of a record. */
const GAP_NS_MAX = 1_000_000_000n
/** A live input may begin with a banner. */
const LIVE_LINES_WITHOUT_TIME_MAX = 100

export interface ParseOptions extends TimeOptions {
  /** It is followed, or a stream. */
  readonly isLive: boolean
}

export class LineParser {
  readonly #options: ParseOptions
  readonly #findings: Findings
  readonly #times: TimeReader
  readonly #counts = { lines: 0, times: 0, ambiguous: 0 }
  #state: ParserState
  #hasWaited = false
  #isChecked: boolean
  #doubt = ''
  #isOneLineWithCr = false

  constructor(options: ParseOptions, findings: Findings, resumed?: ParserState) {
    this.#options = options
    this.#findings = findings
    this.#state = resumed ?? { hasTimes: false, previousMs: 0, open: [] }
    this.#times = new TimeReader(options)
    this.#times.previousMs = this.#state.previousMs
    this.#counts.times = Number(this.#state.hasTimes)
    this.#isChecked = resumed !== undefined
  }

  /** The input is read to its end, so the time of its last line says nothing about the next one. */
  wait(): void {
    this.#hasWaited = true
  }

  parse(line: string, number: number): Parsed {
    const before = this.#state
    const read = readLine(line)
    const { stream = '', isPartial = false } = read.wrapper ?? {}
    const stampNs = stampOf(read, this.#times)
    const ownNs = ownTimeOf(read, this.#times)
    const seen = {
      text: read.text,
      level: levelOfLine(read),
      hasTime: this.#isDoubtful(number, stampNs, ownNs) || ownNs !== 0n,
      hasFields: read.format !== 'text' || read.text.startsWith('{"'),
      isRequest: read.row !== undefined && read.fields?.status !== undefined,
      part: read.row?.part,
    }
    const last = before.open.find(
      (one) => one.stream === stream && number - one.number <= INTERRUPTION_LINES_MAX,
    )
    const isFragment = last?.isPartial === true
    const isNear = last !== undefined && stampNs - last.stampNs <= GAP_NS_MAX
    const joined = isFragment ? last.shape : isNear ? continued(last.shape, seen) : null
    const shape = joined ?? shapeOf(seen)
    const timeNs = joined ? last!.timeNs : stampNs || ownNs || this.#inheritedNs()
    if (joined === null) this.#hasWaited = false

    const open: OpenRecord[] = [{ stream, shape, timeNs, number, stampNs, isPartial }]
    for (const other of before.open)
      if (other.stream !== stream && open.length < STREAMS_MAX) open.push(other)
    this.#state = {
      hasTimes: before.hasTimes || ownNs !== 0n,
      previousMs: this.#times.previousMs,
      open,
    }
    this.#isOneLineWithCr = number === 1 && line.includes('\r')

    const continues = joined !== null
    const isTimeless =
      before.hasTimes && !seen.hasTime && !(seen.hasFields && last?.shape.expecting === 'nothing')
    this.#count(
      read,
      stampNs || ownNs,
      continues,
      shape.level !== (joined ? last!.shape.level : undefined),
    )
    return {
      read,
      timeNs,
      level: shape.level,
      continues,
      isFragment,
      mayContinue: continues || isTimeless,
      before,
    }
  }

  /** Throws if the lines so far would be stored with wrong times, which no later run could mend. */
  check(): void {
    const { lines, times, ambiguous } = this.#counts
    const { format, isFormatOptional, isLive } = this.#options
    // One message with a date in it must not stop a followed file for good.
    const isUsual = !isLive || (2 * ambiguous > lines && lines >= LIVE_LINES_WITHOUT_TIME_MAX)
    if (ambiguous > times && ((times <= 0 && isUsual) || !this.#isChecked))
      throw new CommandError(this.#doubt)
    if (
      format &&
      !isFormatOptional &&
      times === 0 &&
      lines >= (isLive ? LIVE_LINES_WITHOUT_TIME_MAX : 1)
    ) {
      throw new CommandError(`--time-format matches none of the first ${grouped(lines)} lines`)
    }
    this.#isChecked = true
  }

  /** What the user should know about the lines so far. */
  notes(isAtEnd: boolean): string[] {
    const { lines, times } = this.#counts
    return [
      this.#doubt,
      times === 0 && lines >= (isAtEnd ? 1 : LIVE_LINES_WITHOUT_TIME_MAX) ? NO_TIMES : '',
      isAtEnd && this.#isOneLineWithCr
        ? 'a bare CR does not end a line: convert the file to LF or CRLF'
        : '',
    ].filter((note) => note !== '')
  }

  #inheritedNs(): bigint {
    if (this.#hasWaited) return BigInt(this.#options.nowMs()) * 1_000_000n
    return this.#state.open[0]?.timeNs ?? 0n
  }

  #count({ fields }: LogLine, timeNs: bigint, continues: boolean, givesLevel: boolean): void {
    const findings = this.#findings
    this.#counts.lines += 1
    this.#counts.times += Number(timeNs !== 0n)
    findings.lines += 1
    findings.times += Number(timeNs !== 0n)
    findings.fields += Number(fields !== null)
    findings.levels += Number(givesLevel)
    findings.continuing += Number(continues)
  }

  #isDoubtful(number: number, stampNs: bigint, ownNs: bigint): boolean {
    const { ambiguous: date, ambiguousZone: zone } = this.#times
    this.#times.ambiguous = this.#times.ambiguousZone = undefined
    if (stampNs !== 0n) return date !== undefined
    if (date !== undefined && ownNs === 0n) {
      this.#counts.ambiguous += 1
      this.#doubt ||=
        `line ${number}: "${date}" does not say which number is the day and which the month. ` +
        "Give --time-format, such as '%d/%m/%Y %H:%M:%S' or '%y%m%d %H%M%S'"
      return true
    }
    if (zone !== undefined && this.#options.isZoneGuessed) {
      // Its time is a guess, and does not count as one that was found.
      this.#counts.times -= 1
      this.#counts.ambiguous += 1
      this.#doubt ||= `line ${number}: several zones are called ${zone}. Give --zone, such as Asia/Kolkata or America/Chicago`
    }
    return false
  }
}

const NO_TIMES =
  'no time was recognised, so each line gets the time at which it is published; if the lines have times, give --time-format'
