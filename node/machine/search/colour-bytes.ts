// withoutColours() of client/contract/logs/colours.mjs on UTF-8, without allocating.

import { BACKSLASH, copyUnescaped, OPEN_BRACKET } from './json-bytes.ts'

const ESCAPE = 0x1b
const SPELLED = Buffer.from('\\u001')
const LOWER_B = 0x62
const LOWER_M = 0x6d
const UPPER_K = 0x4b
/** The digits, the colon and the semicolon. */
const PARAMETER = { first: 0x30, last: 0x3b }

/** Like copyUnescaped(), but it leaves out colour codes. */
export const copyUncoloured: typeof copyUnescaped = (bytes, from, to, out, outAt) => {
  const end = copyUnescaped(bytes, from, to, out, outAt)
  // JSON has no code without an escape.
  if (end - outAt === to - from) return end
  let at = outAt
  while (at < end && out[at] !== ESCAPE && out[at] !== BACKSLASH) at++
  let written = at
  while (at < end) {
    const next = endOfCode(out, at, end)
    if (next === at) out[written++] = out[at++]!
    else at = next
  }
  return written
}

/** Returns `from` if no code begins there. */
function endOfCode(bytes: Uint8Array, from: number, to: number): number {
  let at = from
  if (bytes[at] !== ESCAPE) {
    for (let i = 0; i < SPELLED.length; i++) if (bytes[at++] !== SPELLED[i]) return from
    if ((bytes[at]! | 0x20) !== LOWER_B) return from
  }
  if (bytes[++at] !== OPEN_BRACKET) return from
  do at++
  while (at < to && bytes[at]! >= PARAMETER.first && bytes[at]! <= PARAMETER.last)
  return at < to && (bytes[at] === LOWER_M || bytes[at] === UPPER_K) ? at + 1 : from
}
