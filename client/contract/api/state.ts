// What a node says about itself and the cluster: statistics, digest, members, health.
//
// Replicated values (counters, topics, last_position, digest) are equal on all nodes with the same
// applied_index. Values that a node counts for itself are under `node`.

import { z } from 'zod'
import { copyProgressSchema } from './copy-progress.ts'
import { freshnessQuerySchema } from './read.ts'
import { shardSchema } from './shards.ts'

const count = z.int().nonnegative()

export const ROLES = ['leader', 'follower', 'candidate', 'preCandidate'] as const
export const roleSchema = z.enum(ROLES)
export type Role = z.infer<typeof roleSchema>

export const standingSchema = z.enum(['member', 'forming', 'suspect']).meta({
  description: 'A suspect has lost data. It does not vote until it has copied everything.',
})

/** 128 bits in hexadecimal: a checksum of everything that is stored. */
export const digestSchema = z.string().regex(/^[0-9a-f]{32}$/)

/** What a node knows about the leader and the log. */
export const progressFields = {
  role: roleSchema,
  term: count,
  leader_id: z.string().nullable(),
  commit_index: count,
  applied_index: count,
  last_position: count,
  uptime_seconds: z.number().nonnegative(),
}

/** How many events were published. */
export const countFields = {
  received: count,
  unique_processed: count,
  duplicate_dropped: count,
  conflicts: count,
}

export const statsSchema = z
  .object({
    node_id: z.string(),
    shard: shardSchema.optional().meta({
      description: 'With this field, all figures are those of one shard.',
    }),
    ...progressFields,
    ...countFields,
    dedup_rate_percent: z.number().min(0).max(100),
    topics: z
      .array(z.string())
      .meta({ description: 'The first topics by name. topics_total has the number of all.' }),
    topics_total: count,
    digest: digestSchema.meta({ description: 'Of all events.' }),
    state_digest: digestSchema.meta({
      description:
        'The digest of everything that can change, such as locks. It is equal on all nodes with the same applied_index.',
    }),
    fsync: z.boolean().meta({ description: 'If false, a power cut can lose acknowledged events.' }),
    node: z
      .object({
        requests: count.meta({ description: 'Publishes that this node received since its start.' }),
        rejected: count.meta({ description: 'Publishes refused or failed since the start.' }),
        forwarded: count.meta({
          description: 'Proposals that this node has passed to the leader.',
        }),
        pending: count.meta({ description: 'Publishes that wait for their outcome now.' }),
        unlogged_duplicates: count.optional().meta({
          description:
            'Only with QUICK_DUPLICATES: so many of `received` and `duplicate_dropped` are not replicated yet. It is 0 unless the log is stalled.',
        }),
        standing: standingSchema,
        last_entry: z.object({ term: count, index: count }).optional().meta({
          description:
            'The end of the Raft log. Of two logs, the newer has the higher term, or else the higher index.',
        }),
        diverged_from: z.string().optional().meta({
          description:
            'A peer with another history. This node keeps its data, and serves at most a local backup.',
        }),
        differing_files: z.array(z.string()).optional().meta({
          description:
            'CLIENTS_FILE or HOOKS_FILE, if its content at this node is not that of most connected voters.',
        }),
        disk_low: z.boolean().optional().meta({
          description:
            'The disk has less room than DISK_RESERVE_BYTES, so this node gets no new events.',
        }),
        scrub: z
          .object({
            last_end: z.iso.datetime().nullable().meta({
              description: 'When the node last finished a round without finding damage.',
            }),
            progress: z.number().min(0).max(1).meta({
              description: 'The part of the events that the present round has read.',
            }),
            damage_found: count.meta({
              description:
                'How often the node found damage since its start, and built its store again.',
            }),
          })

          .meta({
            description: 'The node reads its whole store again and again, to find damage.',
          }),
        event_loop_delay_ms: z
          .object({
            p50: z.number().nonnegative(),
            p99: z.number().nonnegative(),
            max: z.number().nonnegative(),
          })

          .meta({
            description: 'How late timers were in the last minute.',
          }),
      })
      .meta({ description: 'Values of this node only. They are not replicated.' }),
  })
  .meta({ id: 'Stats' })

export const digestQuerySchema = z.object({
  index: count.optional().meta({
    description: 'A recent applied index. Without it, the answer is for the present one.',
  }),
  ...freshnessQuerySchema.shape,
})

export const digestAnswerSchema = z
  .object({
    index: count,
    digest: digestSchema.meta({ description: 'Of all events.' }),
    state_digest: digestSchema.meta({
      description: 'The digest of everything that can change, such as locks.',
    }),
  })
  .meta({ id: 'Digest' })

export const membershipSchema = z.enum(['voter', 'learner', 'leaving', 'waiting']).meta({
  description:
    'A learner replicates and serves reads, but does not vote. A waiting node is connected, but not added.',
})
export type Membership = z.infer<typeof membershipSchema>

export const mayFailSchema = count.meta({
  description: 'How many more voters may fail now before the cluster loses its majority.',
})

const copiesSchema = count.meta({
  description: 'On how many disks a write is, at least, when it is acknowledged.',
})

export const memberHealthSchema = z
  .enum(['healthy', 'away', 'unreachable', 'suspect', 'behind', 'stopping', 'no_leader'])
  .meta({
    description:
      'A member is healthy if the leader replicates to it and it stores. away: it does not respond. ' +
      'unreachable: the voter in `unreachable_from` cannot connect to it. suspect: it has lost data. ' +
      'behind: it catches up, or its disk is slow or full. no_leader: no leader is there to tell.',
  })
export type MemberHealth = z.infer<typeof memberHealthSchema>

export const healthFields = {
  /** A waiting node has none. */
  health: memberHealthSchema.optional(),
  unreachable_from: z.string().optional(),
}

export const memberSchema = z
  .object({
    node_id: z.string(),
    /** The URL for clients. Null until the node has told it. */
    url: z.string().nullable(),
    peer_url: z.string(),
    self: z.boolean(),
    leader: z.boolean(),
    state: z.enum(['probe', 'replicate', 'snapshot', 'unknown']).meta({
      description:
        'How the leader sends entries to it. This is unknown if the answering node does not lead.',
    }),
    match_index: count
      .nullable()
      .meta({ description: 'The last entry that it certainly has on its disk.' }),
    lag: count.nullable().meta({ description: 'How many committed entries it lacks.' }),
    newest_log_format: count.nullable().meta({
      description: 'The newest log format that its release knows. Null while it is not connected.',
    }),
    counts: z.boolean().meta({ description: 'True if it votes and counts towards a majority.' }),
    recently_active: z.boolean(),
    membership: membershipSchema,
    ...healthFields,
    copy: copyProgressSchema.optional(),
  })
  .meta({ id: 'Member' })

export const clusterSchema = z
  .object({
    node_id: z.string(),
    role: roleSchema,
    term: count,
    leader: z.object({ node_id: z.string(), url: z.string().nullable() }).nullable(),
    standing: standingSchema,
    commit_index: count,
    applied_index: count,
    log_format: count.meta({
      description: 'The version of the log format that the cluster uses. It never falls.',
    }),
    members: z.array(memberSchema),
    may_fail: mayFailSchema,
    copies: copiesSchema,
    voters_min: count.meta({
      description:
        'Two members are one voter and a learner if this is 1, and two voters if it is 2.',
    }),
    duplicate_ids: z
      .array(z.object({ node_id: z.string(), peer_url: z.string() }))
      .optional()
      .meta({
        description:
          'Empty nodes that are connected under the id of a member, but from another address. They get no data.',
      }),
    shard: shardSchema.optional().meta({
      description: 'Which topics this cluster stores. Without this field, it stores all.',
    }),
  })
  .meta({ id: 'Cluster' })

export const readinessQuerySchema = z.object({
  leader: z.enum(['1', 'true', '0', 'false']).optional().meta({
    description:
      'With 1, the node is ready only if it leads. This is for load balancers that send writes to the leader.',
  }),
  verbose: z.string().optional().meta({ description: 'This parameter has no effect.' }),
})

/** The reasons why a node should get no requests. If there is none, it is ready. */
export const UNREADY_REASONS = ['no_leader', 'rebuilding', 'behind', 'stopping'] as const

export const healthSchema = z
  .object({
    status: z.enum(['healthy', 'unhealthy']),
    reasons: z.array(z.enum(UNREADY_REASONS)),
    node_id: z.string(),
    ...progressFields,
  })
  .meta({ id: 'Health' })

export const livenessSchema = z.object({ status: z.literal('alive') }).meta({ id: 'Liveness' })

export type Stats = z.infer<typeof statsSchema>
export type DigestAnswer = z.infer<typeof digestAnswerSchema>
export type Member = z.infer<typeof memberSchema>
export type Cluster = z.infer<typeof clusterSchema>
export type UnreadyReason = (typeof UNREADY_REASONS)[number]
export type Health = z.infer<typeof healthSchema>
