// The cost of `where`, and its numbers. Its other results are compared with a plain scan in search.slow.test.ts.

import { expect, test } from 'vitest'
import { digitsOf } from '../../../../client/contract/digits.ts'
import { isNumber } from '../../../../client/contract/query/query.mjs'
import { FieldFilter, textTest } from '../../../../node/machine/search/field-filter.ts'

test('a long path does not read a payload again for each level', () => {
  const depth = 60
  const inner = `{"list":[${'1,'.repeat(2_000)}1],"v":1}`
  const payload = Buffer.from(`${'{"a":'.repeat(depth)}${inner}${'}'.repeat(depth)}`)
  for (const value of [1, 2]) {
    let reads = 0
    const counted = new Proxy(payload, {
      get: (bytes, key) => {
        reads += 1
        const found = Reflect.get(bytes, key)
        return typeof found === 'function' ? found.bind(bytes) : found
      },
    })
    const filter = new FieldFilter(`${'a.'.repeat(depth)}v`, { is: '=', value: `${value}` }, 'wide')
    expect(filter.holds(counted, 0, payload.length)).toBe(value === 1)
    expect(reads).toBeLessThan(3 * payload.length)
  }
})

const NUMBERS =
  `0 0.0 0e999 1 1.0 10e-1 0.01E+2 2 9 10 1.5 0.1 0.10000000000000001 0.99999999999999999999 999999999999
  1000000000000 1000000000001 1.000000000001e12 1000000000002 9007199254740992 9007199254740993 1.7976931348623157e308 1.8e308
  1e398 1e399 1e500 10e499 1e4294967796 1e100000000000000000000 10e99999999999999999999 5e-324 3e-324 2e-324 1e-401 1e-402 1e-500`
    .split(/\s+/)
    .flatMap((number) => [number, `-${number}`])
const NO_NUMBERS = [
  '',
  '-',
  'a',
  '01',
  '1.',
  '.5',
  '1e',
  '1e+',
  '+1',
  '1 ',
  '1.5x',
  '1e1.5',
  '0x10',
  'Infinity',
]

test.each(['<', '<=', '>', '>=', '='] as const)(
  '%s reads each spelling of a number as the contract does',
  (is) => {
    for (const value of NUMBERS) {
      const filter = new FieldFilter('a', { is, value }, 'wide')
      const holds = (json: string) => filter.holds(Buffer.from(`{"a":${json}}`), 0, json.length + 6)
      const asText = textTest({ is, value })
      const asNumber = is === '=' ? (text: string) => digitsOf(text) === digitsOf(value) : asText

      const wrong = [...NUMBERS, ...NO_NUMBERS].filter(
        (text) =>
          holds(`"${text}"`) !== asText(text) || (isNumber(text) && holds(text) !== asNumber(text)),
      )

      expect(wrong, value).toEqual([])
    }
  },
)
