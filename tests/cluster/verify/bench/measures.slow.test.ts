// What Linux says about processes and disks, a measurement of a load, and the figures of the table.

import { setTimeout as sleep } from 'node:timers/promises'
import { describe, expect, test } from 'vitest'
import {
  anonymousBytesOf,
  deviceUsageIn,
  usageOf,
} from '../../../../cluster/verify/bench/accounting.ts'
import { Load } from '../../../../cluster/verify/bench/load.ts'
import { measure } from '../../../../cluster/verify/bench/measure.ts'
import { NOT_DURABLE } from '../../../../cluster/verify/bench/names.ts'
import { figure, reportLines, runLine } from '../../../../cluster/verify/bench/report.ts'
import type { Figures, Report, Run } from '../../../../cluster/verify/bench/results.ts'
import type { Bench } from '../../../../cluster/verify/bench/types.ts'

const DISKSTATS = `   7       0 loop0 0 0 0 0 0 0 0 0 0 0 0 0 0 0 0 0 0
 254       0 vda 150675 11470 6030498 1007131 748372 303605 101803680 460903 0 140500 1532962 168690 1616 70962312 39063 235997 25863
 254       1 old 1 2 3 4 5 6 7 8 9 10 11
`

describe('the disk', () => {
  test('is found by its numbers; sectors are 512 bytes', () => {
    expect(deviceUsageIn(DISKSTATS, 254, 0)).toEqual({
      writtenBytes: 101_803_680 * 512,
      flushes: 235_997,
    })
    expect(deviceUsageIn(DISKSTATS, 7, 0)).toEqual({ writtenBytes: 0, flushes: 0 })
  })

  test('is unknown where the system does not list it, and so are flushes of an older kernel', () => {
    expect(deviceUsageIn(DISKSTATS, 8, 0)).toBeNull()
    expect(deviceUsageIn(DISKSTATS, 254, 1)).toEqual({ writtenBytes: 3_584, flushes: Number.NaN })
  })
})

test('the usage of this process is more after work than before', () => {
  const before = usageOf(process.pid)
  const endMs = performance.now() + 100
  while (performance.now() < endMs);
  const after = usageOf(process.pid)

  expect(after.cpuSeconds).toBeGreaterThan(before.cpuSeconds)
  expect(after.rssBytes).toBeGreaterThan(10_000_000)
  expect(after.pssBytes).toBeLessThanOrEqual(after.rssBytes)
  expect(anonymousBytesOf(process.pid)).toBeGreaterThan(10_000_000)
})

test('a process that has gone has used nothing', () => {
  expect(usageOf(2 ** 22 + 1)).toEqual({
    cpuSeconds: 0,
    rssBytes: 0,
    pssBytes: 0,
    anonymousBytes: 0,
  })
})

test('a measurement leaves the warm-up out, but for its failures', async () => {
  const warmUp = new Load({ inFlight: 1 }, async () => {
    throw new Error('early')
  })
  const load = new Load({ inFlight: 1 }, async () => {
    await sleep(10)
    return 2
  })
  const bench = {
    options: { warmUpSeconds: 0.05, seconds: 0.2 },
    directory: import.meta.dirname,
    pids: () => [process.pid],
    tell: () => {},
  } as unknown as Bench

  const { label, load: figures } = await measure(bench, 'some load', load, warmUp)

  expect(label).toBe('some load')
  expect(figures!.failed).toBeGreaterThan(0)
  expect(figures!.firstFailure).toBe('early')
  expect(figures!.operations).toBeGreaterThan(0)
  expect(figures!.perSecond).toBeCloseTo(figures!.operations / figures!.seconds)
  expect(figures!.p50Ms).toBeGreaterThan(9)
  expect(figures!.nodes).toHaveLength(1)
})

describe('the report', () => {
  const node = (cpuSeconds: number, rssMib: number, pssMib: number) => {
    return { cpuSeconds, rssBytes: rssMib * 2 ** 20, pssBytes: pssMib * 2 ** 20 }
  }
  const load = (perSecond: number): Figures => ({
    ...{ seconds: 5, operations: 5 * perSecond, perSecond, p50Ms: 1.234, p95Ms: 2, p99Ms: 30.06 },
    nodes: [node(10, 1, 1), node(30, 3, 1), node(20, 1, 2)],
    clientCpuSeconds: 5,
    ...{ writtenBytes: 1_500, flushesPerSecond: null, failed: 0, firstFailure: null },
  })
  const run = (repeat: number, perSecond: number, extra: Partial<Run> = {}): Run => ({
    ...{ mode: 'single', repeat, by: 'sekali', promise: 'fsynced by a majority', proved: true },
    lines: [{ label: 'single', load: load(perSecond) }],
    ...{ distinct: 700, stored: 700, leaderChanges: 0, faults: [] },
    ...extra,
  })
  const report = (...runs: Run[]): Report => ({
    startedAt: '2026-01-01T00:00:00.000Z',
    machine: { processors: '2 × x', memoryBytes: 1, system: 'Linux', node: 'v24' },
    options: {
      ...{ modes: ['single'], seconds: 5, warmUpSeconds: 2, repeats: 3, basePort: 1, env: {} },
      ...{ signal: 'SIGKILL', kills: 10, events: undefined, entry: undefined },
      opponents: [{ name: 'etcd' }],
    },
    runs,
    ok: runs.every(({ faults }) => faults.length === 0),
  })

  test('shows min, median and max, and the busiest node first', () => {
    const [, row, ...rest] = reportLines(
      report(run(1, 900), run(2, 1_100), run(3, 1_000)),
    )[0]!.split('\n')

    expect(rest).toEqual([''])
    expect(row!.split(/ {2,}/)).toEqual([
      ...['single', '900', '1,000', '1,100', '1.23', '2.00', '30.1'],
      ...['30.0 + 20.0 + 10.0', '5.00', '3.00', '4.00', '1,500', '–'],
    ])
  })

  test('ends with what was checked', () => {
    expect(reportLines(report(run(1, 900), run(2, 900))).at(-1)).toBe(
      '1,400 acknowledged events: each is stored once on every node, as it was sent.',
    )
  })

  test('says of each line when nothing is durable, and names others', () => {
    const lines = reportLines(
      report(run(1, 900, { promise: NOT_DURABLE }), run(1, 900, { by: 'etcd' })),
    ).join('\n')

    expect(lines).toContain('single (fsync off)')
    expect(lines).toContain('single (etcd)')
    expect(runLine(run(1, 900, { promise: NOT_DURABLE }))).toContain('single 1 (fsync off): ')
  })

  test('compares medians with the opponent, and counts nothing of its as proved', () => {
    const theirs = { by: 'etcd', proved: false, promise: 'whenever' }
    const runs = [run(1, 900), run(1, 250, theirs), run(2, 1_000), run(2, 500, theirs)]

    const lines = reportLines(report(...runs))

    expect(lines).toContain('single: 2.53 × etcd (950/s to 375/s)')
    expect(lines.join('\n')).toContain('single (etcd)')
    expect(lines).toContain('After an acknowledgement of etcd, the event is whenever.')
    expect(lines.at(-1)).toMatch(/^1,400 acknowledged events/)
    expect(runLine(run(1, 250, { ...theirs, stored: 699 }))).toMatch(
      /; 700 events acknowledged, it says it stores 699$/,
    )
  })

  test('names faults and leader changes', () => {
    const lines = reportLines(
      report(run(1, 900, { faults: ['n2 lacks orders/x'], leaderChanges: 2 })),
    )

    expect(lines).toContain('FAULT single 1: n2 lacks orders/x')
    expect(lines).toContain('note: the term rose by 2 during single 1')
    expect(lines.at(-1)).toBe('1 FAULTS')
  })

  test('shows single values by name', () => {
    const values = (value: number) => ({
      lines: [{ label: 'restart', values: { 'time to serving': { value, unit: 's' } } }],
    })

    const text = reportLines(report(run(1, 0, values(1.5)), run(2, 0, values(2.5)))).join('\n')

    expect(text).toMatch(/^restart: time to serving +1\.50 +2\.00 +2\.50 +s$/m)
  })

  test.each([
    [0.1234, '0.123'],
    [1.234, '1.23'],
    [12.34, '12.3'],
    [12_345.6, '12,346'],
    [0, '0'],
    [Number.NaN, '–'],
  ])('writes %d as %s', (value, text) => {
    expect(figure(value)).toBe(text)
  })
})
