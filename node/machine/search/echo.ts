// An echo is the copy of a line of JSON (line-copy.ts) whose members stand, byte for byte, at the end of its
// payload. Its column has no values, because the fields have each of its keys and values. Only a text that
// reaches from one of these to the next needs the event.

import type { EventCursor } from '../formats/command.ts'
import type { Column } from './column.ts'
import { BACKSLASH, COMMA, OPEN_BRACE, QUOTE } from './json-bytes.ts'

export const ECHO_SHAPE = '{"line":""}'
/** Docker's wrapper is read as the line within it. */
const DOCKER = Buffer.from(String.raw`"{\"log\":`)
/** What JSON can have between two strings. */
const BETWEEN_STRINGS = /^(?:\s*:)?[\s\d{}[\],.+a-z-]*$/i

export const isEcho = ({ kind }: Column): boolean => kind === 'echo' || kind === 'echoed-message'

/** For the JSON string from `from` up to `to`. A line with an escape spells its texts otherwise, and is no echo. */
export function echoesFields({ bytes, end }: EventCursor, from: number, to: number): boolean {
  if (bytes[from + 1] !== OPEN_BRACE || bytes[from + 2] !== BACKSLASH) return false
  if (DOCKER.every((byte, at) => bytes[from + at] === byte)) return false
  let field = end - 1
  let depth = 0
  let isInString = false
  for (let at = to - 2; at > from + 1; at--, field--) {
    const byte = bytes[at]!
    if (field <= to || byte !== bytes[field] || byte === BACKSLASH) return false
    if (byte === QUOTE) {
      isInString = !isInString
      at--
    } else if (!isInString) depth += DEPTHS[byte]!
  }
  // Otherwise the members are those of an inner object, and the line is no JSON.
  return depth === 1 && !isInString && bytes[field] === COMMA
}

/** When JSON is read backwards. */
const DEPTHS = Int8Array.from({ length: 256 }, (_, byte) => {
  const character = String.fromCharCode(byte)
  return Number('}]'.includes(character)) - Number('{['.includes(character))
})

export function maySpanMembers(text: string): boolean {
  if (text.includes('"')) return true
  if (!BETWEEN_STRINGS.test(text) || !/[\s{}[\],:]/.test(text)) return false
  return text
    .toLowerCase()
    .split(/[^a-z]+/)
    .every((word) => 'true false null'.includes(word))
}
