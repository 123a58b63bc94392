// The fields of a form that can have the id or the type of a delivery.

import { expect, test } from 'vitest'
import { contentOf } from '../../../../node/capabilities/hooks/content.ts'

const fieldOf = (form: string, name: string) => contentOf(Buffer.from(form)).field(name)

test('the first field of a name counts, wherever it lies in a long form', () => {
  for (let length = 2_030; length < 2_060; length++) {
    const form = `a=${'x'.repeat(length)}&?id=0&id=K%C3%B6+1&id=2`

    expect([fieldOf(form, 'id'), fieldOf(form, 'kind')]).toEqual(['Kö 1', undefined])
  }
})

// In quadratic time, this takes minutes.
test('a field is found behind 3 MB of names without values', () => {
  expect(fieldOf(`${'a+b&'.repeat(750_000)}id=7`, 'id')).toBe('7')
})
