// A few fixed histories. `npm run model` runs more.

import { readFileSync } from 'node:fs'
import path from 'node:path'
import { afterAll, expect, test } from 'vitest'
import { bundled, declarationOf, ROOT, SMALL } from './checkout.ts'
import { reportOf, runHistory } from './history.ts'
import { closeShells } from './world.ts'

const setting = { checkout: await bundled(ROOT), patienceMs: 60_000 }

afterAll(closeShells)

test.concurrent.for([12n, 39n, 49n])(
  'the product agrees with the model in the history of seed %s',
  async (seed, { expect }) => {
    const outcome = await runHistory(seed, setting)
    expect(outcome.violation, reportOf(outcome)).toBeNull()
    expect(outcome.steps.length).toBeGreaterThan(10)
  },
)

test('every constant that the small world changes exists', () => {
  const missing = Object.entries(SMALL).flatMap(([file, constants]) => {
    const source = readFileSync(path.join(ROOT, file), 'utf8')
    return Object.keys(constants).filter((name) => !declarationOf(name).test(source))
  })
  expect(missing).toEqual([])
})
