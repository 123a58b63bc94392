// Sends the logs of a shop (shop.mjs) through OpenTelemetry's SDK, and knows nothing of sekali: only the environment says
// where they go. It begins with the last hour, which has a failure to find. Then it logs LINES more lines as time
// passes, or until SIGTERM.
//
//   OTEL_EXPORTER_OTLP_LOGS_ENDPOINT=http://localhost:8001/v1/logs node docs/examples/logging-service.mjs

import { randomUUID } from 'node:crypto'
import { setTimeout as sleep } from 'node:timers/promises'
import { DiagConsoleLogger, DiagLogLevel, diag } from '@opentelemetry/api'
import { OTLPLogExporter } from '@opentelemetry/exporter-logs-otlp-proto'
import { resourceFromAttributes } from '@opentelemetry/resources'
import { BatchLogRecordProcessor, LoggerProvider } from '@opentelemetry/sdk-logs'
import { shopLines } from './shop.mjs'

const { LINES = '5000', PAGE = 'http://localhost:8001' } = process.env
const HISTORY_MS = 59 * 60_000
const FAILURE_AGE_MS = 22 * 60_000
/** The SDK drops lines when 2,048 are waiting. */
const FLUSH_LINES = 500
const SEVERITIES = { info: 9, warn: 13, error: 17 }

// By default, the SDK drops a batch in silence.
diag.setLogger(new DiagConsoleLogger(), DiagLogLevel.WARN)

/** Tells the lines of this run from those of an earlier one. */
const run = randomUUID().slice(0, 8)
const link = `${PAGE}/explore?topic=logs.*&q=run:${run}`
const providers = new Map()

function loggerOf(host) {
  if (!providers.has(host)) {
    const service = host.replace(/-\d+$/, '')
    const resource = resourceFromAttributes({ 'service.name': service, 'host.name': host, run })
    const exporter = new OTLPLogExporter()
    const processors = [new BatchLogRecordProcessor({ exporter, scheduledDelayMillis: 50 })]
    providers.set(host, new LoggerProvider({ resource, processors }))
  }
  return providers.get(host).getLogger('shop')
}

const withAll = (act) => Promise.all([...providers.values()].map(act))

let isStopping = false
process.once('SIGTERM', () => {
  isStopping = true
})

console.log(`logging the last hour, and then ${LINES} lines: ${link}&live=1`)
const nowMs = Date.now()
let [logged, left] = [0, Number(LINES)]
for (const line of shopLines(nowMs - HISTORY_MS, nowMs - FAILURE_AGE_MS)) {
  const { ms, host, level, body, attributes } = line
  if (isStopping || (ms > nowMs && left-- === 0)) break
  if (ms > Date.now()) await sleep(ms - Date.now())
  const severityNumber = SEVERITIES[level]
  loggerOf(host).emit({ timestamp: new Date(ms), severityNumber, body, attributes })
  if (++logged % FLUSH_LINES === 0) await withAll((provider) => provider.forceFlush())
}
await withAll((provider) => provider.shutdown())
console.log(`logged ${logged} lines: ${link}`)
