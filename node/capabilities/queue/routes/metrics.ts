// The metrics of the queue. One scrape counts each group once.

import { setTimeout } from 'node:timers/promises'
import { by, counter, gauge, type Metrics, type Sample } from '../../../front/metrics/family.ts'
import type { GroupFigures } from '../local/figures.ts'
import type { QueueApi } from '../local/queue-service.ts'
import { STATES } from '../replicated/bundle.ts'

/** A scrape waits so long for the count of a group over many topics. */
const PATIENCE_MS = 1_000
const SHOWN_STATES = ['scheduled', 'waiting', 'held', 'retrying', 'dead'] as const

type Labelled = GroupFigures & { readonly labels: { topic: string; group: string } }

export function queueMetrics(api: QueueApi): Metrics {
  const { machine } = api.service
  let ofScrape: Promise<Labelled[]> | undefined
  const figures = (): Promise<Labelled[]> => {
    queueMicrotask(() => {
      ofScrape = undefined
    })
    ofScrape ??= figuresOfAll(api)
    return ofScrape
  }
  const ofEach =
    (name: 'oldest_seconds' | 'oldest_unfinished_seconds' | 'forgotten') =>
    async (): Promise<Sample[]> =>
      (await figures()).map((group) => ({ labels: group.labels, value: group[name] ?? 0 }))
  return {
    sekali_queue_messages: gauge(
      'Messages of all groups that are not done, by their state. Replicated.',
      () =>
        by('state', STATES, (state) => [
          state,
          [...machine.groups].reduce((sum, group) => sum + group.count(state), 0),
        ]),
    ),
    sekali_queue_groups: gauge('Groups of workers. Replicated.', () => [...machine.groups].length),
    sekali_queue_oldest_waiting_seconds: gauge(
      'Time since the oldest waiting message of all groups began to wait. 0 if none waits.',
      async () => Math.max(0, ...(await figures()).map((group) => group.oldest_seconds ?? 0)),
    ),
    sekali_queue_group_messages: gauge(
      'Messages of each group that are not done, as GET /queue/groups has them.',
      async () =>
        (await figures()).flatMap((group) =>
          SHOWN_STATES.map((state) => ({
            labels: { ...group.labels, state },
            value: group[state] ?? 0,
          })),
        ),
    ),
    sekali_queue_group_oldest_waiting_seconds: gauge(
      'Time since the oldest waiting message of each group began to wait. 0 if none waits.',
      ofEach('oldest_seconds'),
    ),
    sekali_queue_group_oldest_unfinished_seconds: gauge(
      'The same for the oldest message that is waiting, held or retrying.',
      ofEach('oldest_unfinished_seconds'),
    ),
    sekali_queue_group_paused: gauge('1 for a group that is paused, otherwise 0.', () =>
      Array.from(machine.groups, ({ record: { topic, group, paused } }) => {
        return { labels: { topic, group }, value: paused ? 1 : 0 }
      }),
    ),
    sekali_queue_group_forgotten_total: counter(
      'Messages of each group whose events were forgotten before they were done.',
      ofEach('forgotten'),
    ),
    sekali_queue_waiting_workers: gauge(
      'Workers that wait at this node for a message.',
      () => api.service.waitingWorkers,
    ),
  }
}

/** Without the groups that are not counted yet: their counters would seem to jump later. */
async function figuresOfAll({ service, figures }: QueueApi): Promise<Labelled[]> {
  const impatience = setTimeout(PATIENCE_MS, null, { ref: false })
  const all = await Promise.all(
    Array.from(service.machine.groups, async (group) => ({
      labels: { topic: group.record.topic, group: group.record.group },
      ...(await figures.of(group, impatience)),
    })),
  )
  return all.filter(({ counted_at }) => counted_at !== null)
}
