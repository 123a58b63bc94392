// The simulator can fail: each planted bug fits the code, and the canary is caught. scenarios.slow.test.ts hunts more
// of them. The long runs are `npm run simulate -- --seeds N` and `npm run simulate -- --zoo`.

import { readFileSync } from 'node:fs'
import { describe, expect, test } from 'vitest'
import { COPY_FAULT_KINDS, DRAWN_FAULT_KINDS, MEMBER_FAULT_KINDS } from './faults/faults.ts'
import { KEY_FAULT_KINDS } from './faults/key-faults.ts'
import { planOf } from './faults/swarm.ts'
import { hunt } from './run/run-zoo.ts'
import { editsOf, ZOO } from './zoo.ts'

test('no seed draws a fault that only scenarios name: it would give every seed another run', () => {
  const drawn = Array.from({ length: 500 }, (_, seed) => planOf(seed).faults).flat()

  expect(new Set(drawn)).toEqual(
    new Set([...DRAWN_FAULT_KINDS, ...MEMBER_FAULT_KINDS, ...COPY_FAULT_KINDS, ...KEY_FAULT_KINDS]),
  )
})

describe('the zoo', () => {
  test('every plant fits the code once', () => {
    const counts = ZOO.flatMap((plant) =>
      editsOf(plant).map(({ file, find }) => {
        const source = readFileSync(new URL(`../../${file}`, import.meta.url), 'utf8')
        return { bug: plant.bug, times: source.split(find).length - 1 }
      }),
    )

    expect(counts.filter(({ times }) => times !== 1)).toEqual([])
    const bugs = new Set(ZOO.map(({ bug }) => bug))
    expect(bugs.size).toBe(ZOO.length)
    expect(bugs.size).toBeGreaterThanOrEqual(40)
  })

  test('the canary is caught', async () => {
    const canary = ZOO.find(({ bug }) => bug.endsWith('(the canary)'))!

    expect((await hunt(canary, 40, 60)).failure).not.toBeNull()
  })
})
