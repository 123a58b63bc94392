// POST /cluster founds a cluster. PUT and DELETE /members/ID add and remove nodes while it runs.

import { z } from 'zod'
import { type Member, mayFailSchema, membershipSchema } from './state.ts'

/** Voters and learners together. */
export const MEMBERS_MAX = 9

/**
 * How many of these members vote. An even number of voters survives no more failures than the odd
 * number below it. But one voter acknowledges on one disk, so only a growing cluster has `votersMin` 1.
 */
export function votersFor(members: number, votersMin: number): number {
  return Math.max(members - 1 + (members % 2), Math.min(members, votersMin))
}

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

export const foundingSchema = z
  .object({
    outcome: z.enum(['founded', 'exists']).meta({
      description: 'With `exists`, the request has changed nothing.',
    }),
  })
  .meta({ id: 'Founding' })

export type Founding = z.infer<typeof foundingSchema>

/** For how long after a change a node sends the members with its responses. */
export const MEMBER_NEWS_MS = 60_000

/** In a stream, this is followed by the applied index, a space and the list. It is a comment. */
export const MEMBERS_LINE = ': members '

type Address = Pick<Member, 'node_id' | 'url'>

/** Printable ASCII. The URL is empty until the node has told it. */
export function memberListText(members: readonly Address[]): string {
  const href = (url: string | null) => (url !== null && URL.canParse(url) ? new URL(url).href : '')
  return members.map(({ node_id, url }) => `${node_id}=${href(url)}`).join(' ')
}

export function parseMemberList(text: string): Address[] {
  const pairs = [...text.matchAll(/(?:^|\s)([^\s=]+)=(\S*)/g)]
  return pairs.map(([, id, url]) => ({ node_id: id!, url: url || null }))
}
