// Writes the metrics as text, for monitoring programs such as Prometheus.

import { SekaliError } from '../../../client/errors.ts'
import type { Metrics, Sample } from './family.ts'

export const PROMETHEUS_TEXT = 'text/plain; version=0.0.4; charset=utf-8'

export async function metricsText(metrics: Metrics, endOfCounters: '' | '_total'): Promise<string> {
  let text = ''
  // All reads begin in one tick, so that families can share their work.
  const values = await Promise.all(
    Object.values(metrics).map(({ read }) => Promise.resolve(read()).catch(withoutSamples)),
  )
  for (const [place, [name, { type, help }]] of Object.entries(metrics).entries()) {
    const described = type === 'counter' ? name.replace(/_total$/, endOfCounters) : name
    text += `# HELP ${described} ${help}\n# TYPE ${described} ${type}\n`
    const found = values[place]!
    const samples = isList(found) ? found : [{ value: found }]
    const boundText = endOfCounters === '' ? openMetricsNumber : String
    for (const sample of samples) text += linesOf(name, sample, boundText)
  }
  return text
}

const isList = (found: unknown): found is readonly Sample[] => Array.isArray(found)

/** A node that cannot read its events now must still report everything else. */
function withoutSamples(error: unknown): Sample[] {
  if (error instanceof SekaliError) return []
  throw error
}

/** OpenMetrics writes 1 as 1.0. Prometheus would otherwise store the buckets of two programs apart. */
const openMetricsNumber = (value: number) => (Number.isInteger(value) ? `${value}.0` : `${value}`)

function linesOf(
  name: string,
  { labels, value }: Sample,
  boundText: (bound: number) => string,
): string {
  if (typeof value !== 'object') return line(name, labels, Number(value))
  const counts = value.cumulative()
  return [
    ...value.bounds.map((le, i) =>
      line(`${name}_bucket`, { le: boundText(le), ...labels }, counts[i]!),
    ),
    line(`${name}_bucket`, { le: '+Inf', ...labels }, value.count),
    line(`${name}_sum`, labels, value.sum),
    line(`${name}_count`, labels, value.count),
  ].join('')
}

function line(name: string, labels: Sample['labels'] = {}, value: number): string {
  const pairs = Object.entries(labels).map(([label, text]) => `${label}="${escaped(text)}"`)
  return `${name}${pairs.length === 0 ? '' : `{${pairs}}`} ${value}\n`
}

/** The format has only these three escapes. Another one, such as JSON's for a tab, is a syntax error. */
const escaped = (text: string): string => text.replaceAll(/["\\]/g, '\\$&').replaceAll('\n', '\\n')
