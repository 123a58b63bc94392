// The topics, groups and rules of the two workloads of jobs.

import type { Terms } from '../../../node/capabilities/retention/ops.ts'
import type { Kind } from './sim-job-desk.ts'

export interface Mix {
  readonly topics: readonly string[]
  readonly kinds: readonly Kind[]
  /** An operator sets one of these lists now and then. */
  readonly rules: readonly (readonly Terms[])[]
  /** Their ids may belong to other events by now, so nobody erases them by id. */
  readonly expiring: readonly string[]
  /** Shares: of the jobs that are due after the run, and of the steering that removes a group. */
  readonly far: number
  readonly removals: number
  /** Voters look so many times more often, so that their votes meet replays and new groups. */
  readonly looks: number
}

const RETRIES = { maxDeliveries: 3, retrySeconds: [1, 5] }
const BRIEF = { topic: 'jobs.brief', maxAgeSec: 6, maxIdAgeSec: 9 }

export const STEERED: Mix = {
  topics: ['jobs.a', 'jobs.a', 'jobs.b', 'jobs.brief'],
  kinds: [
    { topic: 'jobs.*', group: 'all', settings: RETRIES },
    { topic: 'jobs.a', group: 'by-source', settings: { ...RETRIES, order: 'source' } },
    {
      topic: 'jobs.*',
      group: 'late',
      start: 'now',
      settings: { ...RETRIES, order: 'topic', perKey: 2 },
    },
  ],
  rules: [[{ ...BRIEF, alsoUnfinished: true }], [BRIEF], []],
  expiring: [BRIEF.topic],
  far: 0.15,
  removals: 0.01,
  looks: 1,
}

const SPARED_TOPICS = ['jobs.a', 'jobs.b', 'jobs.c.x', 'jobs.c.y', 'jobs.d.x', 'jobs.free']

/** The groups overlap each other, and one reaches beyond the rule. */
export const SPARED: Mix = {
  topics: SPARED_TOPICS,
  kinds: [
    { topic: 'jobs.a', group: 'by-source', settings: { ...RETRIES, order: 'source' } },
    { topic: 'jobs.c.*', group: 'plain', settings: RETRIES },
    { topic: 'jobs.*.x', group: 'late', start: 'now', settings: RETRIES },
    { topic: '*.b', group: 'wide', settings: RETRIES },
  ],
  rules: [
    [{ topic: 'jobs.**', maxAgeSec: 1, maxIdAgeSec: 3 }],
    [{ topic: 'jobs.**', maxBytes: 300 }],
    [{ topic: 'jobs.**', maxAgeSec: 8, maxBytes: 300, maxIdAgeSec: 8 }],
    [
      { topic: 'jobs.**', maxAgeSec: 2, except: ['jobs.c.y'] },
      { topic: 'jobs.c.*', maxBytes: 200 },
    ],
  ],
  expiring: SPARED_TOPICS,
  far: 0.01,
  removals: 0.04,
  looks: 30,
}
