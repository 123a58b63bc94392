// The cost of `where`. Its results are compared with a plain scan in search.test.ts.

import { expect, test } from 'vitest'
import { FieldFilter } from '../../../../node/machine/search/field-filter.ts'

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
