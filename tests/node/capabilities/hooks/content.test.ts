// Which bodies are JSON, and the fields of a form that can have the id or the type of a delivery.

import { expect, test } from 'vitest'
import { contentOf } from '../../../../node/capabilities/hooks/content.ts'
import { isJson } from '../../../../node/capabilities/hooks/json-parts.ts'
import fc from '../../../properties.ts'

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

test('a text is JSON if JSON.parse takes it', async () => {
  const token = fc.constantFrom(...'{}[],:"\\ \n-+.e01', '"a"', 'null', 'NaN', '')
  const edits = fc.array(fc.tuple(fc.nat(), fc.nat(1), token), { maxLength: 2 })
  await fc.assert(
    fc.property(fc.json(), edits, (json, changes) => {
      let text = json
      for (const [place, cut, added] of changes) {
        const at = place % (text.length + 1)
        text = text.slice(0, at) + added + text.slice(at + cut)
      }

      if (isJson(text)) JSON.parse(text)
      else expect(() => JSON.parse(text)).toThrow(SyntaxError)
    }),
    { numRuns: 2_000 },
  )
})
