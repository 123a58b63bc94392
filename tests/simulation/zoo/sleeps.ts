// Zoo: nodes that sleep for several ticks.

import { node, type Plant } from './plant.ts'

const sleeping = (file: string, bug: string, find: string, put: string): Plant => ({
  ...node(`group/${file}`, bug, find, put),
  scenario: 'sleeps',
})

export const SLEEPS: readonly Plant[] = [
  sleeping('ticker.ts', 'a sleep of several ticks counts as one', 'tick(ticks)\n', 'tick(1)\n'),
  sleeping(
    'ticker.ts',
    'a sleep that is cut short counts in full',
    'Math.min(passed, this.#ticksMax)',
    'Math.max(passed, this.#plannedTicks)',
  ),
  sleeping(
    'sleeps.ts',
    'the ticks of a sleep count as the duration of the next write',
    'this.#ticker?.settle()',
    '',
  ),
]
