// Walks stored JSON in its UTF-8 bytes, without allocating: a scan looks at millions of payloads, and
// JSON.parse would also round long numbers. The text is valid, since it was checked when it was published.

export const QUOTE = 0x22
export const BACKSLASH = 0x5c
export const DOT = 0x2e
export const COLON = 0x3a
export const OPEN_BRACE = 0x7b
export const OPEN_BRACKET = 0x5b
export const CLOSE_BRACE = 0x7d
export const CLOSE_BRACKET = 0x5d
export const COMMA = 0x2c
const SPACE = 0x20
const LOWER_U = 0x75
/** UTF-8 has it in place of half a surrogate pair. */
const REPLACEMENT = 0xfffd

/** By the letter behind the backslash. */
const UNESCAPED = new Uint8Array(128)
for (const letter of '"\\/bfnrt') {
  UNESCAPED[letter.charCodeAt(0)] = JSON.parse(`"\\${letter}"`).charCodeAt(0)
}

const IS_PUNCTUATION = new Uint8Array(256).fill(1, 0, SPACE + 1)
for (const byte of Buffer.from('{}[]:,"')) IS_PUNCTUATION[byte] = 1

export const isPunctuation = (byte: number): boolean => IS_PUNCTUATION[byte] === 1

/** Passes white space, and the comma or colon between two tokens. */
export function nextToken(bytes: Uint8Array, from: number): number {
  let at = from
  while (bytes[at]! <= SPACE || bytes[at] === COMMA || bytes[at] === COLON) at++
  return at
}

/** `from` is behind the opening quote. Returns the place of the closing one. */
export function endOfString(bytes: Uint8Array, from: number, end: number): number {
  let at = from
  while (at < end && bytes[at] !== QUOTE) at += bytes[at] === BACKSLASH ? 2 : 1
  return at
}

/** Of a number, true, false or null. */
export function endOfLiteral(bytes: Uint8Array, from: number, end: number): number {
  let at = from + 1
  while (at < end && !isPunctuation(bytes[at]!)) at++
  return at
}

export function endOfValue(bytes: Uint8Array, from: number, end: number): number {
  if (!isPunctuation(bytes[from]!)) return endOfLiteral(bytes, from, end)
  let depth = 0
  let at = from
  do {
    const byte = bytes[at++]
    if (byte === QUOTE) at = endOfString(bytes, at, end) + 1
    else if (byte === OPEN_BRACE || byte === OPEN_BRACKET) depth++
    else if (byte === CLOSE_BRACE || byte === CLOSE_BRACKET) depth--
  } while (depth > 0 && at < end)
  return at
}

/** Copies the content of a string to `out`, without escapes: that is never longer. Returns its end. */
export function copyUnescaped(
  bytes: Uint8Array,
  from: number,
  to: number,
  out: Buffer,
  outAt: number,
): number {
  let written = outAt
  for (let at = from; at < to;) {
    if (bytes[at] !== BACKSLASH) out[written++] = bytes[at++]!
    else if (bytes[at + 1] !== LOWER_U) {
      out[written++] = UNESCAPED[bytes[at + 1]!]!
      at += 2
    } else {
      let point = hexAt(bytes, at + 2)
      at += 6
      if (point >= 0xd800 && point < 0xe000) {
        const goesOn = at < to && bytes[at] === BACKSLASH && bytes[at + 1] === LOWER_U
        const low = goesOn && point < 0xdc00 ? hexAt(bytes, at + 2) - 0xdc00 : -1
        const isPair = low >= 0 && low < 0x400
        point = isPair ? 0x10000 + ((point - 0xd800) << 10) + low : REPLACEMENT
        if (isPair) at += 6
      }
      written = writeCodePoint(point, out, written)
    }
  }
  return written
}

/** The content of a string, or the spelling of any other scalar. */
export function scalarText(bytes: Uint8Array, from: number, to: number): string {
  const buffer = Buffer.isBuffer(bytes)
    ? bytes
    : Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length)
  if (bytes[from] !== QUOTE) return buffer.toString('latin1', from, to)
  const content = buffer.toString('utf8', from + 1, to - 1)
  return content.includes('\\') ? JSON.parse(`"${content}"`) : content
}

/** As UTF-8. Returns its end. */
export function writeCodePoint(point: number, out: Uint8Array, outAt: number): number {
  let at = outAt
  let more = point < 0x80 ? 0 : point < 0x800 ? 1 : point < 0x10000 ? 2 : 3
  out[at++] = more === 0 ? point : (0xff80 >> more) | (point >> (6 * more))
  while (more-- > 0) out[at++] = 0x80 | ((point >> (6 * more)) & 0x3f)
  return at
}

function hexAt(bytes: Uint8Array, from: number): number {
  let unit = 0
  for (let at = from; at < from + 4; at++) {
    unit = unit * 16 + (bytes[at]! & 0xf) + (bytes[at]! > 0x39 ? 9 : 0)
  }
  return unit
}

/** A buffer for work that does not await. A larger one than this is not kept. */
export function scratchOf(keptBytes: number): (bytes: number) => Buffer {
  let kept: Buffer | undefined
  return (bytes) => {
    if (bytes > keptBytes) return Buffer.allocUnsafeSlow(bytes)
    kept ??= Buffer.allocUnsafeSlow(keptBytes)
    return kept
  }
}
