// The payload of a record. `line` has its lines as they stand in the file, without the newline of Linux or
// Windows. If they are not valid UTF-8, `line_base64` comes before that, so that no byte is lost.

import {
  type LogLine,
  layersOf,
  levelKeyBeside,
  levelOfLine,
  readContent,
} from '../../../client/contract/logs/log-line.ts'
import { hostOf, statedLevelOf } from '../../../client/contract/logs/log-record.mjs'
import { parseAsWritten } from '../../commands/common/exact-json.ts'
import { PayloadText } from '../../commands/common/payload-text.ts'
import type { Line } from './line.ts'

type Payload = Record<string, unknown>

/** Where the lines come from: their machine, their file, their pod. */
export type Origin = Readonly<Record<string, string>>

export const barePayload = ({ text, bytes, isUtf8 }: Line): Payload =>
  isUtf8 ? { line: text } : { line_base64: bytes.toString('base64') }

export function payloadOf(lines: readonly Line[], origin: Origin): Payload {
  const line = lines.length === 1 ? lines[0]!.text : lines.map(({ text }) => text).join('\n')
  const payload: Payload = lines.every(({ isUtf8 }) => isUtf8)
    ? { line }
    : { line_base64: bytesOf(lines).toString('base64'), line }
  const first = lines[0]!.parsed
  if (first === undefined) return Object.assign(payload, origin)

  const { wrapper } = first.read
  const contents = wrapper?.isReadable === false ? contentsOf(lines) : null
  const read = lines[1]?.parsed?.isFragment ? readContent(contents![0]!, wrapper) : first.read
  if (contents !== null && read.format === 'text') payload.log = contents.join('\n')
  const { fields, json } = fieldsOf(read)
  const level = (read === first.read ? undefined : levelOfLine(read)) ?? lines.at(-1)!.parsed!.level
  if (level !== undefined && statedLevelOf(fields) !== level)
    add(payload, fields, levelKeyBeside(fields), level)
  for (const name in wrapper?.fields) add(payload, fields, name, wrapper.fields[name]!)
  for (const name in origin) add(payload, fields, name, origin[name]!)
  const members = wellFormed(json).slice(1, -1).trim()
  return members === ''
    ? payload
    : (new PayloadText(`${JSON.stringify(payload).slice(0, -1)},${members}}`) as never)
}

/** It also matches what must stay: an escaped backslash, and a whole pair. */
const HALF_PAIR = /\\(?:\\|ud[89ab]..\\ud[c-f]..|(ud[89a-f]..))/gi

/** A logger that cuts a text may leave half a surrogate pair, which no event can have. */
const wellFormed = (json: string): string =>
  json.includes('\\u') ? json.replace(HALF_PAIR, (all, half) => (half ? '\ufffd' : all)) : json

/** The line's own field keeps its name. A query also looks for ours in `resource`. */
function add(payload: Payload, fields: Payload, name: string, value: string): void {
  if (name === 'host' && (payload.host ?? hostOf(fields)) !== undefined) return
  if (name in fields || name in payload) {
    const place = name === 'severity' || 'resource' in fields ? 'fields' : 'resource'
    if (!(place in fields)) payload[place] = { ...(payload[place] as object), [name]: value }
  } else payload[name] = value
}

/** As text, the fields keep all their digits. */
function fieldsOf(read: LogLine): { readonly fields: Payload; readonly json: string } {
  const { fields, format, text, inner } = read
  if (fields === null) return { fields: {}, json: '{}' }
  if (inner === null && !('line' in fields || 'line_base64' in fields)) {
    return { fields, json: format === 'json' ? text.trim() : JSON.stringify(fields) }
  }
  try {
    const layers = layersOf({ ...read, wrapper: null }).reverse()
    const all = Object.fromEntries(
      layers.flatMap((layer) => Object.entries(parseAsWritten(layer) as Payload)),
    )
    // Many loggers have a field `line`, for the place in their source. It gets the suffix that Loki gives.
    const { line: line_extracted, line_base64: _, ...others } = all
    return { fields: others, json: JSON.stringify({ ...others, line_extracted }) }
  } catch (error) {
    if (!(error instanceof RangeError)) throw error
    return { fields: {}, json: '{}' } // It is nested too deeply for the stack, and for an event.
  }
}

/** The lines that the program has written. CRI may cut one within a character, so fragments join as bytes. */
function contentsOf(lines: readonly Line[]): string[] {
  if (lines.length === 1) return [lines[0]!.parsed!.read.wrapper!.content]
  const contents: Buffer[][] = []
  for (const { parsed, text, bytes, isUtf8 } of lines) {
    const content = parsed!.read.wrapper?.content ?? text
    const isCut = !isUtf8 && text.endsWith(content)
    if (!parsed!.isFragment || contents.length === 0) contents.push([])
    contents
      .at(-1)!
      .push(isCut ? bytes.subarray(text.length - content.length) : Buffer.from(content))
  }
  return contents.map((parts) => Buffer.concat(parts).toString())
}

const NEWLINE = Buffer.from('\n')

const bytesOf = (lines: readonly Line[]): Buffer =>
  Buffer.concat(lines.flatMap(({ bytes }) => [NEWLINE, bytes]).slice(1))
