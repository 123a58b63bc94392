// GET /overview: the whole cluster as one node knows it, for people. Each report of another node has
// its age, so old data is never shown as new.
//
// Times are ages in milliseconds, measured by the node that answers. So the clocks of the nodes
// need not agree.

import { z } from 'zod'
import { copyProgressSchema } from './copy-progress.ts'
import {
  countFields,
  digestSchema,
  healthFields,
  mayFailSchema,
  membershipSchema,
  progressFields,
  roleSchema,
  standingSchema,
} from './state.ts'

const count = z.int().nonnegative()
const ageMs = z.number().nonnegative()

export const nodeReportSchema = z
  .object({
    ...progressFields,
    ...countFields,
    standing: standingSchema,
    rebuilding: z.boolean().meta({ description: 'Another node is filling its store again.' }),
    ready: z
      .boolean()
      .optional()
      .meta({ description: 'True if it can serve requests. Absent while it restores a backup.' }),
    digest: digestSchema.meta({ description: 'At applied_index.' }),
    state_digest: digestSchema,
    fsync: z.boolean(),
    copy: copyProgressSchema.optional(),
    // Network file systems report exabytes, which are no safe integer.
    disk_free_bytes: z.number().nonnegative().optional(),
    packed: z.object({ logical_bytes: count, stored_bytes: count }).optional().meta({
      description:
        'Its packed events: their size as they were published, and compressed. Absent while it restores a backup.',
    }),
  })
  .meta({ id: 'NodeReport', description: 'The report of a node about itself, at one moment.' })

export const overviewNodeSchema = z
  .object({
    node_id: z.string(),
    url: z
      .string()
      .nullable()
      .meta({ description: 'The URL for clients. Null until the node has told it.' }),
    self: z.boolean(),
    report: nodeReportSchema.nullable().meta({
      description: 'The latest report. Null if none has come since the answering node was started.',
    }),
    age_ms: ageMs
      .nullable()
      .meta({ description: 'How long ago the report came. 0 for the answering node itself.' }),
    linked: z.boolean().meta({
      description: 'True if it is connected to the answering node. Also true for that node itself.',
    }),
    fresh: z.boolean().meta({
      description:
        'True if it is connected and its report is new. Otherwise, the report may be out of date.',
    }),
    lag: count.nullable().meta({
      description:
        'How many committed entries it lacks, according to the leader. Null if nobody knows.',
    }),
    counts: z.boolean().meta({ description: 'True if it votes and counts towards a majority.' }),
    membership: membershipSchema,
    ...healthFields,
    digest_check: z
      .object({
        verdict: z.enum(['equal', 'differs']),
        index: count.meta({ description: 'The applied index to which both digests belong.' }),
        age_ms: ageMs.meta({ description: 'How long ago it reported that digest.' }),
      })
      .nullable()
      .meta({
        description:
          'Compares its digest with that of the answering node. Null if this has not happened yet.',
      }),
    reports_ignored: count.meta({ description: 'How many of its reports could not be read.' }),
  })
  .meta({ id: 'OverviewNode' })

export const leadershipSchema = z
  .object({
    term: count,
    leader_id: z.string().nullable(),
    role: roleSchema.meta({ description: 'The role of the answering node.' }),
    age_ms: ageMs.meta({ description: 'How long ago this began. It lasted until the next item.' }),
  })
  .meta({ id: 'Leadership' })

const perSecond = z.array(z.number().nonnegative().nullable())

export const ratesSchema = z
  .object({
    interval_ms: z.int().positive(),
    age_ms: ageMs.meta({ description: 'Since the last interval ended.' }),
    accepted: perSecond,
    duplicates: perSecond,
  })
  .meta({
    id: 'Rates',
    description:
      'Events per second that this node has applied, the oldest value first. Null if it did not run.',
  })

export const overviewSchema = z
  .object({
    node_id: z.string(),
    term: count,
    leader_id: z.string().nullable(),
    topics_total: count,
    nodes: z.array(overviewNodeSchema).meta({ description: 'Voters and learners.' }),
    voters: z.array(z.string()).meta({
      description: 'Those of a majority, also if they are leaving.',
    }),
    may_fail: mayFailSchema,
    waiting: z.array(z.string()).optional().meta({
      description: 'Nodes that are connected, but not added.',
    }),
    leadership: z.array(leadershipSchema).meta({
      description: 'Terms and leaders as the answering node saw them, oldest first.',
    }),
    rates: ratesSchema,
    control_url: z.string().nullable().meta({
      description:
        'Accepts POST /nodes/{id}/kill and /nodes/{id}/restart. Only a cluster of `sekali start` has this address.',
    }),
  })
  .meta({ id: 'Overview' })

export type NodeReport = z.infer<typeof nodeReportSchema>
export type OverviewNode = z.infer<typeof overviewNodeSchema>
export type Leadership = z.infer<typeof leadershipSchema>
export type Rates = z.infer<typeof ratesSchema>
export type Overview = z.infer<typeof overviewSchema>
