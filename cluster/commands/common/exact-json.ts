// Reads JSON without rounding: a number that JavaScript cannot hold is kept as text, and
// JSON.stringify writes it again. Equal numbers become equal text: 1e400 and 10e399.
// The contract's keepDigits() keeps their spellings apart, so it cannot compare payloads.

import { digitsOf } from '../../../client/contract/digits.ts'

/** Only such numbers can lose digits. Without one, the fast JSON.parse is enough. */
const LONG_NUMBER = /[:[,]\s*-?(?:\d[\d.]{15}|[\d.]+[eE])/

export function parseExactly(json: string): unknown {
  return LONG_NUMBER.test(json) ? JSON.parse(json, exactNumber) : JSON.parse(json)
}

/** For what people and programs read: 9007199254740993 stays an integer, not 9007199254740993e0. */
export function parseAsWritten(json: string): unknown {
  return LONG_NUMBER.test(json) ? JSON.parse(json, writtenNumber) : JSON.parse(json)
}

function writtenNumber(
  key: string,
  value: unknown,
  context: { readonly source?: string },
): unknown {
  return exactNumber(key, value, context) === value ? value : JSON.rawJSON(context.source!)
}

function exactNumber(_: string, value: unknown, { source }: { readonly source?: string }): unknown {
  if (typeof value !== 'number' || source === undefined) return value
  const digits = digitsOf(source)
  return digits === digitsOf(String(value)) ? value : JSON.rawJSON(digits)
}
