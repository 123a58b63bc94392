// A record of JSON or logfmt is stored with a copy of its line: in `line` before its fields, or in `body`
// before `fields`. This reads such a copy without its keys, which a word must not match.

import { isObject } from '../../../client/contract/is-object.ts'
import { withoutColours } from '../../../client/contract/logs/colours.mjs'
import { logfmtFields } from '../../../client/contract/logs/log-text.ts'
import { prefixOf } from '../../../client/contract/logs/log-wrappers.ts'
import type { EventCursor } from '../formats/command.ts'
import { BACKSLASH, CLOSE_BRACE, endOfString, OPEN_BRACE } from './json-bytes.ts'

const LINE = Buffer.from('{"line":"')
const BODY = Buffer.from('{"body":"')
const BASE64 = Buffer.from('{"line_base64":"')
const EQUALS = 0x3d
const LOWER_U = 0x75
const SPACE = 0x20

const DOCKER_LOG = /^\{"log":"[^"\\]*(?:\\.[^"\\]*)*"/
/** The longest prefix, and the first key. */
const FIRST_WORDS = 6
/** The last byte of each prefix, and of a colour code behind it. */
const PREFIX_ENDS = new Set(Buffer.from('FP|Z:m'))
/** Parsing cannot pause, and takes several times as long as the walk of any other term. */
const PAYLOAD_BYTES_MAX = 256 * 1024

/** How many values the payload has up to the end of a possible copy. Most plain lines get 0, without being parsed. */
export function valuesUpToCopy({ bytes, payloadAt, end }: EventCursor): number {
  if (end - payloadAt > PAYLOAD_BYTES_MAX) return 0
  if (begins(bytes, payloadAt, BASE64)) return 2
  if (!begins(bytes, payloadAt, LINE) && !begins(bytes, payloadAt, BODY)) return 0
  const from = payloadAt + LINE.length
  for (let at = from, words = 0, wordEnd = 0; at < end && words < FIRST_WORDS; at++) {
    const byte = bytes[at]
    if (byte === SPACE && bytes[at - 1] !== SPACE) {
      words++
      wordEnd = at
    }
    if (byte !== EQUALS && byte !== OPEN_BRACE) continue
    if (wordEnd > from && !PREFIX_ENDS.has(bytes[wordEnd - 1]!)) return 0
    return bytes[endOfString(bytes, from, end) + 1] === CLOSE_BRACE ? 0 : 1
  }
  return 0
}

/** False only if this JSON string is no line of JSON or logfmt. */
export function mayHaveKeys(bytes: Uint8Array, from: number, to: number): boolean {
  for (let at = from; at < to; at++) {
    if (bytes[at] === EQUALS || bytes[at] === OPEN_BRACE) return true
    if (bytes[at] === BACKSLASH && bytes[at + 1] === LOWER_U) return true
  }
  return false
}

function begins(bytes: Uint8Array, from: number, start: Uint8Array): boolean {
  for (let at = 0; at < start.length; at++) if (bytes[from + at] !== start[at]) return false
  return true
}

/**
 * JSON whose values are all that the copy says, with its wrappers and the lines behind its first one.
 * Null if the fields were not extracted, so that the line is plain text.
 */
export function copyAsJson(event: EventCursor): Uint8Array | null {
  const payload = JSON.parse(event.text(event.payloadAt, event.end))
  const isBody = begins(event.bytes, event.payloadAt, BODY)
  const [copy, fields] = isBody ? [payload.body, payload.fields] : [payload.line, payload]
  if (typeof copy !== 'string' || !isObject(fields)) return null
  const { text, wrappers } = unwrapped(copy)
  const [first = ''] = text.split('\n', 1)
  for (const head of first === text ? [text] : [first, text]) {
    const json = extracted(head, fields)
    if (json !== null) return listOf(text.slice(head.length), [json, ...wrappers])
  }
  const isUnwrapped = wrappers.length > 0 && typeof fields.log === 'string'
  return isUnwrapped && copy.startsWith('{') ? listOf(text, wrappers) : null
}

const listOf = (text: string, jsons: readonly string[]): Uint8Array =>
  Buffer.from(`[${JSON.stringify(text)},${jsons.join()}]`)

/** What the program has written, and as JSON what syslog or the runtime of its container has added. */
function unwrapped(copy: string): { text: string; wrappers: string[] } {
  const wrappers: string[] = []
  let isDocker = true
  const contents = copy.split('\n').map((line) => {
    // A failed parse is slow, so there is at most one.
    const docker = isDocker && line.startsWith('{"log":') ? objectOf(line) : null
    if (typeof docker?.log === 'string' && 'stream' in docker) {
      wrappers.push(line.replace(DOCKER_LOG, '{"log":""'))
      return withoutColours(docker.log).replace(/\r\n$/, '\n')
    }
    isDocker = false
    const plain = withoutColours(line)
    const wrapper = prefixOf(plain)
    if (wrapper === null) return `${plain}\n`
    wrappers.push(JSON.stringify(plain.slice(0, plain.length - wrapper.content.length)))
    return wrapper.content + (wrapper.isPartial ? '' : '\n')
  })
  return { text: contents.join('').replace(/\n$/, ''), wrappers }
}

/** The line as JSON, if the fields have all its keys. Of a repeated key, it keeps every value. */
function extracted(line: string, fields: object): string | null {
  const isField = (key: string): boolean => Object.hasOwn(fields, key)
  const object = /^\s*\{/.test(line) ? objectOf(line) : null
  if (object !== null) return Object.keys(object).every(isField) ? line : null
  const pairs = logfmtFields(line)
  if (!pairs?.every(([key]) => isField(key))) return null
  return JSON.stringify(pairs.map(([, value]) => value))
}

function objectOf(json: string): Record<string, unknown> | null {
  try {
    return JSON.parse(json)
  } catch {
    return null
  }
}
