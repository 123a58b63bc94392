// The order of a ChurnMap decides what a node writes, so it must be that of a Map.

import { expect, test } from 'vitest'
import { ChurnMap } from '../../../node/util/churn-map.ts'

test('it has the entries of a Map, in their order, after many copies', () => {
  const churning = new ChurnMap()
  const plain = new Map()

  for (let step = 1; step <= 20_000; step++) {
    const key = (step * step) % 97
    if (step % 3 === 0) expect(churning.delete(key)).toBe(plain.delete(key))
    else for (const map of [churning, plain]) map.set(key, step)
    if (step === 9_000) for (const map of [churning, plain]) map.clear()
    if (step % 50 === 0) expect([churning.size, ...churning]).toEqual([plain.size, ...plain])
  }
})
