// Recognises a file of events or a table among the files that are published as logs.

import { JsonValues } from './json-values.ts'
import { isJson, jsonOf } from './records.ts'

export const OPTIONS_FOR = {
  events: '--ndjson FILE',
  table: '--csv --topic NAME --id-column NAME',
}

/** So many lines may stand before the first event or the header, such as a title or the output of npm. */
const LEADING_LINES = 5
const SAMPLED_LINES = 200
const EVENT_FIELDS = new Set([
  ...['topic', 'event_id', 'timestamp', 'source', 'payload', 'run_at', 'delay_sec'],
  ...['position', 'received_at', 'key_from', 'cloudevent', 'place'],
])
/** The body of a publish, or a page of events. */
const ENVELOPE = /^\s*\{\s*"events"\s*:\s*\[\s*\{/
const COLUMN_NAME = /^[\p{L}_#][\p{L}\p{N}_ .()/%#$€-]{0,63}$/u

/** `lines`: the first ones of a file. Null if they may well be a log. */
export function otherFormatOf(lines: readonly string[]): 'events' | 'table' | null {
  const texts = lines.slice(0, SAMPLED_LINES)
  if (hasEvents(texts)) return 'events'
  return isTable(texts.join('\n')) ? 'table' : null
}

/** One is enough, because the others may be invalid. */
function hasEvents(texts: readonly string[]): boolean {
  const start = texts.slice(0, LEADING_LINES).findIndex((text) => /^[{[]/.test(text.trimStart()))
  if (start === -1) return false
  const json = `${texts.slice(start).join('\n')}\n`
  if (ENVELOPE.test(json)) return true
  const bytes = Buffer.from(json)
  return new JsonValues(bytes.length).push(bytes).map(jsonOf).some(isEvent)
}

/** A JSON log may have a topic and an event_id, too, but it has other fields beside them, and no payload. */
function isEvent(json: string): boolean {
  const fields = isJson(json) ? Object.keys(JSON.parse(json) ?? {}) : []
  const hasId = fields.includes('topic') && fields.includes('event_id')
  return hasId && (fields.includes('payload') || fields.every((field) => EVENT_FIELDS.has(field)))
}

/** A row of names, and below it rows that nearly all have as many values. */
export function isTable(text: string): boolean {
  const unquoted = text.replaceAll(/"[^"]*"/g, 'q')
  const rows = unquoted.split(/[\r\n]/, SAMPLED_LINES).filter((row) => row.trim() !== '')
  return [',', ';', '\t', '|'].some((separator) =>
    rows.slice(0, LEADING_LINES).some((row, at) => {
      const cells = row.split(separator)
      const names = cells.map((cell) => cell.trim()).filter(Boolean)
      if (names.length < 2 || !names.every((name) => COLUMN_NAME.test(name))) return false
      const below = rows.slice(at + 1)
      const alike = below.filter((other) => other.split(separator).length === cells.length)
      return alike.length > 0 && alike.length >= 0.75 * below.length
    }),
  )
}
