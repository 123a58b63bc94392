// Takes logs in three protocols, and stores each record as an event.

import type { Capability } from '../../front/http/capability.ts'
import { Receiver } from './receiver.ts'
import { logsRoutes } from './routes.ts'
import { Tally } from './tally.ts'

export const logs: Capability = {
  tags: { logs: "Logs: OTLP/HTTP, Loki's push API, and plain lines." },
  open(node) {
    const tally = new Tally(node)
    return { routes: logsRoutes(node, new Receiver(node, tally)), metrics: tally.metrics() }
  },
}
