// The model of the outbox with new seeds. A failure shows its whole history.

import { expect, onTestFinished, test, vi } from 'vitest'
import { SEED, volume } from '../../../../volume.ts'
import { runHistory } from './history.ts'

const COUNT = volume(500, 30_000)
const FIRST = SEED * COUNT

test('each event is stored or reported, and inOrder holds', { timeout: 3_600_000 }, async () => {
  // The client prints the errors of onRefused.
  vi.spyOn(console, 'warn').mockImplementation(() => {})
  onTestFinished(() => void vi.restoreAllMocks())

  for (let seed = FIRST; seed < FIRST + COUNT; seed += 1) {
    const trace = []
    const violations = await runHistory(seed, trace)
    expect(violations, `seed ${seed}\n${trace.join('\n')}`).toEqual([])
  }
})
