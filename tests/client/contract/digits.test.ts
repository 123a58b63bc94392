// The exact value of a JSON number, against BigInt.

import { expect, test } from 'vitest'
import { digitsOf } from '../../../client/contract/digits.ts'
import fc from '../../properties.ts'

/** Runs of zeros and nines make the carries. */
const digits = fc
  .array(fc.tuple(fc.constantFrom('0', '0', '9', '1', '7'), fc.integer({ min: 1, max: 18 })), {
    minLength: 1,
    maxLength: 4,
  })
  .map((runs) => runs.map(([digit, length]) => digit.repeat(length)).join(''))

test('a number becomes its significant digits and the power of ten that BigInt computes', async () => {
  await fc.assert(
    fc.property(
      digits,
      digits,
      fc.constantFrom('', '+', '-'),
      digits,
      (whole, part, sign, power) => {
        let significant = BigInt(whole + part)
        let exponent = BigInt(sign + power) - BigInt(part.length)
        for (; significant > 0n && significant % 10n === 0n; exponent++) significant /= 10n

        expect(digitsOf(`-${whole}.${part}e${sign}${power}`)).toBe(
          significant === 0n ? '0' : `-${significant}e${exponent}`,
        )
      },
    ),
    { numRuns: 3_000 },
  )
})

// In quadratic time, each of these takes hours.
test('millions of zeros within a number or its exponent take no longer than other digits', () => {
  const zeros = '0'.repeat(4_000_000)

  expect(digitsOf(`1${zeros}10`) === `1${zeros}1e1`).toBe(true)
  expect(digitsOf(`0.1e1${zeros}`) === `1e${'9'.repeat(zeros.length)}`).toBe(true)
})
