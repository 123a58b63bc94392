// A few fixed histories. `npm run model` runs more.

import { readFileSync } from 'node:fs'
import path from 'node:path'
import { afterAll, expect, test } from 'vitest'
import { volume } from '../volume.ts'
import { bundled, declarationOf, ROOT, SMALL } from './checkout.ts'
import { reportOf, runHistory } from './history.ts'
import { closeShells } from './world.ts'

const setting = { checkout: await bundled(ROOT), patienceMs: 60_000 }

afterAll(closeShells)

test.concurrent.for(volume([12n], [12n, 40n, 49n, 139n, 209_104_525n, 164_990_890n, 164_990_899n]))(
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

// For the sake of older releases, a check passes if its figure is absent.
test('every metric and field that the checks read exists', () => {
  const source = (file: string) => readFileSync(path.join(ROOT, file), 'utf8')
  const metrics =
    source('node/capabilities/operate/metrics/families.ts') +
    source('node/capabilities/retention/index.ts')

  for (const name of [
    'retention_unpurged_erasures',
    'background_errors_total',
    'clock_offset_seconds',
  ])
    expect(metrics).toContain(`sekali_${name}:`)
  expect(source('client/contract/api/retention.ts')).toContain('kept_bytes:')
  expect(source('client/contract/api/state.ts')).toContain('state_digest:')
})
