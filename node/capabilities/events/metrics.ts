// The metrics about events: what the cluster has stored, what clients publish to this node, and how
// many clients follow new events here.

import { counter, gauge, type Metrics } from '../../front/metrics/family.ts'
import type { EventsApi } from './needs.ts'

export function metricsOfSearch({ backend, pages, lane }: EventsApi): Metrics {
  return {
    sekali_searches: gauge('Pages that go on in the search lane now.', () => pages.searches),
    sekali_search_seconds_total: counter(
      'Time that long searches and filtered streams have worked.',
      () => lane.ms / 1_000,
    ),
    sekali_search_blocks: gauge(
      'Blocks of 1,024 events: with columns, or waiting for them. Every search scans those that wait.',
      () =>
        Object.entries(backend.events.summaries()).map(([summary, value]) => ({
          labels: { summary },
          value,
        })),
    ),
    sekali_pack_bytes: gauge(
      'Bytes of the packed events: as they were published (logical), and compressed (stored).',
      () => {
        const { logicalBytes, storedBytes } = backend.events.packing()
        return [
          { labels: { size: 'logical' }, value: logicalBytes },
          { labels: { size: 'stored' }, value: storedBytes },
        ]
      },
    ),
    sekali_id_filter_fill_ratio: gauge(
      'How full the filter of ids is. Above 1, new ids need more reads; raise ID_FILTER_BYTES_MAX.',
      () => backend.events.idFilterFill,
    ),
    sekali_pack_pending_blocks: gauge(
      'Blocks of 1,024 events that wait to be packed, or for their columns.',
      () => backend.events.packing().pendingBlocks,
    ),
  }
}

export function metricsOfEvents({ backend, admission, memory, subscribers }: EventsApi): Metrics {
  const { events } = backend
  return {
    sekali_events_total: counter(
      'Events that went through the log, by their outcome. Replicated, so equal on all nodes.',
      () => {
        const { unique, duplicates, conflicts } = events.stats()
        return [
          { labels: { outcome: 'accepted' }, value: unique },
          { labels: { outcome: 'duplicate' }, value: duplicates - conflicts },
          { labels: { outcome: 'conflict' }, value: conflicts },
        ]
      },
    ),
    sekali_topics: gauge('Topics that hold events. Replicated.', () => events.stats().topicsTotal),
    sekali_publish_requests_total: counter(
      'Publishes that this node received.',
      () => admission.requests,
    ),
    sekali_publish_rejected_total: counter(
      'Publishes that this node refused, or whose outcome it does not know.',
      () => admission.rejected,
    ),
    sekali_publish_forwarded_total: counter(
      'Proposals that this node handed to the leader.',
      () => backend.process().forwarded,
    ),
    sekali_publish_pending_requests: gauge(
      'Publishes that wait for their outcome now.',
      () => admission.pending,
    ),
    sekali_publish_pending_requests_limit: gauge(
      'PENDING_REQUESTS_MAX: at this number, new publishes are refused with 429.',
      () => admission.pendingMax,
    ),
    sekali_publish_pending_bytes: gauge(
      'Bytes of the bodies of pending publishes, also of those that still arrive.',
      () => memory.bytes,
    ),
    sekali_publish_pending_bytes_limit: gauge(
      'PENDING_BYTES_MAX: at this number, new publishes are refused with 429.',
      () => memory.bytesMax,
    ),
    sekali_subscribers: gauge('Streams of GET /subscribe that are open.', () => subscribers.count),
    sekali_subscribers_behind: gauge(
      'Streams whose client reads more slowly than events arrive. They continue from the store.',
      () => subscribers.count - subscribers.liveCount,
    ),
  }
}
