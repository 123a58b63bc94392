// Which events `forget` names although its filter leaves them.

import { expect, test } from 'vitest'
import { parseQuery } from '../../../../client/contract/query/query.mjs'
import { fieldValuesOf, nearlyHas } from '../../../../cluster/commands/forget/near-misses.ts'

test('the values are those that every match has', () => {
  const query = parseQuery('user.id:7 -role:admin (a:1 OR b:2) mail:ana@*')

  expect(fieldValuesOf(['to.url:http://x'], query)).toEqual([
    ['url', 'http://x'],
    ['id', '7'],
  ])
})

test.for([
  [{ mail: 'Ana@X ' }, true],
  [{ mail: ['bob@x', 'ana@x'] }, true],
  [{ orders: [{ mail: 'ana@x' }] }, true],
  [{ mail: 'diana@x' }, false],
  [{ note: 'ana@x', mail: null }, false],
] as const)('%j nearly has the address: %s', ([payload, isNear]) => {
  expect(nearlyHas(JSON.stringify(payload), [['mail', 'ana@x']])).toBe(isNear)
})

test('a 64-bit id is compared with all its digits', () => {
  const json = '{"id":[820982911946154509]}'

  expect(nearlyHas(json, [['id', '820982911946154509']])).toBe(true)
  expect(nearlyHas(json, [['id', '820982911946154500']])).toBe(false)
})
