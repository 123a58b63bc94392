// Numbers in JSON can have more digits than JavaScript can hold. This compares them as text.

import { digitsOf } from '../../client/contract/digits.ts'

/** True if the number in this text is exactly the one that JavaScript makes of it. */
export function isExact(number: string): boolean {
  const value = Number(number)
  // A normal double holds 15 digits.
  if (number.length <= 15 && Number.isFinite(value) && Math.abs(value) > 1e-300) return true
  const rounded = String(value)
  return rounded === number || digitsOf(rounded) === digitsOf(number)
}
