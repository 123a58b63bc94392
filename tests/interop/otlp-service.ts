// A service that logs so many lines through OpenTelemetry's SDK for Node.js. Only the environment says where to.
//
//   node tests/interop/otlp-service.ts LINES protobuf|json

import { OTLPLogExporter as JsonExporter } from '@opentelemetry/exporter-logs-otlp-http'
import { OTLPLogExporter as ProtobufExporter } from '@opentelemetry/exporter-logs-otlp-proto'
import { detectResources, envDetector } from '@opentelemetry/resources'
import { BatchLogRecordProcessor, LoggerProvider } from '@opentelemetry/sdk-logs'

const [lines, encoding] = process.argv.slice(2)
const exporter = encoding === 'json' ? new JsonExporter() : new ProtobufExporter()
const provider = new LoggerProvider({
  resource: detectResources({ detectors: [envDetector] }),
  processors: [new BatchLogRecordProcessor({ exporter })],
})
const logger = provider.getLogger('service')

for (let number = 0; number < Number(lines); number += 1) {
  logger.emit({ severityNumber: 13, body: `line ${Math.floor(number / 2)}` })
  // The SDK's queue holds 2,048 records, and drops what comes beyond.
  if (number % 500 === 499) await provider.forceFlush()
}
await provider.shutdown()
