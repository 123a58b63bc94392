// The result of a soak: as text, and as one page that needs no other file.

import { grouped, seconds } from '../../commands/common/format.ts'
import type { Fault } from '../chaos/faults.ts'
import { escaped, faultsTable, pageOf } from '../chaos/html.ts'
import { clock } from '../chaos/view.ts'
import type { Activity } from './activity.ts'
import type { SoakOptions } from './context.ts'
import {
  GAUGE_NAMES,
  GAUGES,
  type GaugeName,
  type Sample,
  TIMER_DOUBT_MS,
  type Trend,
  trendText,
} from './gauges.ts'

const CHART = { width: 900, left: 50, height: 64, pitch: 96 }

export interface SoakReport {
  readonly scenario: 'soak'
  readonly options: SoakOptions
  readonly startedAt: string
  readonly durationMs: number
  readonly counts: Activity['counts']
  /** The work, checks and faults that never came. */
  readonly missing: readonly string[]
  readonly faults: readonly Fault[]
  /** Faults that this machine cannot cause, with the reason. */
  readonly lacking: readonly string[]
  readonly samples: readonly Sample[]
  readonly trends: readonly Trend[]
  /** What each node and the restore of the last backup had. Null if that was not shown. */
  readonly content: string | null
  readonly findings: readonly string[]
}

export function soakLines(report: SoakReport): string[] {
  const { options, durationMs, counts, faults, lacking, missing, trends, content, findings } =
    report
  const sent = (counts['events acknowledged'] ?? 0) + (counts['lines written for the shipper'] ?? 0)
  const rate = (1_000 * sent) / durationMs
  const kinds = [...Map.groupBy(faults, ({ type }) => type)].map(
    ([type, all]) => `${all.length} ${type}`,
  )
  return [
    `soak of ${seconds(durationMs / 1_000)}, seed ${options.seed}; faults: ${kinds.join(', ') || 'none'}`,
    `${grouped(rate)} events a second were acknowledged or written for the shipper, of ${grouped(options.rate)} asked for`,
    ...lacking.map((why) => `left out: ${why}`),
    ...(missing.length === 0 ? [] : [`not exercised: ${missing.join(', ')}`]),
    ...Object.entries(counts).map(([what, count]) => `${grouped(count).padStart(12)} ${what}`),
    'Medians for the three thirds of the second half; memory, files, disk and background jobs are those of n1:',
    ...trends.map((trend) => `  ${trendText(trend)}`),
    ...(content === null ? [] : [`Each node and the restore of the last backup have ${content}.`]),
    ...findings.map((finding) => `FOUND ${finding}`),
    verdictOf(report),
  ]
}

function verdictOf(report: SoakReport): string {
  const { findings, missing, lacking, trends, durationMs, options } = report
  if (findings.length > 0) return 'NOT CLEAN'
  if (durationMs < options.durationMs - TIMER_DOUBT_MS)
    return `clean so far: nothing was found, but the run was ended after ${clock(durationMs)} of ${clock(options.durationMs)}`
  if (missing.length + lacking.length > 0 || trends.some(({ verdict }) => verdict === 'not judged'))
    return 'clean so far: nothing was found, but not everything was exercised and judged'
  return 'clean: nothing was lost or doubled, nothing erased was readable, and each message has one result'
}

export function soakPage(report: SoakReport): string {
  const { width, left, pitch } = CHART
  const { durationMs, faults } = report
  const bottom = pitch * GAUGE_NAMES.length
  const times = [0, 1, 2, 3, 4].map((part) => {
    const atMs = (part * durationMs) / 4
    return `<text x="${xOf(report, atMs)}" y="${bottom + 10}" text-anchor="middle">${clock(atMs)}</text>`
  })
  const marks = faults.map(({ text, fromMs, wholeMs }) => {
    const [from, to] = [xOf(report, fromMs), xOf(report, wholeMs ?? durationMs)]
    return `<rect x="${from}" width="${Math.max(1, to - from).toFixed(1)}" height="${bottom - 8}"><title>${clock(fromMs)} ${escaped(text)}</title></rect>`
  })
  const body = `<p>Started at ${report.startedAt}. Each red band is a fault; times are minutes and seconds.</p>
<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 ${left + width + 30} ${bottom + 20}" role="img" font-family="sans-serif" font-size="12">
<title>Memory, open files, disk, latency and backlog during a soak</title>
<rect width="100%" height="100%" fill="#fff"/><g fill="#c4314b" opacity=".15">${marks.join('')}</g>
${GAUGE_NAMES.map((gauge, place) => `<g transform="translate(0 ${place * pitch + 24})">${chart(report, gauge)}</g>`).join('\n')}
${times.join('')}</svg>
${faultsTable(faults, durationMs)}`
  const isPartial = verdictOf(report).startsWith('clean so far')
  return pageOf('soak', report.findings, soakLines(report), body, { isPartial })
}

const xOf = ({ durationMs }: SoakReport, atMs: number): number =>
  CHART.left + Math.round(10 * CHART.width * Math.min(1, atMs / durationMs)) / 10

function chart(report: SoakReport, gauge: GaugeName): string {
  const { left, width, height } = CHART
  const samples = report.samples.filter((sample) => sample[gauge] !== undefined)
  const most = Math.max(1, ...samples.map((sample) => sample[gauge]!))
  // A failover would flatten all other latencies.
  const scale = gauge === 'p99' ? Math.log1p : Number
  const points = samples.map((sample) => {
    return `${xOf(report, sample.atMs)},${Math.round(height * (1 - scale(sample[gauge]!) / scale(most)))}`
  })
  return `<text x="${left}" y="-7" font-weight="bold">${GAUGES[gauge].title}${gauge === 'p99' ? ', logarithmic' : ''}</text>
<g text-anchor="end"><text x="${left - 5}" y="8">${grouped(most)}</text><text x="${left - 5}" y="${height}">0</text></g>
<path d="M${left} 0v${height}h${width}" fill="none" stroke="#888"/><polyline points="${points.join(' ')}" fill="none" stroke="#2a78d6"/>`
}
