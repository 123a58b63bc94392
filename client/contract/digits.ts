// Compares JSON numbers by their exact value, which can have more digits than JavaScript holds.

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
