// Turns the runs into text for people: a table of loads (min / median / max of the repeats), single
// values, and what was wrong. It prints nothing.

import { grouped, table } from '../../commands/common/format.ts'
import { spreadOf } from '../chaos/meter.ts'
import { NOT_DURABLE, OUR_NAME } from './names.ts'
import type { Figures, Line, Report, Run, Value } from './results.ts'

const MIB = 1024 * 1024
const HEAD = [
  ...['', '/s min', 'median', 'max', 'p50 ms', 'p95', 'p99'],
  ...['nodes, CPU-s/100k', 'client', 'RSS MiB', 'PSS', 'bytes/op', 'fsync/s'],
]
const LEGEND =
  'All columns except min and max show the median of the repeats.\n' +
  'CPU: seconds for 100,000 operations, for each node and for the load generator in this process.\n' +
  'RSS: memory of the largest node; PSS: memory of all nodes together.\n' +
  'bytes/op and fsync/s: writes to the disk, all nodes together.\n'

export function reportLines(report: Report): string[] {
  const named = report.runs.flatMap((run) =>
    run.lines.map((line) => ({ name: nameOf(run, line.label), line })),
  )
  const groups = [...Map.groupBy(named, ({ name }) => name)].map(([name, group]) => {
    return { name, lines: group.map(({ line }) => line) }
  })
  const loads = groups.flatMap(({ name, lines }) => loadRows(name, lines))
  const values = groups.flatMap(({ name, lines }) => valueRows(name, lines))
  return [
    ...(loads.length === 0 ? [] : [table([HEAD, ...loads]), LEGEND]),
    ...(values.length === 0 ? [] : [table([['', 'min', 'median', 'max', ''], ...values])]),
    ...report.options.opponents.flatMap(({ name }) => comparison(report, name)),
    ...verdictLines(report),
  ]
}

/** For each measurement that both systems made: the median of ours, divided by that of the other. */
function comparison({ runs }: Report, name: string): string[] {
  const theirs = runs.filter(({ by }) => by === name)
  const medianOf = (by: string, label: string): number | undefined =>
    spreadOf(
      runs
        .filter((run) => run.by === by)
        .flatMap(({ lines }) => lines.filter((line) => line.label === label))
        .flatMap(({ load }) => load?.perSecond ?? []),
    )?.median
  const labels = new Set(theirs.flatMap(({ lines }) => lines.map(({ label }) => label)))
  const ratios = [...labels].flatMap((label) => {
    const [one, other] = [medianOf(OUR_NAME, label), medianOf(name, label)]
    if (one === undefined || other === undefined) return []
    return `${label}: ${figure(one / other)} × ${name} (${grouped(one)}/s to ${grouped(other)}/s)`
  })
  const promises = new Set(theirs.map(({ promise }) => promise))
  return [
    ...ratios,
    ...[...promises].map((text) => `After an acknowledgement of ${name}, the event is ${text}.`),
  ]
}

/** One line for each run, shown while the benchmark continues. */
export function runLine(run: Run): string {
  const parts = run.lines.map(({ label, load, values = {} }) => {
    const shown = load
      ? [`${grouped(load.perSecond)}/s, p50 ${figure(load.p50Ms)} ms, p99 ${figure(load.p99Ms)} ms`]
      : Object.entries(values).map(([name, value]) =>
          `${name} ${amount(value)} ${value.unit}`.trim(),
        )
    return `${label}: ${shown.join(', ')}`
  })
  const { proved, distinct, stored, faults } = run
  const said = stored === null ? '' : `, it says it stores ${grouped(stored)}`
  const proof = proved
    ? `${grouped(distinct)} events checked on every node`
    : `${grouped(distinct)} events acknowledged${said}`
  const verdict = faults.length === 0 ? proof : `${faults.length} FAULTS`
  return `${nameOf(run, `${run.mode} ${run.repeat}`)}: ${parts.join('; ')}; ${verdict}`
}

function verdictLines({ runs }: Report): string[] {
  const changes = runs
    .filter(({ leaderChanges }) => leaderChanges > 0)
    .map((run) => `note: the term rose by ${run.leaderChanges} during ${run.mode} ${run.repeat}`)
  const faults = runs.flatMap((run) =>
    run.faults.map((fault) => `FAULT ${run.mode} ${run.repeat}: ${fault}`),
  )
  const checked = runs.reduce((sum, { proved, distinct }) => sum + (proved ? distinct : 0), 0)
  const verdict =
    faults.length === 0
      ? `${grouped(checked)} acknowledged events: each is stored once on every node, as it was sent.`
      : `${faults.length} FAULTS`
  return [...changes, ...faults, verdict]
}

/** The name of a measurement, with a note if data were not durable or another system ran. */
function nameOf({ by, promise }: Run, label: string): string {
  const notes = [...(by === OUR_NAME ? [] : [by]), ...(promise === NOT_DURABLE ? [promise] : [])]
  return notes.length === 0 ? label : `${label} (${notes.join(', ')})`
}

function loadRows(name: string, lines: readonly Line[]): string[][] {
  const loads = lines.flatMap(({ load }) => load ?? [])
  if (loads.length === 0) return []
  const perSecond = spreadOf(loads.map((load) => load.perSecond))!
  const median = (pick: (load: Figures) => number | null): string => {
    const known = loads.map(pick).filter((value) => value !== null)
    return known.length === 0 ? '–' : figure(spreadOf(known)!.median)
  }
  /** The node that works most comes first. This is usually the leader. */
  const cpu = (place: number): string =>
    median(({ nodes }) => nodes.map(({ cpuSeconds }) => cpuSeconds).sort((a, b) => b - a)[place]!)
  const row = [
    name,
    ...[perSecond.min, perSecond.median, perSecond.max].map(grouped),
    ...[median(({ p50Ms }) => p50Ms), median(({ p95Ms }) => p95Ms), median(({ p99Ms }) => p99Ms)],
    loads[0]!.nodes.map((_, place) => cpu(place)).join(' + '),
    median(({ clientCpuSeconds }) => clientCpuSeconds),
    median(({ nodes }) => Math.max(...nodes.map(({ rssBytes }) => rssBytes)) / MIB),
    median(({ nodes }) => nodes.reduce((sum, { pssBytes }) => sum + pssBytes, 0) / MIB),
    median(({ writtenBytes }) => writtenBytes),
    median(({ flushesPerSecond }) => flushesPerSecond),
  ]
  return [row]
}

function valueRows(group: string, lines: readonly Line[]): string[][] {
  const names = new Set(lines.flatMap(({ values = {} }) => Object.keys(values)))
  return [...names].map((name) => {
    const found = lines.flatMap(({ values }) => values?.[name] ?? [])
    const { min, median, max } = spreadOf(found.map(({ value }) => value))!
    const { unit } = found[0]!
    const shown = [min, median, max].map((value) => amount({ value, unit }))
    return [`${group}: ${name}`, ...shown, unit]
  })
}

/** A value without a unit is a count. */
function amount({ value, unit }: Value): string {
  return unit === '' ? grouped(value) : figure(value)
}

/** At least three digits: 0.123, 1.23, 12.3, 1,234 */
export function figure(value: number): string {
  if (!Number.isFinite(value)) return '–'
  if (value >= 100 || value === 0) return grouped(value)
  return value.toFixed(value >= 10 ? 1 : value >= 1 ? 2 : 3)
}
