// Adds to a record what the reader of lines finds beyond its identity: a better level and time, and what
// wrappers, base64 or the escapes of JSON in a string would hide from a search.

import type { Level } from '../../../client/contract/logs/log-level.mjs'
import {
  type LogLine,
  layersOf,
  levelKeyBeside,
  levelOfLine,
  readLine,
  timeOfShipped,
} from '../../../client/contract/logs/log-line.ts'
import { statedLevelOf } from '../../../client/contract/logs/log-record.mjs'
import { type Decoding, type LogRecord, type Reading, severityOf } from './decoded.ts'
import { type Context, type Line, levelAmong, lineOf, recordOf } from './identity.ts'
import { NO_ATTRIBUTES, quoted, unquoted, type ValueLimits } from './values.ts'

/** `line`: the same text, if its identity is read already. */
export function readText(text: string, limits: ValueLimits, line?: Line): LogLine {
  const parse = (json: string): LogLine['fields'] => {
    const own = json === line?.text ? line : limits.fits(json) ? lineOf(json, limits) : null
    if (!own?.fields) return null
    return (json.includes('\\') ? null : own.fields.flatObject) ?? JSON.parse(json)
  }
  return readLine(text, { parse })
}

/** For a line of /v1/lines or Loki. `record`: its identity. */
export function readingOfLine(
  record: LogRecord,
  line: Line,
  read: LogLine,
  context: Context,
  limits: ValueLimits,
): Reading {
  const level = levelAmong(context.metadata ?? NO_ATTRIBUTES) ?? levelOfLine(read)
  // Only its colours or its final line feed have hidden its fields.
  const wasHidden = line.fields === null && read.format !== 'text' && read.wrapper === null
  const { body, attributes } = wasHidden ? recordOf(lineOf(read.text, limits), context) : record
  // The attributes have the fields of the outermost layer.
  const within =
    read.format === 'text' || read.wrapper !== null ? read : (read.inner ?? jsonIn(body, limits))
  // A message that the sender has named may have the level.
  const severityNumber = severityOf(level) || (context.messageKey ? record.severityNumber : 0)
  const decoded = within === null ? '' : membersOf(within, body, undefined, limits)
  return { timeNs: record.timeNs, severityNumber, body, attributes, decoded }
}

const jsonIn = (body: string, limits: ValueLimits): LogLine | null =>
  body.startsWith('"{') ? readText(JSON.parse(body), limits) : null

/** For a record of OTLP. Null if its body is no text. */
export function readingOfBody(record: LogRecord, { limits, times }: Decoding): Reading | null {
  const { body, attributes, hasBytes, severityNumber, observedTimeNs } = record
  if (!body.startsWith('"') || !limits.fits(body)) return null
  const text = hasBytes ? Buffer.from(body, 'base64').toString() : unquoted(body)
  // Text has no zero bytes, and an image has many.
  if (text === '' || (hasBytes && text.includes('\0'))) return null
  const line = text.startsWith('{') ? lineOf(text, limits) : undefined
  const read = readText(text, limits, line)
  const isPlain = read.fields === null && read.wrapper === null && !(read.level ?? read.row?.level)
  const level = isPlain || severityNumber !== 0 ? undefined : hiddenLevelOf(read)
  const isAsParsed = read.wrapper === null && read.inner === null && level === undefined
  let decoded =
    isAsParsed && line?.fields
      ? `,"fields":${line.fields.json}`
      : membersOf(read, body, level, limits)
  if (
    hasBytes &&
    read.wrapper?.isReadable !== false &&
    (read.format !== 'json' || decoded === '')
  ) {
    decoded += `,"text":${quoted(text)}`
  }
  const timeNs = record.timeNs || timeOfShipped(read, observedTimeNs, times)
  return { timeNs, severityNumber, body, attributes, decoded }
}

/** The level, unless a field states it. */
function hiddenLevelOf(read: LogLine): Level | undefined {
  const level = levelOfLine(read)
  return read.format !== 'text' && level === statedLevelOf(read.fields) ? undefined : level
}

function membersOf(
  read: LogLine,
  body: string,
  level: Level | undefined,
  limits: ValueLimits,
): string {
  if (read.fields === null && read.wrapper === null && level === undefined) return ''
  const isWrappedText = read.format === 'text' && read.wrapper?.isReadable === false
  const text = isWrappedText ? quoted(read.text) : ''
  const fields = read.format === 'json' ? merged(read, level, limits) : flat(read, level)
  return (
    (fields === '{}' ? '' : `,"fields":${fields}`) +
    (text === '' || body.startsWith(text.slice(0, -1)) ? '' : `,"text":${text}`)
  )
}

function flat({ wrapper, format, fields }: LogLine, level: Level | undefined): string {
  if (wrapper === null && level === undefined) return JSON.stringify(fields)
  // The fields of a known server have no level, and a spread would cost more than the JSON.
  if (wrapper === null && format === 'text' && fields !== null)
    return `{"level":"${level}",${JSON.stringify(fields).slice(1)}`
  return JSON.stringify({ [levelKeyBeside(fields)]: level, ...wrapper?.fields, ...fields })
}

/** Numbers keep their digits, and a layer that is too deep for an event is left out. */
function merged(read: LogLine, level: Level | undefined, limits: ValueLimits): string {
  const all = limits.newAttributes()
  if (level) all.set(quoted(levelKeyBeside(read.fields)), `"${level}"`)
  for (const layer of layersOf(read)) {
    const fields = limits.fits(layer) ? lineOf(layer, limits).fields : null
    for (const [key, value] of fields?.entries() ?? []) all.set(key, value)
  }
  return all.json
}
