// The report as one HTML file that needs no other file: first the verdict and the text of the
// terminal, then charts and all faults.
//
// Each chart has one or more rows (lanes) of bars. A bar begins and ends at some time of the run,
// and its height can show a value. When the user points at a bar, its title appears.

import { grouped, milliseconds, seconds } from '../../commands/common/format.ts'
import { faultsFound, type Report, reportLines } from './report.ts'
import { clock } from './view.ts'

const COLOURS = {
  leader: '#2a78d6',
  follower: '#8fb4dd',
  candidate: '#e0a100',
  preCandidate: '#e0a100',
  'no answer': '#a3a39b',
  killed: '#c4314b',
  stopped: '#c4314b',
  paused: '#8a63d2',
  fault: '#6b6b6b',
} as const

const STYLE = `
:root { color-scheme: light dark }
body { max-width: 66rem; margin: auto; padding: 1.5rem; font: 15px/1.5 system-ui, sans-serif }
.badge { padding: .2em .8em; border-radius: 1em; font-size: 1rem; color: #fff; background: #1a7f4b }
.badge.partial { background: #8a6100 }
.badge.bad { background: #c4314b }
pre, li { white-space: pre-wrap; overflow-wrap: anywhere }
.plot { display: grid; grid-template-columns: 4rem 1fr; gap: 2px 0 }
.lane { position: relative; height: 1.3rem; overflow: hidden }
.lane.tall { height: 8rem; border-bottom: 1px solid }
.lane.low { height: .4rem; margin-bottom: .8rem }
.lane i { position: absolute; bottom: 0; min-width: 1px }
.axis { grid-column: 2; display: flex; justify-content: space-between }
td, th { padding: .2rem 1rem .2rem 0; text-align: left }
`

interface Bar {
  readonly kind: keyof typeof COLOURS
  readonly fromMs: number
  readonly toMs: number
  readonly title: string
  /** From 0 to 1. */
  readonly height?: number
}

export function htmlReport(report: Report): string {
  const { timelines, faults, durationMs } = report
  const faultBars = (node: string): Bar[] =>
    faults
      .filter(({ nodes }) => nodes.includes(node))
      .map(({ text, fromMs, toMs }) => barOf('fault', text, fromMs, toMs ?? durationMs))
  const nodes = timelines.map(({ node, spans }) => {
    const bars = spans.map(({ phase, term, fromMs, toMs }) =>
      barOf(phase, `${phase}, term ${term}`, fromMs, toMs),
    )
    return lane(node, '', bars, durationMs) + lane('', 'low', faultBars(node), durationMs)
  })
  const legend = Object.entries(COLOURS).map(
    ([kind, colour]) => `<span style="color:${colour}">■</span> ${kind}`,
  )
  const body = `<p>Started at ${report.startedAt}. ${legend.join(' ')}</p>
${plot('Nodes, and below each its faults', nodes, durationMs)}
${secondsPlot(report, 'Events acknowledged in each second', 'leader', 'events', grouped)}
${secondsPlot(report, 'Longest time without an acknowledgement', 'candidate', 'gapMs', milliseconds)}
${faultsTable(faults, durationMs)}`
  return pageOf(report.scenario, faultsFound(report), reportLines(report), body)
}

/** `body` is HTML, and all else is text. */
export function pageOf(
  scenario: string,
  found: readonly string[],
  lines: readonly string[],
  body: string,
  { isPartial = false } = {},
): string {
  const clean = isPartial ? ' partial">clean so far' : '">clean'
  const title = escaped(`sekali chaos: ${scenario}`)
  return `<!doctype html>
<html lang="en">
<meta charset="utf-8">
<meta name="viewport" content="width=device-width, initial-scale=1">
<title>${title}</title>
<style>${STYLE}</style>
<h1>${title} <span class="badge${found.length === 0 ? clean : ' bad">not clean'}</span></h1>
<ul>${found.map((sentence) => `<li>${escaped(sentence)}</li>`).join('')}</ul>
<pre>${escaped(lines.join('\n'))}</pre>
${body}
</html>
`
}

export function faultsTable(faults: Report['faults'], durationMs: number): string {
  const rows = faults.map(({ step, text, fromMs, toMs, firstAckMs }) => [
    ...[String(step), clock(fromMs), text, seconds(((toMs ?? durationMs) - fromMs) / 1_000)],
    firstAckMs === null ? 'never' : milliseconds(firstAckMs),
  ])
  return `<h2>Faults</h2>
<table>${row('th', ['step', 'at', 'fault', 'held', 'first acknowledgement'])}
${rows.map((cells) => row('td', cells)).join('\n')}</table>`
}

function barOf(kind: Bar['kind'], what: string, fromMs: number, toMs: number): Bar {
  const title = `${what}, ${clock(fromMs)} for ${seconds((toMs - fromMs) / 1_000)}`
  return { kind, title, fromMs, toMs }
}

function plot(title: string, lanes: readonly string[], durationMs: number): string {
  const times = [0, 1, 2, 3, 4].map((part) => `<span>${clock((part * durationMs) / 4)}</span>`)
  return `<h2>${title}</h2><div class="plot">${lanes.join('')}<div class="axis">${times.join('')}</div></div>`
}

/** One bar for each second of the load. */
function secondsPlot(
  { seconds, durationMs }: Report,
  title: string,
  kind: Bar['kind'],
  field: 'events' | 'gapMs',
  text: (value: number) => string,
): string {
  const most = Math.max(1, ...seconds.map((second) => second[field]))
  const bars = seconds.map((second, place) => {
    const [fromMs, value] = [1_000 * place, second[field]]
    const toMs = Math.min(fromMs + 1_000, durationMs)
    return { kind, fromMs, toMs, title: `${clock(fromMs)}: ${text(value)}`, height: value / most }
  })
  return plot(title, [lane(text(most), 'tall', bars, durationMs)], durationMs)
}

function lane(name: string, size: string, bars: readonly Bar[], durationMs: number): string {
  const percent = (part: number): string => `${(100 * part).toFixed(2)}%`
  const drawn = bars.map(({ kind, fromMs, toMs, title, height = 1 }) => {
    const [left, width] = [fromMs, toMs - fromMs].map((ms) => percent(ms / Math.max(1, durationMs)))
    const style = `left:${left};width:${width};height:${percent(height)};background:${COLOURS[kind]}`
    return `<i style="${style}" title="${escaped(title)}"></i>`
  })
  return `<b>${escaped(name)}</b><div class="lane ${size}">${drawn.join('')}</div>`
}

function row(tag: 'th' | 'td', cells: readonly string[]): string {
  return `<tr>${cells.map((cell) => `<${tag}>${escaped(cell)}</${tag}>`).join('')}</tr>`
}

/** An error may contain `<script>`. The browser must show this as text. */
export function escaped(text: string): string {
  return text.replaceAll(/[&<>"']/g, (character) => `&#${character.charCodeAt(0)};`)
}
