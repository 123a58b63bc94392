// In the queue, the workers of a group share the events of a topic. Each event is processed once.
// This file adds the routes, the metrics and the state machine of the queue to the node.

import { Hono } from 'hono'
import type { Capability } from '../../front/http/capability.ts'
import type { Env } from '../../front/http/env.ts'
import type { Replicated } from '../../machine/records/replicated-records.ts'
import { stackOf } from '../../util/stack.ts'
import { DeferredCounts } from './local/deferred-counts.ts'
import { Figures } from './local/figures.ts'
import { Messages } from './local/messages.ts'
import { QueueService } from './local/queue-service.ts'
import { Stalls } from './local/stalls.ts'
import { Sweep } from './local/sweep.ts'
import { QUEUE_BYTES_MAX } from './replicated/limits.ts'
import { namesPositions, quotes } from './replicated/ops.ts'
import { QueueMachine } from './replicated/queue-machine.ts'
import { groupRoutes, statsRoutes } from './routes/group-routes.ts'
import { queueMetrics } from './routes/metrics.ts'
import { workerRoutes } from './routes/routes.ts'
import { stateRoutes } from './routes/state-routes.ts'
import { steeringRoutes } from './routes/steering-routes.ts'

export { quotesForgotten, withoutQuotes } from './local/quotes.ts'

export const queue: Capability & Replicated = {
  replicated: {
    create: (records) => new QueueMachine(records),
    bytesMax: QUEUE_BYTES_MAX,
    namesPositions,
    quotes,
  },
  tags: {
    queue:
      'Groups of workers share events: each event goes to one worker at a time, until it is acknowledged.',
  },
  open(node) {
    const { backend, log } = node
    const messages = new Messages(backend, node.memory)
    const service = new QueueService({
      ...node,
      onFound: messages.keep,
      after: (ms, run) => setTimeout(run, ms).unref(),
      onFault(error) {
        log.error('a worker cannot be served', { cause: stackOf(error) })
      },
    })
    const { machine, backlog } = service
    const deferred = new DeferredCounts(backend.events, backlog)
    const stalls = new Stalls(machine, node)
    const figures = new Figures({
      ...node,
      backlog,
      deferred,
      stalls,
      bundles: service.machine.bundles,
    })
    const sweep = new Sweep(node, service, backlog)
    backend.onMoved(() => {
      stalls.tick()
      sweep.tick().catch((error) => {
        // The store closes under a round that is still running. The next leader repeats it.
        if (backend.unready().includes('stopping')) return
        log.error('forgotten messages cannot be dropped', { cause: stackOf(error) })
      })
    })
    const api = { ...node, service, backlog, figures, messages, sweep }
    return {
      routes: new Hono<Env>()
        .route('/', groupRoutes(api))
        .route('/', statsRoutes(api))
        .route('/', workerRoutes(api))
        .route('/', steeringRoutes(api))
        .route('/', stateRoutes(api)),
      metrics: queueMetrics(api),
      close: () => service.close(),
    }
  },
}
