// What the database returns is what was written, or it is refused.

import { expect, test } from 'vitest'
import { checked, withChecksum } from '../../../node/leveldb/checksums.ts'
import { DamagedValueError } from '../../../node/leveldb/store-errors.ts'

test.each([1, 40, 41, 48, 49, 5_000])('each changed bit of %i bytes is noticed', (length) => {
  const key = Buffer.from('orders')
  const stored = Buffer.from(withChecksum(key, Buffer.alloc(length, 'content')))
  expect(checked(key, stored)).toEqual(Buffer.alloc(length, 'content'))

  const last = stored.length * 8 - 1
  for (const bit of [0, 1, 7, 8, last >> 1, last - 32, last - 31, last]) {
    const at = bit >> 3
    stored[at]! ^= 1 << (bit & 7)
    expect(() => checked(key, stored)).toThrow(DamagedValueError)
    stored[at]! ^= 1 << (bit & 7)
  }
})

test('a value under the key of another one, and one without a checksum, are noticed', () => {
  const stored = withChecksum(Buffer.from('a'), Buffer.from('1')).slice()

  expect(() => checked(Buffer.from('b'), stored)).toThrow('"b" has the checksum')
  expect(() => checked(Buffer.from('a'), Buffer.from('1'))).toThrow('has no checksum')
})
