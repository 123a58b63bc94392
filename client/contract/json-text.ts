// Finds where the parts of a JSON text end, without parsing them. JSON.parse tells the source text of
// numbers and strings only, and with the reviver that it needs for that, it takes 20 times as long.

const QUOTE = 0x22
const BACKSLASH = 0x5c
const COMMA = 0x2c

export const isOpening = (code: number): boolean => code === 0x5b || code === 0x7b
const isClosing = (code: number): boolean => code === 0x5d || code === 0x7d

/** The place of the next comma or closing bracket of this level, or else the length of the text. */
export function endOfPart(json: string, from: number): number {
  for (let at = from, depth = 0; at < json.length; at++) {
    const code = json.charCodeAt(at)
    if (code === QUOTE) at = endOfString(json, at)
    else if (isOpening(code)) depth++
    else if (isClosing(code) ? depth-- === 0 : code === COMMA && depth === 0) return at
  }
  return json.length
}

/** The place after the object or array that begins at `start`. */
export function endOfObject(json: string, start: number): number {
  let at = start
  do at = endOfPart(json, at + 1)
  while (json.charCodeAt(at) === COMMA)
  if (at === json.length) throw new SyntaxError('the JSON text ends within an object')
  return at + 1
}

/** The place of the quote that closes the one at `start`, or else the length of the text. */
export function endOfString(json: string, start: number): number {
  for (let at = json.indexOf('"', start + 1); at !== -1; at = json.indexOf('"', at + 1)) {
    let backslashes = 0
    while (json.charCodeAt(at - 1 - backslashes) === BACKSLASH) backslashes += 1
    if (backslashes % 2 === 0) return at
  }
  return json.length
}
