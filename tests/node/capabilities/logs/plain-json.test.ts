// The members of JSON objects, as identities and the reader of lines get them.

import { expect, test } from 'vitest'
import { lineOf } from '../../../../node/capabilities/logs/identity.ts'
import { readText } from '../../../../node/capabilities/logs/reading.ts'
import { ValueLimits } from '../../../../node/capabilities/logs/values.ts'

test('objects of one request keep their own members, within and beyond the keys that they share', () => {
  const limits = new ValueLimits(2 ** 20)
  for (let n = 0; n < 400; n++) {
    const pairs = Array.from({ length: n % 80 }, (_, at) => [`k${(at * (n % 23)) % 71}`, n + at])
    const object = Object.fromEntries(pairs)
    const keys = Object.keys(object).sort()

    const line = lineOf(`{${pairs.map(([key, value]) => `"${key}":${value}`)}}`, limits)

    expect(line.fields.json).toBe(JSON.stringify(object, keys))
    expect(line.hasRepeatedKey).toBe(keys.length < pairs.length)
  }
})

test.each([
  '{"b":"é","a":-1.50,"1":1e3,"t":true,"f":false,"n":null,"b":""}',
  '{"__proto__":"a"}',
  '{"a":{"c":1,"b":[2]}}',
  String.raw`{"a\n":"\ud800\""}`,
])('the reader gets from %s what JSON.parse gives', (text) => {
  const { fields } = readText(text, new ValueLimits(1_000))

  expect(JSON.stringify(fields)).toBe(JSON.stringify(JSON.parse(text)))
})
