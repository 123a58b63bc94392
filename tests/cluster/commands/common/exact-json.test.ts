// JSON without rounding, which the ledger needs to tell long numbers apart.

import { expect, test } from 'vitest'
import { parseExactly } from '../../../../cluster/commands/common/exact-json.ts'
import { contentHash } from '../../../../cluster/verify/ledger/content-hash.ts'

const printed = (json: string) => JSON.stringify(parseExactly(json))
const hashOf = (payload: string) => contentHash({ payload: parseExactly(payload) as object })

test('numbers that JavaScript can hold are numbers', () => {
  expect(parseExactly('[1.50,1e2,-0,0.1,9007199254740992,1.0000000000000000000]')).toEqual([
    1.5, 100, -0, 0.1, 9007199254740992, 1,
  ])
})

test('all others keep their digits', () => {
  expect(printed('[9007199254740993,1e400,0.12345678901234567891,-1e-400]')).toBe(
    '[9007199254740993e0,1e400,12345678901234567891e-20,-1e-400]',
  )
})

test('the hash of a content differs for different numbers, and not for two spellings of one', () => {
  expect(hashOf('{"n":9007199254740993}')).not.toBe(hashOf('{"n":9007199254740992}'))
  expect(hashOf('{"n":1e400}')).not.toBe(hashOf('{"n":null}'))
  expect(hashOf('{"__proto__":{"a":1}}')).not.toBe(hashOf('{}'))
  expect(hashOf('{"n":9007199254740993,"m":1}')).toBe(hashOf('{"m":1.0,"n":90071992547409930e-1}'))
})
