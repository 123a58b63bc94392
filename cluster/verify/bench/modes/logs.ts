// Batches of logs, in turn with batches at POST /publish on the same cluster.

import { httpLoad, type Load, publishing, requestText } from '../load.ts'
import { measure } from '../measure.ts'
import type { Line } from '../results.ts'
import { type Encoding, RECORDS, SentLogs } from '../sent-logs.ts'
import type { Bench } from '../types.ts'

const IN_FLIGHT = 16
const [PROTOBUF, JSON_TYPE] = ['application/x-protobuf', 'application/json']
const ROUTES: Readonly<Record<Encoding, readonly [path: string, type: string, success: string]>> = {
  protobuf: ['/v1/logs', PROTOBUF, ''],
  json: ['/v1/logs', JSON_TYPE, '{}'],
  'Loki, snappy': ['/loki/api/v1/push', PROTOBUF, ''],
  'Loki, JSON': ['/loki/api/v1/push', JSON_TYPE, ''],
  lines: ['/v1/lines?topic=logs.lines', 'application/x-ndjson', '{}'],
}

export const otlp = (bench: Bench): Promise<Line[]> => inTurn(bench, 'otlp', ['protobuf', 'json'])

export const shippers = (bench: Bench): Promise<Line[]> =>
  inTurn(bench, 'shippers', ['Loki, snappy', 'Loki, JSON', 'lines'])

async function inTurn(
  bench: Bench,
  label: string,
  encodings: readonly Encoding[],
): Promise<Line[]> {
  const logs = new SentLogs(bench.sent)
  const kinds = ['/publish', ...encodings] as const
  const lines: Line[] = []
  const sums = new Map(kinds.map((kind) => [kind, 0]))
  // There and back, so that a growing store and a drifting machine slow each kind alike.
  for (const kind of [...kinds, ...kinds.toReversed()]) {
    const load =
      kind === '/publish'
        ? publishing(bench, { inFlight: IN_FLIGHT, events: RECORDS })
        : shipping(bench, logs, kind)
    const line = await measure(bench, `${label}: ${kind}`, load)
    sums.set(kind, sums.get(kind)! + line.load!.perSecond)
    lines.push(line)
  }
  const share = (kind: Encoding) => ({
    value: sums.get(kind)! / sums.get('/publish')!,
    unit: '× /publish',
  })
  return [
    ...lines,
    { label, values: Object.fromEntries(encodings.map((kind) => [kind, share(kind)])) },
  ]
}

function shipping({ cluster, leader }: Bench, logs: SentLogs, encoding: Encoding): Load {
  const next = logs.requests(encoding)
  const [path, type, success] = ROUTES[encoding]
  return httpLoad([cluster.url(leader)], { inFlight: IN_FLIGHT }, () => {
    const { serial, body } = next()
    const count = (response: string): number => {
      if (response !== success) return 0
      logs.acknowledge(serial)
      return RECORDS
    }
    return { text: requestText(`POST ${path}`, body, type), count }
  })
}
