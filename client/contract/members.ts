// PUT and DELETE /members/ID: adding and removing nodes while the cluster runs.

import { z } from 'zod'
import { mayFailSchema, membershipSchema } from './state.ts'

/** Voters and learners together. */
export const MEMBERS_MAX = 9

/** The state when the change was stored. The leader then carries it out, one step at a time. */
export const memberChangeSchema = z
  .object({
    node_id: z.string(),
    membership: z.enum([...membershipSchema.exclude(['waiting']).options, 'removed']),
    voters: z.array(z.string()),
    may_fail: mayFailSchema,
  })
  .meta({ id: 'MemberChange' })

export type MemberChange = z.infer<typeof memberChangeSchema>
