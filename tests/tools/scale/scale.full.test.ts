// The command behind the figures of a large store. It checks each result itself.

import { execFile } from 'node:child_process'
import { rmSync } from 'node:fs'
import path from 'node:path'
import { promisify } from 'node:util'
import { expect } from 'vitest'
import { test } from '../../fixture.ts'
import { WAYS } from './ways.ts'

const MAIN = path.join(import.meta.dirname, 'main.ts')

test('it gets the right results from the wide lines of many services', async ({ directory }) => {
  const options = ['--data', directory, '--shape', 'platform', '--lines', '5000']

  expect((await promisify(execFile)(process.execPath, [MAIN, ...options])).stdout).toContain(
    'a UUID',
  )
})

test.for(Object.entries(WAYS))(
  'it measures a store that is filled by %s, and continues an interrupted fill',
  async ([way], { directory }) => {
    const run = (lines) =>
      promisify(execFile)(process.execPath, [
        MAIN,
        '--data',
        directory,
        '--way',
        way,
        '--lines',
        lines,
      ])

    expect((await run('5000')).stdout).toMatch(/^bytes stored for a line +\d/m)
    // The lines are stored, but the step is not recorded.
    rmSync(path.join(directory, way, 'steps.jsonl'))
    expect((await run('6000')).stdout).toContain('6,000 lines')
    await expect(run('5000')).rejects.toThrow('has 6000 lines instead of 5000')
  },
)

test('it measures a start after a kill, and a purge', async ({ directory }) => {
  const options = ['--data', directory, '--lines', '20000', '--upkeep']

  const { stdout } = await promisify(execFile)(process.execPath, [MAIN, ...options])

  expect(stdout).toMatch(/^seconds from the start to a stored line +\d/m)
  expect(stdout).toMatch(/^lines purged, with their ids +2\d,\d00$/m)
})
