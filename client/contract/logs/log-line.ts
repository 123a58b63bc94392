// The reader of a single log line, for `publish --parse`, /v1/lines, Loki and OTLP: its wrapper, its
// fields, its level and its time.
//
// No id and no fingerprint depends on what it finds (node/capabilities/logs/identity.ts), so it may always get better.

import { isObject } from '../is-object.ts'
import { uncoloured } from './colours.mjs'
import { ACCESS_FORMATS, type TextFormat } from './log-formats.ts'
import { GO_SERVER_PANIC, isAtLeast, LEVEL_MARKS, type Level, levelInText } from './log-level.mjs'
import { messageOf, statedLevelOf } from './log-record.mjs'
import { knownLine, logfmtFields } from './log-text.ts'
import { TIME_FIELDS, type TimeReader } from './log-time.ts'
import {
  dockerWrapperOf,
  journalWrapperOf,
  prefixOf,
  type Wrapper,
  withoutNewline,
} from './log-wrappers.ts'

type Fields = Readonly<Record<string, unknown>>

export interface LogLine {
  /** What the program has written, without colours. */
  readonly text: string
  readonly wrapper: Wrapper | null
  readonly format: 'json' | 'logfmt' | 'text'
  /** Plain text has fields if it is of a known server. Long numbers are exact only in `text`. */
  readonly fields: Fields | null
  /** The line of a file that a shipper has put into this record. */
  readonly inner: LogLine | null
  /** For plain text of a known program. */
  readonly row?: TextFormat | undefined
  /** That which its row has found. */
  readonly level?: Level | undefined
}

interface Reading {
  /** Instead of JSON.parse, whose exceptions cost ten times as much as a line. Null for what is no JSON. */
  readonly parse?: (text: string) => Fields | null
  readonly isInner?: boolean
}

export function readLine(written: string, reading: Reading = {}): LogLine {
  const line = withoutNewline(written)
  const prefix = line.startsWith('{') ? null : prefixOf(line)
  const read = readContent(prefix?.content ?? line, prefix, reading)
  const docker = read.format === 'json' ? dockerWrapperOf(line, read.fields!) : null
  return docker === null ? read : readContent(docker.content, docker, reading)
}

/** Of a line that is unwrapped already. */
export function readContent(
  content: string,
  wrapper: Wrapper | null,
  reading: Reading = {},
): LogLine {
  const text = uncoloured(content)
  const object = objectIn(text, reading)
  if (object !== null) {
    const inner = reading.isInner ? null : innerOf(object, reading)
    return { text, wrapper, format: 'json', fields: object, inner }
  }
  const pairs = logfmtFields(text)
  if (pairs !== null)
    return { text, wrapper, format: 'logfmt', fields: objectOf(pairs), inner: null }
  const known = knownLine(text)
  return {
    text,
    wrapper,
    format: 'text',
    fields: known?.fields ?? null,
    inner: null,
    row: known?.row,
    level: known?.level,
  }
}

function innerOf(object: Fields, reading: Reading): LogLine | null {
  const shipped = shippedLineIn(object)
  if (typeof shipped === 'string')
    return readLine(shipped.toWellFormed(), { ...reading, isInner: true })
  const wrapper = journalWrapperOf(object.MESSAGE)
  return wrapper && readContent(wrapper.content, wrapper, { ...reading, isInner: true })
}

/** Several times faster than Object.fromEntries(), which only `__proto__` needs. */
function objectOf(pairs: readonly (readonly [string, string])[]): Fields {
  const object: Record<string, string> = {}
  for (const pair of pairs) {
    if (pair[0] === '__proto__') return Object.fromEntries(pairs)
    object[pair[0]] = pair[1]
  }
  return object
}

function objectIn(text: string, { parse = JSON.parse }: Reading): Fields | null {
  if (!/^[ \t]*\{\s*["}]/.test(text) || !text.trimEnd().endsWith('}')) return null
  try {
    return parse(text)
  } catch {
    return null
  }
}

/** Of Vector, journald and Fluent Bit. */
function shippedLineIn({ source_type, message, MESSAGE, log, date }: Fields): unknown {
  if (source_type !== undefined) return message
  return MESSAGE ?? (date === undefined ? undefined : log)
}

/** The fields of the line and of all that is around or in it, as JSON objects. Of equal keys, the last counts. */
export function layersOf({ text, wrapper, format, fields, inner }: LogLine): string[] {
  const layers = wrapper === null ? [] : [JSON.stringify(wrapper.fields)]
  if (fields !== null) layers.push(format === 'json' ? text.trim() : JSON.stringify(fields))
  return inner === null ? layers : [...layers, ...layersOf(inner)]
}

export function levelOfLine(line: LogLine): Level | undefined {
  const { text, format, fields, inner } = line
  if (format === 'text' || fields === null) return levelOfText(line)
  const stated = statedLevelOf(fields)
  if ((stated ?? 'info') === 'info' && hasServerError(fields)) return 'error'
  if (stated === 'info' && typeof fields.msg === 'string' && fields.msg.includes(GO_SERVER_PANIC))
    return 'error'
  // To journald, all that a service prints is info, and all that a container prints to stderr an error.
  const isOfStream = (stated ?? 'info') === 'info' || 'CONTAINER_ID' in fields
  if (inner !== null && isOfStream) return levelOfLine(inner) ?? stated
  return (
    stated ??
    levelOfMongo(fields) ??
    levelInText(messageOf(fields) ?? (format === 'json' ? '' : text))
  )
}

function levelOfText({ text, fields, row, level }: LogLine): Level | undefined {
  const status = fields?.status
  // Behind its quote, a request has the words of a stranger.
  if (typeof status === 'number')
    return status >= 500 ? 'error' : (levelInText(text.slice(0, text.indexOf('"'))) ?? 'info')
  const named = level ?? levelInText(text)
  return row?.level === undefined || isAtLeast(named, row.level) ? named : row.level
}

function hasServerError(fields: Fields): boolean {
  return ACCESS_FORMATS.some(({ status: [key, inner], beside }) => {
    const outer = fields[key]
    const value = inner === undefined ? outer : isObject(outer) && outer[inner]
    const status = typeof value === 'object' ? 0 : Number(value)
    return status >= 500 && status < 600 && beside.some((name) => name in fields)
  })
}

/** For a level that the reader has found. `severity` outranks the line's own `level`. */
export const levelKeyBeside = (fields: Fields | null): string =>
  fields !== null && 'level' in fields ? 'severity' : 'level'

const levelOfMongo = ({ t, s }: Fields): Level | undefined =>
  isObject(t) && typeof s === 'string' ? LEVEL_MARKS[s.charAt(0)] : undefined

/** In nanoseconds, or 0n. A wrapper has seen the line when it was written, and knows its zone. */
export function timeOfLine(line: LogLine, times: TimeReader): bigint {
  return stampOf(line, times) || ownTimeOf(line, times)
}

export const stampOf = ({ wrapper }: LogLine, times: TimeReader): bigint =>
  wrapper?.stamp ? times.inField(wrapper.stamp) : 0n

/** The time that the program has written. */
export function ownTimeOf(
  { text, format, fields, inner, row }: LogLine,
  times: TimeReader,
): bigint {
  if (row?.hasClock) return times.ofClock(text)
  if (format === 'text' || fields === null) return times.inText(text)
  const timeNs = timeAmong(fields, times)
  return inner === null || 'MESSAGE' in fields ? timeNs : timeOfShipped(inner, timeNs, times)
}

/** No zone is further from UTC. */
const OFFSET_NS_MAX = 15n * 3_600n * 1_000_000_000n

/** A shipper may read a line months late. But if a zone could explain the difference, its time is the safer one. */
export function timeOfShipped(line: LogLine, observedNs: bigint, times: TimeReader): bigint {
  const ownNs = timeOfLine(line, times)
  const isNear = ownNs - observedNs < OFFSET_NS_MAX && observedNs - ownNs < OFFSET_NS_MAX
  return ownNs === 0n || (isNear && times.hasGuessedZone) ? observedNs : ownNs
}

const ALL_TIME_FIELDS = [
  ...TIME_FIELDS,
  ...['Timestamp', 'Time', 'instant', 'time_iso8601', 'time_local', 't', 'T'],
]

function timeAmong(fields: Fields, times: TimeReader): bigint {
  for (const name of ALL_TIME_FIELDS) {
    const value = fields[name]
    const timeNs = value === undefined ? 0n : timeIn(value, times)
    if (timeNs !== 0n) return timeNs
  }
  return (
    timeIn({ seconds: fields.timestampSeconds, nanos: fields.timestampNanos }, times) ||
    times.byFormatAmong(fields)
  )
}

/** MongoDB, Google Cloud Logging and log4j2 write a time as an object. */
function timeIn(value: unknown, times: TimeReader): bigint {
  if (!isObject(value)) return times.inField(value)
  const wholeNs = times.inField(value.$date ?? value.seconds ?? value.epochSecond)
  const nanos = value.nanos ?? value.nanoOfSecond
  const isFraction = typeof nanos !== 'object' && /^\d{1,9}$/.test(String(nanos))
  return wholeNs !== 0n && isFraction ? wholeNs + BigInt(String(nanos)) : wholeNs
}
