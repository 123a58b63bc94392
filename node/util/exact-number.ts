// Numbers in JSON can have more digits than JavaScript can hold. These functions compare and keep
// them as text.

const NUMBER = /^(-?)(\d+)(?:\.(\d+))?(?:[eE]([+-]?\d+))?$/

/** The same text for equal numbers: 120.50 and 1.205e2 become 1205e-1. */
export function digitsOf(number: string): string {
  const match = NUMBER.exec(number)
  if (match === null) return number // Infinity
  const [, sign, whole = '', fraction = '', exponent = '0'] = match
  const digits = (whole + fraction).replace(/^0+/, '')
  const significant = digits.replace(/0+$/, '')
  if (significant === '') return '0'
  const zeros = digits.length - significant.length
  return `${sign}${significant}e${BigInt(exponent) + BigInt(zeros - fraction.length)}`
}

/** True if the number in this text is exactly the one that JavaScript makes of it. */
export function isExact(number: string): boolean {
  const rounded = String(Number(number))
  return rounded === number || digitsOf(rounded) === digitsOf(number)
}

/** The types of TypeScript do not have this function yet. */
const { rawJSON } = JSON as unknown as { rawJSON(text: string): unknown }

/** For JSON.parse. JSON.stringify then writes each number as it was written, such as 1.10. */
export const keepDigits = ((_: string, value: unknown, { source }: { readonly source?: string }) =>
  typeof value !== 'number' || source === undefined || String(value) === source
    ? value
    : rawJSON(source)) as (key: string, value: unknown) => unknown
