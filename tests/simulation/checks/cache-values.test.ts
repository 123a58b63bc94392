// The check of cached values accepts what is linearizable, and nothing else.

import { expect, test } from 'vitest'
import { CacheValues } from './cache-values.ts'

function keyWith(...texts: (string | null)[]) {
  const values = new CacheValues('a')
  const write = (text: string | null) => values.written(values.beginWrite(text, false))
  for (const text of texts) write(text)
  return { values, write, read: (text: string | null) => values.read(text, values.now()) }
}

test('an old value must not come back after a newer one, or after a deletion', () => {
  expect(() => keyWith('1', '2').read('1')).toThrow('a has 1 again after 2')
  expect(() => keyWith('1', null).read('1')).toThrow('a has 1 again after a deletion')
})

test('a write without an answer takes effect at any time, but only once', () => {
  const { values, write, read } = keyWith()
  values.beginWrite('1', false)
  write('2')
  read('1')
  write('3')

  expect(() => read('1')).toThrow('a has 1 again after 3')
})

test('a slow read may return a value that was replaced meanwhile', () => {
  const { values, write } = keyWith('1')
  const began = values.now()
  write('2')

  expect(() => values.read('1', began)).not.toThrow()
})

test('a miss needs a deletion or a TTL that no value has followed', () => {
  const { values, read } = keyWith(null, '1')
  expect(() => read(null)).toThrow('a has lost its value')

  values.written(values.beginWrite('2', true))
  expect(() => read(null)).not.toThrow()
})

test('nobody reads the value of a refused write', () => {
  const { values, read } = keyWith()
  values.refused(values.beginWrite('1', false))

  expect(() => read('1')).toThrow('which nobody has written')
})
