// Compares JSON numbers by their exact value, which can have more digits than JavaScript holds.
// A number can be a megabyte long, so every step is linear in its length.

const NUMBER = /^(-?)(\d+)(?:\.(\d+))?(?:[eE]([+-]?)(\d+))?$/
/** A double holds this many digits and a carry. No text is as long as 10 to this power. */
const EXACT_DIGITS = 15

/** The same text for equal numbers: 120.50 and 1.205e2 become 1205e-1. */
export function digitsOf(number: string): string {
  const match = NUMBER.exec(number)
  if (match === null) return number // Infinity
  const [, sign, whole = '', fraction = '', exponentSign = '', exponent = ''] = match
  const digits = withoutLeadingZeros(whole + fraction)
  if (digits === '') return '0'
  const zeros = runAtEnd(digits, '0')
  const power = sum(exponentSign === '-', withoutLeadingZeros(exponent), zeros - fraction.length)
  return `${sign}${digits.slice(0, digits.length - zeros)}e${power}`
}

/** BigInt would need more than linear time to read and write a long `magnitude`. */
function sum(isNegative: boolean, magnitude: string, addend: number): string {
  const sign = isNegative ? -1 : 1
  if (magnitude.length <= EXACT_DIGITS) return String(sign * Number(magnitude) + addend)
  const low = Number(magnitude.slice(-EXACT_DIGITS)) + sign * addend
  const carry = Math.floor(low / 10 ** EXACT_DIGITS)
  const high = carried(magnitude.slice(0, -EXACT_DIGITS), carry)
  const rest = String(low - carry * 10 ** EXACT_DIGITS).padStart(EXACT_DIGITS, '0')
  return (isNegative ? '-' : '') + withoutLeadingZeros(high + rest)
}

/** Adds -1, 0 or 1 to a positive integer. */
function carried(digits: string, carry: number): string {
  if (carry === 0) return digits
  const run = runAtEnd(digits, carry > 0 ? '9' : '0')
  const at = digits.length - run - 1
  const changed = Number(digits[at] ?? 0) + carry
  return digits.slice(0, Math.max(0, at)) + changed + (carry > 0 ? '0' : '9').repeat(run)
}

const withoutLeadingZeros = (digits: string): string => digits.replace(/^0+/, '')

/** `/0+$/` would start again at each zero of an inner run. */
function runAtEnd(digits: string, digit: string): number {
  let start = digits.length
  while (digits[start - 1] === digit) start--
  return digits.length - start
}
