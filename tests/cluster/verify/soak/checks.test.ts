// The parts of a soak that judge: tallies, trends, and the plan of its faults.

import { expect, test } from 'vitest'
import { faultsOf, schedule } from '../../../../cluster/verify/chaos/scenarios.ts'
import { Activity, STALLED_MS } from '../../../../cluster/verify/soak/activity.ts'
import { Soak } from '../../../../cluster/verify/soak/context.ts'
import { markOf, Tally } from '../../../../cluster/verify/soak/flows.ts'
import { Series, trendsOf } from '../../../../cluster/verify/soak/gauges.ts'
import { soakLines, soakPage } from '../../../../cluster/verify/soak/report.ts'
import { alarmsIn } from '../../../../cluster/verify/soak/sampler.ts'

const HOUR_MS = 3_600_000
const eventOf = (number) => ({ position: 9, payload: { body: markOf('results', number) } })

test('a tally takes events in any order, and names the first that is missing or doubled', () => {
  const tally = new Tally(['results'])
  for (const number of [1, 0, 4]) tally.addOnce(eventOf(number))

  expect(tally.lacks({ results: 2 })).toBeNull()
  expect(tally.lacks({ results: 3 })).toBe('event 2 of results')
  expect(tally.backlog({ results: 6 })).toBe(3)
  for (const number of [0, 4]) expect(() => tally.addOnce(eventOf(number))).toThrow('came again')
  expect(() => tally.addOnce({ payload: { other: 1 } })).toThrow('nobody has sent')
})

function verdictOf(gauge, valueAt, { hours = 2, isCalm = true } = {}) {
  const samples = Array.from({ length: 720 }, (_, place) => {
    const hour = (place * hours) / 720
    return { atMs: hour * HOUR_MS, isCalm, [gauge]: valueAt(hour) }
  })
  return trendsOf(samples, hours * HOUR_MS).find((trend) => trend.gauge === gauge).verdict
}

test.each([
  ['a leak', 'memory', (hour) => 150 + 20 * hour, {}, 'rises'],
  ['a leak under a sawtooth', 'memory', (hour) => 25 * hour + ((600 * hour) % 50), {}, 'rises'],
  ['a socket each three minutes', 'files', (hour) => 20 * hour, {}, 'rises'],
  ['a leak that begins late', 'files', (hour) => 80 + 9e3 * Math.max(0, hour - 1.7), {}, 'rises'],
  ['a large step that stays', 'memory', (hour) => (hour < 1.3 ? 150 : 900), {}, 'rises'],
  [
    'a large step that passes',
    'memory',
    (hour) => (hour < 1.3 || hour > 1.7 ? 1 : 900),
    {},
    'level',
  ],
  [
    'an hour that ends 1 ms early',
    'disk',
    (hour) => 900 * hour,
    { hours: 1 - 1 / HOUR_MS },
    'rises',
  ],
  ['a small step', 'files', (hour) => (hour < 1.7 ? 80 : 100), {}, 'level'],
  ['a warm-up', 'memory', (hour) => 200 * Math.min(hour, 1), {}, 'level'],
  ['a sawtooth', 'disk', (hour) => (600 * hour) % 100, {}, 'level'],
  ['the growth of a short run', 'disk', (hour) => 900 * hour, { hours: 0.5 }, 'not judged'],
  ['latency during faults', 'p99', (hour) => 900 * hour, { isCalm: false }, 'not judged'],
])('%s', (_, gauge, valueAt, options, verdict) => {
  expect(verdictOf(gauge, valueAt, options)).toBe(verdict)
})

test('a span is calm unless a fault overlaps it, also if a later fault has begun', () => {
  const soak = new Soak({ ids: ['n1'] }, new Map(), { seed: 1, durationMs: HOUR_MS })
  soak.faults.all.push({ fromMs: 10, wholeMs: 20 }, { fromMs: 50, wholeMs: null })

  expect(soak.isCalmSince(21, 49)).toBe(true)
  expect(soak.isCalmSince(19, 49)).toBe(false)
  expect(soak.isCalmSince(21, 50)).toBe(false)
  expect(soak.isCalmSince(21)).toBe(false)
})

test('a month of samples stays small, and evenly spread', () => {
  const series = new Series()
  for (let atMs = 0; atMs <= 720 * HOUR_MS; atMs += 10_000) series.add({ atMs, isCalm: true })

  const { samples, newest } = series
  const gaps = new Set(samples.slice(1).map(({ atMs }, place) => atMs - samples[place].atMs))
  expect([samples.length, [...gaps], newest.atMs]).toEqual([1_013, [2_560_000], 720 * HOUR_MS])
})

test('work that never came is missing, and work that has stopped is stalled', () => {
  const activity = new Activity()
  for (const deed of activity.missing) if (deed !== 'erasures') activity.count(deed, 1, 5)
  expect([activity.missing, activity.stalled(STALLED_MS)]).toEqual([['erasures'], []])

  expect(activity.stalled(STALLED_MS + 1)).toEqual(['erasures'])
  activity.count('erasures', 1, STALLED_MS)
  expect(activity.stalled(STALLED_MS + 6)).toContain('backups')
  expect(activity.stalled(STALLED_MS + 6)).not.toContain('erasures')
})

test('a late scrubber is an alarm only at the node that is never killed', () => {
  const [scrub, purge] = ['scrub', 'purge'].map(
    (task) => `sekali_background_overdue{task="${task}"} 1`,
  )
  const metrics = [scrub, purge, 'sekali_store_damage_total 0'].join('\n')

  expect([alarmsIn(metrics, false), alarmsIn(metrics, true)]).toEqual([[scrub, purge], [purge]])
})

test.each([
  [{}, /^clean: /],
  [{ durationMs: HOUR_MS / 4 }, /^clean so far: .* ended after 15:00 of 60:00/],
  [{ missing: ['erasures'] }, /^clean so far: /],
  [{ lacking: ['slow-disk: strace is not installed'] }, /^clean so far: /],
  [{ trends: [{ gauge: 'disk', medians: [], verdict: 'not judged' }] }, /^clean so far: /],
  [{ findings: ['lost'], missing: ['erasures'] }, /^NOT CLEAN/],
])('the verdict of a run with %j', (changes, verdict) => {
  const report = {
    ...{ options: { durationMs: HOUR_MS, seed: 1, rate: 1 }, durationMs: HOUR_MS, content: null },
    ...{ counts: {}, faults: [], lacking: [], missing: [], trends: [], findings: [] },
  }

  expect(soakLines({ ...report, ...changes }).at(-1)).toMatch(verdict)
  const [, badge] = /class="badge[^"]*">([^<]*)/.exec(
    soakPage({ ...report, ...changes, samples: [] }),
  )
  expect(
    soakLines({ ...report, ...changes })
      .at(-1)
      .toLowerCase()
      .split(':')[0],
  ).toBe(badge)
})

test('a run that ends just before a whole minute is not 60 seconds into the last one', () => {
  const empty = { counts: {}, faults: [], lacking: [], missing: [], trends: [], findings: [] }
  const [first] = soakLines({ ...empty, options: { seed: 1, rate: 1 }, durationMs: HOUR_MS - 1 })

  expect(first).toContain('soak of 60 min 0 s')
})

test('each fault comes in turn, and none ends the process of the first node', () => {
  const faults = [...schedule('soak', 1, 3).take(600)].flatMap((step) => step.faults)

  expect(faults.slice(0, 6).map(({ type }) => type)).toEqual(faultsOf('soak'))
  const ending = faults.filter(({ type }) => ['kill', 'lost-disk', 'replace'].includes(type))
  expect(new Set(ending.map(({ target }) => target))).toEqual(new Set([1, 2]))
})
