// The part of a node for events: clients publish events, read them, and follow new ones. The other
// parts of the node may import only what this file exports.

import { Load } from '../../background/pace.ts'
import type { Capability, Opened } from '../../front/http/capability.ts'
import { DuplicateCounts } from '../../machine/records/duplicate-counts.ts'
import type { Replicated } from '../../machine/records/replicated-records.ts'
import { Losses } from './follow/losses.ts'
import { Subscribers } from './follow/subscribers.ts'
import { metricsOfEvents, metricsOfSearch } from './metrics.ts'
import { eventsRoutes } from './routes.ts'
import { scrapeRoutes } from './scrape/routes.ts'
import { SearchLane } from './search/lane.ts'
import { Pages } from './search/pages.ts'
import { searchRoutes } from './search/routes.ts'

export type { Admission } from '../../front/admission/admission.ts'
export type { Expired, Survey } from '../../machine/events/survey.ts'
export { type EncodedEvents, receivedAtMsOf } from '../../machine/formats/command.ts'
export { messageJson } from '../../machine/formats/event-json.ts'
export { eventKey } from '../../machine/formats/event-key.ts'
export type { EntryOutcome, EntryResult } from '../../machine/formats/results.ts'
export { PAGE_BYTES_MAX } from '../../machine/queries/queries.ts'
export type { EventReader, RenderEvent } from '../../machine/queries/types.ts'

interface OpenedEvents extends Opened {
  readonly subscribers: Subscribers
}

/** Room for one number for each of NODE_IDS_MAX nodes. */
const COUNTS_BYTES_MAX = 128 * 1024

export const events: Capability<OpenedEvents> & Replicated = {
  replicated: {
    create: (records) => new DuplicateCounts(records),
    bytesMax: COUNTS_BYTES_MAX,
  },
  tags: {
    publish: 'Bringing events in.',
    read: 'Reading what was accepted. Answers are the state of the node asked, unless the query wants more.',
  },
  open(node) {
    const { backend, monotonicMs, log, limits, memory, turns } = node
    const applied = {
      get appliedIndex() {
        return backend.standing().appliedIndex
      },
    }
    const lane = new SearchLane(new Load(applied, monotonicMs), monotonicMs)
    const subscribers = new Subscribers({
      backend,
      lane,
      turns,
      monotonicMs,
      subscribersMax: limits.subscribersMax,
      descriptors: node.descriptors,
      isMemoryFull: () => memory.full,
      log,
    })
    backend.countAsWaiting(() => subscribers.count)
    const api = {
      ...node,
      subscribers,
      losses: new Losses(backend.events),
      lane,
      pages: new Pages({ events: backend.events, memory, monotonicMs, turns, lane }),
    }
    return {
      subscribers,
      routes: eventsRoutes(api).route('/', searchRoutes(api)).route('/', scrapeRoutes(api)),
      metrics: { ...metricsOfEvents(api), ...metricsOfSearch(api) },
      close: () => subscribers.close(),
    }
  },
}
