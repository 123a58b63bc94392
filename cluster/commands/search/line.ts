// An event as one line of text. Two spaces separate its columns, so that it can be pasted as a query (printed-text.mjs).

import type { StoredEvent } from '../../../client/contract/api/event.ts'
import { jsonWithoutColours } from '../../../client/contract/logs/colours.mjs'
import { hostOf, levelOf, messageOf } from '../../../client/contract/logs/log-record.mjs'
import { parseAsWritten } from '../common/exact-json.ts'
import type { PayloadText } from '../common/payload-text.ts'

/** What `publish --lines` adds to the fields that a line has itself. */
const OF_LINE =
  /^(?:line|line_base64|line_extracted|level|host|file|namespace|pod|container|stream)$/

export function lineOf({ timestamp, topic, source, payload }: StoredEvent): string {
  const columns = columnsOf(jsonWithoutColours((payload as unknown as PayloadText).json), source)
  return [timestamp, topic, ...columns].filter(Boolean).join('  ')
}

/** For a terminal: a stack trace keeps its lines. They are indented, so that none can pass for an event. */
export function unfoldedLinesOf(event: StoredEvent): string[] {
  return lineOf(event)
    .replaceAll(QUOTED, unfolded)
    .split(/\r?\n/)
    .filter((line) => line.trim() !== '')
    .map((line, place) => (place === 0 ? line : `    ${line}`))
}

/** The closing quote is optional, so that no attempt fails after a long way. */
const QUOTED = /"[^"\\]*(?:\\.[^"\\]*)*"?/gs

/** A string of JSON or logfmt is a trace if it has an indented line. */
function unfolded(quoted: string): string {
  if (!/\\n(?: |\\t)/.test(quoted)) return quoted
  try {
    const text: string = JSON.parse(quoted)
    return text.includes('\n') ? `"\n${text}\n"` : quoted
  } catch {
    return quoted
  }
}

/** A line of a log file reads as it did there, and a log record by its parts. Any other payload stays JSON. */
function columnsOf(json: string, source: string | undefined): (string | undefined)[] {
  if (!/^\{"(?:line|line_base64|body)":"/.test(json)) return [source, json]
  const payload = parseAsWritten(json) as Record<string, unknown>
  const { line, line_base64: base64, body, attributes, resource } = payload
  if (typeof body === 'string' && attributes !== undefined && resource !== undefined) {
    const fields = fieldsText(payload.fields ?? attributes)
    const level = levelOf(payload)?.toUpperCase()
    return [hostOf(payload, source), level, messageOf(payload), fields === '{}' ? '' : fields]
  }
  const text = String(line ?? Buffer.from(String(base64 ?? ''), 'base64'))
  const saysAll = Object.entries(payload).every(
    ([key, value]) =>
      OF_LINE.test(key) ||
      text.includes(key) ||
      text.includes(typeof value === 'string' ? value : JSON.stringify(value)),
  )
  if (!saysAll) return [source, json]
  const { host } = payload
  const isNews = typeof host === 'string' && host !== source && !text.includes(host)
  return [source, isNews ? host : undefined, text]
}

/** JavaScript moves keys that are integers to the front. Each member is then a column, so that their order does not count. */
function fieldsText(fields: unknown): string {
  const json = JSON.stringify(fields)
  return /[{,]"\d+":/.test(json) ? JSON.stringify(fields, null, 1).replaceAll(/\n */g, '  ') : json
}
