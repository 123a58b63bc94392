// Reads JSON without rounding: a number that JavaScript cannot hold is kept as text, and
// JSON.stringify writes it again. Equal numbers become equal text: 1e400 and 10e399.

import { digitsOf } from '../../../client/contract/digits.ts'

/** The types of TypeScript do not have these functions yet. */
const { rawJSON, isRawJSON } = JSON as unknown as {
  rawJSON(text: string): object
  isRawJSON(value: unknown): boolean
}

export { isRawJSON }

/** Only such numbers can lose digits. Without one, the fast JSON.parse is enough. */
const LONG_NUMBER = /[:[,]\s*-?(?:\d[\d.]{15}|[\d.]+[eE])/

export function parseExactly(json: string): unknown {
  return LONG_NUMBER.test(json) ? JSON.parse(json, exactNumber as Reviver) : JSON.parse(json)
}

type Reviver = (key: string, value: unknown) => unknown

function exactNumber(_: string, value: unknown, { source }: { readonly source?: string }): unknown {
  if (typeof value !== 'number' || source === undefined) return value
  const digits = digitsOf(source)
  return digits === digitsOf(String(value)) ? value : rawJSON(digits)
}
