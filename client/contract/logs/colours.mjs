// Text without the colour codes of a terminal (SGR), as it is searched and shown.
//
// This is JavaScript, because the explorer loads it as it is. node/machine/search/colour-bytes.ts does
// the same to stored bytes.

/** What follows the escape character. grep and GCC add `[K`, which erases the rest of the line, to each colour. */
export const CODE_REST = String.raw`\[[\d;:]*[mK]`

/** A line of JSON, such as Docker's, spells the character out. */
const ESCAPE = new RegExp(`(?:${'\x1b'}|\\\\u001[bB])`)
const CODE = new RegExp(ESCAPE.source + CODE_REST, 'g')
const RAW_CODE = new RegExp(`\x1b${CODE_REST}`, 'g')
const JSON_STRING = /"[^"\\]*(?:\\.[^"\\]*)*"?/g

export const hasEscape = (/** @type {string} */ text) => ESCAPE.test(text)

export const withoutColours = (/** @type {string} */ text) => text.replaceAll(CODE, '')

/** For a line that is yet to be parsed: codes that are spelled out belong to its values. */
export const uncoloured = (/** @type {string} */ text) =>
  text.includes('\x1b') ? text.replaceAll(RAW_CODE, '') : text

/** @param {string} json Its strings without codes keep their spelling. */
export function jsonWithoutColours(json) {
  if (!hasEscape(json)) return json
  return json.replaceAll(JSON_STRING, (string) =>
    hasEscape(string) ? JSON.stringify(withoutColours(JSON.parse(string))) : string,
  )
}
