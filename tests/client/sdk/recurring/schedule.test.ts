// The table of schedules and plans, which tests/python/test_recurring.py runs too.

import { expect, test } from 'vitest'
import { planOf } from '../../../../client/sdk/recurring/plan.ts'
import { Schedule } from '../../../../client/sdk/recurring/schedule.ts'
import cases from '../../schedule-cases.json' with { type: 'json' }

test.for(cases.runs)('$name', ({ cron, zone, after, until, runs }) => {
  const schedule = new Schedule(cron, zone)

  expect([...schedule.runsMs(Date.parse(after), Date.parse(until))]).toEqual(runs.map(Date.parse))
})

test.for(cases.runs.slice(0, 8))(
  'minute by minute, $name',
  ({ cron, zone, after, until, runs }) => {
    const schedule = new Schedule(cron, zone)
    const found = []

    for (let ms = Date.parse(after); ms < Date.parse(until); ms += 60_000)
      found.push(...schedule.runsMs(ms, ms + 60_000))

    expect(found).toEqual(runs.map(Date.parse))
  },
)

test.for(cases.refused)('"%s" in "%s" is refused', ([cron, zone]) => {
  expect(() => new Schedule(cron, zone)).toThrow(RangeError)
})

test.for(cases.plans.cases)('$name', (given) => {
  const { day, cron, catchUpSeconds } = cases.plans
  const ms = (time) => Date.parse(`${day}T${time}Z`)
  const progressOf = ([since, until]: string[]) => ({ sinceMs: ms(since), untilMs: ms(until) })
  const { own, isFirst, shared, now, missed, runs, progress, needsCheckpoint } = given

  const plan = planOf({
    schedule: new Schedule(cron, 'UTC'),
    catchUpMs: 1_000 * catchUpSeconds,
    own: progressOf(own),
    isFirst,
    isUnsaved: given.isUnsaved ?? false,
    shared: shared && { ...progressOf(shared), receivedMs: ms(shared[2]) },
    nowMs: ms(now),
  })

  expect(plan).toEqual({
    missed: missed && { firstMs: ms(missed[0]), untilMs: ms(missed[1]) },
    runsMs: runs.map(ms),
    progress: progressOf(progress),
    needsCheckpoint,
  })
})
