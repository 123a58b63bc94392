// Takes logs from OpenTelemetry's exporters and the Collector, and stores each record as an event.

import type { Capability } from '../http/capability.ts'
import { Receiver } from './receiver.ts'
import { logsRoutes } from './routes.ts'
import { Tally } from './tally.ts'

export const logs: Capability = {
  tags: { logs: 'Logs from OpenTelemetry, over OTLP/HTTP.' },
  open(node) {
    const tally = new Tally(node)
    return { routes: logsRoutes(new Receiver(node, tally)), metrics: tally.metrics() }
  },
}
