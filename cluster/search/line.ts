// An event as one line of text. Two spaces separate its columns, so that it can be pasted as a query (printed-text.mjs).

import type { StoredEvent } from '../../client/contract/event.ts'
import { hostOf, levelOf, messageOf } from '../../client/contract/log-record.mjs'
import { parseExactly } from '../cli/exact-json.ts'
import type { PayloadText } from '../cli/payload-text.ts'

/** What `publish --lines` adds to the fields that a line has itself. */
const OF_LINE = /^(?:line|line_base64|line_extracted|level)$/

export function lineOf({ timestamp, topic, source, payload }: StoredEvent): string {
  const columns = columnsOf((payload as unknown as PayloadText).json, source)
  return [timestamp, topic, ...columns].filter(Boolean).join('  ')
}

/** A line of a log file reads as it did there, and a log record by its parts. Any other payload stays JSON. */
function columnsOf(json: string, source: string | undefined): (string | undefined)[] {
  if (!/^\{"(?:line|line_base64|body)":"/.test(json)) return [source, json]
  const payload = parseExactly(json) as Record<string, unknown>
  const { line, line_base64: base64, body, attributes, resource } = payload
  if (typeof body === 'string' && attributes !== undefined && resource !== undefined) {
    const fields = JSON.stringify(payload.fields ?? attributes)
    const level = levelOf(payload)?.toUpperCase()
    return [hostOf(payload, source), level, messageOf(payload), fields === '{}' ? '' : fields]
  }
  const text = String(line ?? Buffer.from(String(base64 ?? ''), 'base64'))
  const saysAll = Object.keys(payload).every((key) => OF_LINE.test(key) || text.includes(key))
  return [source, saysAll ? text : json]
}
