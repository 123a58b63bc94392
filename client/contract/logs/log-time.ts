// Finds the time of a log line: near the start of its text, or in one of its fields. Times are in
// nanoseconds since 1970, and 0n stands for none, as in OTLP.
//
// With `dedup=line`, the ids of /v1/lines depend on what this finds for a `forIds` reader. So a new format
// must not apply to such a reader.

import { isObject } from '../is-object.ts'
import { headOf, levelNamed } from './log-level.mjs'
import {
  ACCESS_LOG_FORMAT,
  AMBIGUOUS_FORMAT,
  EPOCH_FORMAT,
  KNOWN_FORMATS,
  MONTHS,
} from './time-formats.ts'
import { offsetMsOf, type TimeZone } from './time-zone.ts'
import { offsetBehind, regionBehind } from './time-zone-names.ts'

/** The first one with a time counts. */
export const TIME_FIELDS = [
  ...['time', 'timestamp', 'ts', '@timestamp', 'date', 'datetime', 'asctime'],
  ...['@t', '_time', 'timeMillis', '__REALTIME_TIMESTAMP'],
]

/** Further on, a time is part of the message. */
const TIME_CHARACTERS_MAX = 200
const FIELD_DEPTH_MAX = 3
const TOKENS_BEFORE_MAX = 4
/** Ten digits could be anything, so only a short label may precede them. */
const EPOCH_AT_MAX = 16
const OPENING = /\s*[[("]?(?:<\d{1,3}>)?/y
const TOKEN = /\s*(?:\[[^\]]*\]|([^\s[]+))/y
/** JSON that was cut off, or has a NaN, is text. */
const IN_BROKEN_JSON = new RegExp(`"(?:${TIME_FIELDS.join('|')})": ?"?([^"}]+?)(?:"|,"|, |}|$)`)
/** So is logfmt with a bare word, or with a quote that is not closed. */
const IN_BROKEN_LOGFMT = new RegExp(
  String.raw`^(?:[\w.]+=\S* ){0,${TOKENS_BEFORE_MAX}}(?:${TIME_FIELDS.join('|')})=(?:"([^"]+)"|(\S+)) `,
)
/** Seconds to nanoseconds, from 2001 to 2065. Other numbers are durations, or dates such as 20260304100000. */
const EPOCH_FIELD = /^[12]\d{9}(?:\d{3}){0,3}(?:\.\d+)?$/
/** A line that is ahead by less is not a year old: its clock or its zone is wrong. */
const AHEAD_MS_MAX = 86_400_000
/** The same for a time without a date, which is otherwise yesterday's. */
const CLOCK_AHEAD_MS_MAX = 600_000
const DAY_MS = 86_400_000
const IN_UTC = /^[\d-]{10}T[\d:]{8}(?:\.\d{1,9})?Z$/
const SECOND_CHARACTERS = '2026-03-04T10:00:00'.length
const NS_DIGITS = 19
const NS_PER_MS = 1_000_000n

type Parts = Partial<Record<string, string>>

export interface TimeOptions {
  /** For times without an offset. */
  readonly zone: TimeZone
  /** From parseTimeFormat(). In text, it replaces the known formats. */
  readonly format?: RegExp | undefined
  /** The known formats still count where `format` does not match. */
  readonly isFormatOptional?: boolean
  readonly nowMs: () => number
  /** When the input was last written, if that is not now. */
  readonly writtenMs?: (() => number) | undefined
  /** Nobody has said that the times are in `zone`. */
  readonly isZoneGuessed?: boolean
  /** The fixed reading of node/capabilities/logs/identity.ts, which also ignores the names of zones. */
  readonly forIds?: Words
}

interface Words {
  headOf(line: string, characters: number): string
  levelNamed(word: string): string | undefined
}

/** For the lines of one file or request, in their order. */
export class TimeReader {
  /** The first date that was not read, because its day and month could be swapped. */
  ambiguous: string | undefined
  /** The first name of a zone that was not read, because several zones have it. */
  ambiguousZone: string | undefined
  /** For the last time that was found. */
  hasGuessedZone = false
  /** The last date. Among lines with dates, ten digits are just a number. */
  previousMs = 0
  readonly #options: TimeOptions
  readonly #words: Words
  /** Most fields share their second with the one before. */
  #second = { text: '', atMs: Number.NaN, atNs: 0n }

  constructor(options: TimeOptions) {
    this.#options = options
    this.#words = options.forIds ?? { headOf, levelNamed }
  }

  inText(line: string): bigint {
    const head = this.#words.headOf(line, TIME_CHARACTERS_MAX)
    if (head.startsWith('{"')) return this.inField(IN_BROKEN_JSON.exec(head)?.[1])
    const { format, isFormatOptional } = this.#options
    const timeNs = this.#timeOf(
      format?.exec(head) ?? (format && !isFormatOptional ? null : this.#known(head)),
    )
    if (timeNs !== 0n) return timeNs
    const [, quoted, bare] = IN_BROKEN_LOGFMT.exec(head) ?? []
    return this.inField(quoted ?? bare)
  }

  /** For a line that begins with `HH:MM:SS`: the last such time before the input was last written. */
  ofClock(line: string): bigint {
    const { nowMs, writtenMs = nowMs } = this.#options
    const lastMs = writtenMs() + CLOCK_AHEAD_MS_MAX
    // The local date differs from that of UTC by at most a day.
    for (let days = 1; days >= -2; days--) {
      const date = new Date(lastMs + days * DAY_MS).toISOString().slice(0, 'YYYY-MM-DD'.length)
      const timeNs = this.#timeOf(this.#dateAt(`${date} ${line.slice(0, 'HH:MM:SS'.length)}`, 0))
      if (timeNs / NS_PER_MS <= lastMs) return timeNs
    }
    return 0n
  }

  /** `value`: a text, or a number of seconds, milliseconds, microseconds or nanoseconds. */
  inField(value: unknown): bigint {
    if (typeof value !== 'string' && typeof value !== 'number') return 0n
    const text = String(value).slice(0, TIME_CHARACTERS_MAX)
    const given = this.#options.format?.exec(text) ?? null
    this.hasGuessedZone = false
    if (given !== null) return this.#timeOf(given)
    if (!IN_UTC.test(text))
      return EPOCH_FIELD.test(text) ? epochNs(text) : this.#timeOf(this.#dateAt(text, 0))
    if (text.indexOf(this.#second.text) !== 0 || this.previousMs !== this.#second.atMs) {
      const timeNs = this.#timeOf(this.#dateAt(text, 0))
      const second = text.slice(0, SECOND_CHARACTERS)
      const isWhole = timeNs !== 0n && timestampOf(timeNs).startsWith(second)
      if (isWhole && !this.#options.forIds)
        this.#second = {
          text: second,
          atMs: this.previousMs,
          atNs: BigInt(this.previousMs) * NS_PER_MS,
        }
      return timeNs
    }
    return this.#second.atNs + fractionNs(text, SECOND_CHARACTERS + 1, text.length - 1)
  }

  /** The first value with the given format, whatever its field is called. */
  byFormatAmong(value: unknown, depth = 0): bigint {
    const { format } = this.#options
    if (format === undefined || depth > FIELD_DEPTH_MAX) return 0n
    if (typeof value !== 'object')
      return this.#timeOf(format.exec(String(value).slice(0, TIME_CHARACTERS_MAX)))
    for (const inner of isObject(value) ? Object.values(value) : []) {
      const timeNs = this.byFormatAmong(inner, depth + 1)
      if (timeNs !== 0n) return timeNs
    }
    return 0n
  }

  /** Levels, hosts, pids and brackets may precede it. After a word, it is part of a message. */
  #known(head: string): RegExpExecArray | null {
    for (let at = 0, tokens = 0; tokens <= TOKENS_BEFORE_MAX; tokens++) {
      const start = endOf(OPENING, head, at)
      const match =
        this.#dateAt(head, start) ??
        (this.previousMs > 0 || start > EPOCH_AT_MAX ? null : matchAt(EPOCH_FORMAT, head, start))
      if (match !== null) return match
      const [token, bare = ''] = matchAt(TOKEN, head, at) ?? []
      const isWord =
        /[a-z]/.test(bare) && !/\d/.test(bare) && !this.#words.levelNamed(bare.replace(/:$/, ''))
      if (token === undefined || isWord) break
      at += token.length
    }
    return ACCESS_LOG_FORMAT.exec(head)
  }

  #dateAt(text: string, at: number): RegExpExecArray | null {
    // Every format begins with a digit or a letter.
    if (text.charAt(at) < '0') return null
    for (const format of KNOWN_FORMATS) {
      const match = matchAt(format, text, at)
      if (match !== null) return match
    }
    this.ambiguous ??= matchAt(AMBIGUOUS_FORMAT, text, at)?.[0]
    return null
  }

  #timeOf(match: RegExpExecArray | null): bigint {
    if (match === null) return 0n
    const parts: Parts = match.groups!
    this.hasGuessedZone = false
    const { s, Y, y, f = '', L = '0' } = parts
    if (s !== undefined) return epochNs(s)
    // As in POSIX, 69 is 1969.
    const year = Number(Y ?? (y === undefined ? 0 : `${y < '69' ? 20 : 19}${y}`))
    const atMs = year === 0 ? this.#latestMs(parts) : this.#instantMs(parts, year, match)
    if (!(atMs > 0)) return 0n
    this.previousMs = atMs
    return BigInt(atMs + Number(L)) * NS_PER_MS + fractionNs(f, 0, f.length)
  }

  /** In the latest year that has this day, and in which it is not in the future. */
  #latestMs(parts: Parts): number {
    const lastMs = this.#options.nowMs() + AHEAD_MS_MAX
    const lastYear = new Date(lastMs).getUTCFullYear()
    for (let year = lastYear; year >= lastYear - 8; year--) {
      const atMs = this.#instantMs(parts, year)
      if (atMs <= lastMs) return atMs
    }
    return Number.NaN
  }

  /** In whole seconds. NaN if the month has no such day. */
  #instantMs(
    { m, b, d, H = '0', M = '0', S = '0', p, z }: Parts,
    year: number,
    match?: RegExpExecArray,
  ): number {
    const month = b === undefined ? Number(m) - 1 : MONTHS.indexOf(b.toLowerCase())
    const dayMs = Date.UTC(year, month, Number(d))
    if (Number(d) > 28 && dayMs >= Date.UTC(year, month + 1)) return Number.NaN
    const hour = p === undefined ? Number(H) : (Number(H) % 12) + (/p/i.test(p) ? 12 : 0)
    const wallMs = dayMs + 1_000 * (60 * (60 * hour + Number(M)) + Number(S))
    if (z !== undefined) return wallMs - offsetMsOf(z)
    const { zone, forIds, isZoneGuessed = false } = this.#options
    const localMs = zone.instantMs(wallMs, this.previousMs)
    // Without a year, this is syslog, and what follows is a host.
    const rest =
      match && !forIds ? (match.groups!.N ?? match.input.slice(match.index + match[0].length)) : ''
    const region = regionBehind(rest)
    if (region !== null) return region.instantMs(wallMs, this.previousMs)
    const named = offsetBehind(rest, wallMs - localMs)
    if (typeof named === 'number') return wallMs - named
    this.ambiguousZone ??= named
    this.hasGuessedZone = isZoneGuessed
    return localMs
  }
}

function matchAt(sticky: RegExp, text: string, at: number): RegExpExecArray | null {
  sticky.lastIndex = at
  return sticky.exec(text)
}

/** For a pattern that matches everywhere. */
function endOf(sticky: RegExp, text: string, at: number): number {
  sticky.lastIndex = at
  sticky.test(text)
  return sticky.lastIndex
}

/** Of the decimals of a second. BigInt() takes several times as long for a text as for a number. */
function fractionNs(text: string, from: number, to: number): bigint {
  let ns = 0
  for (let at = from; at < from + 9; at++) ns = 10 * ns + (at < to ? text.charCodeAt(at) - 0x30 : 0)
  return BigInt(ns)
}

/** The number of its digits tells the unit. */
function epochNs(text: string): bigint {
  if (text.length === NS_DIGITS && !text.includes('.')) return BigInt(text)
  const [whole = '', fraction = ''] = text.split('.')
  const decimals = whole.length <= 11 ? 9 : whole.length <= 14 ? 6 : whole.length <= 17 ? 3 : 0
  return BigInt(whole + fraction.padEnd(decimals, '0').slice(0, decimals))
}

const NS_PER_SECOND = 1_000_000_000n

const MILLISECONDS = Array.from({ length: 1_000 }, (_, ms) => `${String(ms).padStart(3, '0')}Z`)

/** Most lines share their second with the line before, and toISOString() is slow. */
const last = { second: -1n, text: '' }

/** In RFC 3339, with 3, 6 or 9 decimals, as many as the time has. */
export function timestampOf(timeNs: bigint): string {
  const second = timeNs / NS_PER_SECOND
  if (second !== last.second) {
    last.second = second
    last.text = new Date(Number(second) * 1_000).toISOString().slice(0, -'000Z'.length)
  }
  const ns = Number(timeNs % NS_PER_SECOND)
  if (ns % 1_000_000 === 0) return last.text + MILLISECONDS[ns / 1_000_000]
  return `${last.text}${String(ns)
    .padStart(9, '0')
    .slice(0, ns % 1_000 === 0 ? 6 : 9)}Z`
}
