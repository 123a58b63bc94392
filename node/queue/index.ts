// In the queue, the workers of a group share the events of a topic. Each event is processed once.
// This file adds the routes, the metrics and the state machine of the queue to the node.

import { Hono } from 'hono'
import type { Capability } from '../http/capability.ts'
import type { Env } from '../http/env.ts'
import type { Replicated } from '../machine/records/replicated-records.ts'
import { by, counter, gauge } from '../metrics/family.ts'
import { stackOf } from '../util/stack.ts'
import { DeferredCounts } from './local/deferred-counts.ts'
import { Messages } from './local/messages.ts'
import { QueueService } from './local/queue-service.ts'
import { Sweep } from './local/sweep.ts'
import { STATES } from './replicated/bundle.ts'
import { QUEUE_BYTES_MAX } from './replicated/limits.ts'
import { formatOf, namesPositions } from './replicated/ops.ts'
import { QueueMachine } from './replicated/queue-machine.ts'
import { figuresOf } from './routes/figures.ts'
import { groupRoutes } from './routes/group-routes.ts'
import { workerRoutes } from './routes/routes.ts'
import { stateRoutes } from './routes/state-routes.ts'
import { steeringRoutes } from './routes/steering-routes.ts'

export { withoutQuotes } from './local/quotes.ts'

export const queue: Capability & Replicated = {
  replicated: {
    create: (records) => new QueueMachine(records),
    bytesMax: QUEUE_BYTES_MAX,
    formatOf,
    namesPositions,
  },
  tags: { queue: 'Groups of workers share events: each event is worked on once.' },
  open(node) {
    const { backend, log, wallMs } = node
    const messages = new Messages(backend)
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
    const figures = () =>
      Promise.all(Array.from(machine.groups, (group) => figuresOf(group, api, wallMs())))
    const sweep = new Sweep(node, service, backlog)
    backend.onMoved(() => {
      sweep.tick().catch((error) => {
        // The store closes under a round that is still running. The next leader repeats it.
        if (backend.unready().includes('stopping')) return
        log.error('forgotten messages cannot be dropped', { cause: stackOf(error) })
      })
    })
    const api = { ...node, service, backlog, deferred, messages, sweep }
    return {
      routes: new Hono<Env>()
        .route('/', groupRoutes(api))
        .route('/', workerRoutes(api))
        .route('/', steeringRoutes(api))
        .route('/', stateRoutes(api)),
      metrics: {
        sekali_queue_messages: gauge(
          'Messages of all groups that are not done, by their state. Replicated.',
          () => {
            const groups = [...machine.groups]
            return by('state', STATES, (state) => [
              state,
              groups.reduce((sum, group) => sum + group.count(state), 0),
            ])
          },
        ),
        sekali_queue_groups: gauge(
          'Groups of workers. Replicated.',
          () => [...machine.groups].length,
        ),
        sekali_queue_oldest_waiting_seconds: gauge(
          'Time since the oldest waiting message of all groups was published. 0 if none waits.',
          async () => Math.max(0, ...(await figures()).map((group) => group.oldest_seconds ?? 0)),
        ),
        sekali_queue_group_messages: gauge(
          'Messages of each group that are not done, as GET /queue/groups has them.',
          async () =>
            (await figures()).flatMap(({ topic, group, ...counts }) =>
              by(
                'state',
                ['scheduled', 'waiting', 'held', 'retrying', 'dead'] as const,
                (state) => [state, counts[state] ?? 0],
              ).map(({ labels, value }) => ({ labels: { topic, group, ...labels }, value })),
            ),
        ),
        sekali_queue_group_oldest_waiting_seconds: gauge(
          'Time since the oldest waiting message of each group was published. 0 if none waits.',
          async () =>
            (await figures()).map(({ topic, group, oldest_seconds: oldest }) => {
              return { labels: { topic, group }, value: oldest ?? 0 }
            }),
        ),
        sekali_queue_group_oldest_unfinished_seconds: gauge(
          'The same for the oldest message that is waiting, held or retrying.',
          async () =>
            (await figures()).map(({ topic, group, oldest_unfinished_seconds: oldest }) => {
              return { labels: { topic, group }, value: oldest ?? 0 }
            }),
        ),
        sekali_queue_group_paused: gauge('1 for a group that is paused, otherwise 0.', () =>
          Array.from(machine.groups, ({ record: { topic, group, paused } }) => {
            return { labels: { topic, group }, value: paused ? 1 : 0 }
          }),
        ),
        sekali_queue_group_forgotten_total: counter(
          'Messages of each group whose events were forgotten before they were done.',
          async () =>
            (await figures()).map(({ topic, group, forgotten }) => {
              return { labels: { topic, group }, value: forgotten ?? 0 }
            }),
        ),
        sekali_queue_waiting_workers: gauge(
          'Workers that wait at this node for a message.',
          () => service.waitingWorkers,
        ),
      },
      close: () => service.close(),
    }
  },
}
