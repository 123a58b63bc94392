// Numbers in JSON can have more digits than JavaScript can hold. These functions compare and keep
// them as text.

import { digitsOf } from '../../client/contract/digits.ts'

/** True if the number in this text is exactly the one that JavaScript makes of it. */
export function isExact(number: string): boolean {
  const value = Number(number)
  // A normal double holds 15 digits.
  if (number.length <= 15 && Number.isFinite(value) && Math.abs(value) > 1e-300) return true
  const rounded = String(value)
  return rounded === number || digitsOf(rounded) === digitsOf(number)
}

/** The types of TypeScript do not have this function yet. */
const { rawJSON } = JSON as unknown as { rawJSON(text: string): unknown }

/** For JSON.parse. JSON.stringify then writes each number as it was written, such as 1.10. */
export const keepDigits = ((_: string, value: unknown, { source }: { readonly source?: string }) =>
  typeof value !== 'number' || source === undefined || String(value) === source
    ? value
    : rawJSON(source)) as (key: string, value: unknown) => unknown
