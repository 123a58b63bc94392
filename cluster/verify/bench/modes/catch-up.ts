// Measures how fast a follower catches up after half a million events were stored without it. This
// is done twice: while nobody publishes, and while clients publish. The second time also shows how
// much the clients are slowed down.

import { holdsWithin } from '../../../commands/common/poll.ts'
import { fillUpTo, publishing } from '../load.ts'
import { measure } from '../measure.ts'
import type { Line } from '../results.ts'
import type { Bench } from '../types.ts'

const BEHIND = 500_000
const IN_FLIGHT = 64
const CATCH_UP_MS_MAX = 600_000

export async function catchUp(bench: Bench): Promise<Line[]> {
  const { cluster, leader, options, sent } = bench
  const behind = options.events || BEHIND
  const follower = cluster.ids.find((id) => id !== leader)!
  const before = await measure(
    bench,
    'catch-up: publishes before',
    publishing(bench, { inFlight: IN_FLIGHT }),
  )

  /** From the start of the follower until it has all events that the others had at this time. */
  const secondsToCatchUp = async (): Promise<number> => {
    const target = sent.lastPosition
    const startMs = performance.now()
    cluster.start(follower)
    const hasAll = async () =>
      ((await cluster.stats()).get(follower)?.last_position ?? -1) >= target
    if (!(await holdsWithin(CATCH_UP_MS_MAX, hasAll)))
      throw new Error(`${follower} does not catch up`)
    return (performance.now() - startMs) / 1_000
  }
  const leaveBehind = async (): Promise<void> => {
    await cluster.kill(follower)
    await fillUpTo(bench, sent.lastPosition + behind)
  }

  await leaveBehind()
  const alone = await secondsToCatchUp()
  await leaveBehind()
  const load = publishing(bench, { inFlight: IN_FLIGHT })
  let isThere = false
  const running = load.run(CATCH_UP_MS_MAX, () => isThere)
  const beside = await secondsToCatchUp()
  isThere = true
  const { operations, seconds, failed, firstFailure } = await running
  load.close()
  if (failed > 0) bench.faults.push(`${failed} publishes failed: ${firstFailure}`)
  return [
    before,
    {
      label: `catch-up of ${behind} events`,
      values: {
        'while nobody publishes': { value: alone, unit: 's' },
        'while clients publish': { value: beside, unit: 's' },
        'publishes meanwhile': { value: operations / seconds, unit: 'events/s' },
      },
    },
  ]
}
