// A start does with each state of DATA_DIR what outcomes.txt says, also after a crash or a failed write.
// It deletes no last copy and no unknown file, and never starts empty beside data.
//
// Each line has a state (states.ts), what the node does, and what it leaves. `a←b` is the folder that was `b`
// before the start, and `a*` is new. A fourth column would name the invariants that are broken.

import { execFile } from 'node:child_process'
import { readFileSync } from 'node:fs'
import path from 'node:path'
import { promisify } from 'node:util'
import { expect, test } from 'vitest'
import { drawn } from '../../volume.ts'
import { STATES } from './states.ts'

const ALL_STARTS_MS_MAX = 1_800_000
const here = (name: string) => path.join(import.meta.dirname, name)

test('each start has its outcome', { timeout: ALL_STARTS_MS_MAX }, async ({ signal }) => {
  const outcomes = readFileSync(here('outcomes.txt'), 'utf8').trimEnd().split('\n')
  const pattern = `^(?:${drawn(STATES, 10).map(RegExp.escape).join('|')})$`

  const { stdout } = await promisify(execFile)(process.execPath, [here('run-starts.ts'), pattern], {
    signal,
  })

  expect(outcomes).toHaveLength(STATES.length)
  expect(stdout.trimEnd().split('\n')).toEqual(drawn(outcomes, 10))
})
