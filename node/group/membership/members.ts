// Describes the members of the cluster, and how far each one is.

import type { Member } from '../../../client/contract/api/state.ts'
import type { Status } from '../../../raft/core/types.ts'
import type { FormatUpgrade } from '../format-upgrade.ts'
import type { Trouble } from './health.ts'
import type { Roll } from './roll.ts'

interface Addresses {
  readonly nodeId: string
  readonly clientUrl: (nodeId: string) => string | null
}

export function membersOf(
  status: Status,
  { nodeId, clientUrl }: Addresses,
  roll: Roll,
  formats: Pick<FormatUpgrade, 'newestOf'>,
  troubles: ReadonlyMap<string, Trouble>,
): Member[] {
  return roll.members.map((id) => ({
    node_id: id,
    url: clientUrl(id),
    peer_url: roll.peerUrlOf(id) ?? '',
    membership: roll.membershipOf(id),
    self: id === nodeId,
    leader: id === status.leader,
    newest_log_format: formats.newestOf(id),
    ...(id === nodeId ? ownProgress(status) : peerProgress(status, id)),
    ...healthOf(troubles.get(id)),
  }))
}

function healthOf(trouble?: Trouble): Pick<Member, 'health' | 'unreachable_from'> {
  if (trouble === undefined) return { health: 'healthy' }
  return { health: trouble.health, ...(trouble.from && { unreachable_from: trouble.from }) }
}

type Progress = Pick<Member, 'state' | 'match_index' | 'lag' | 'counts' | 'recently_active'>

function ownProgress({ id, commit, applied, last, standing, voters }: Status): Progress {
  return {
    state: 'replicate',
    match_index: last.index,
    lag: Math.max(0, commit - applied),
    counts: standing === 'member' && voters.includes(id),
    recently_active: true,
  }
}

/** Raft learns of a new learner with the next tick. */
const UNSEEN = { state: 'unknown', match: 0, counts: false, recentlyActive: false } as const

function peerProgress({ commit, peers }: Status, id: string): Progress {
  const peer = peers.find(({ node }) => node === id) ?? UNSEEN
  const { state, match, counts, recentlyActive } = peer
  const known = match > 0
  return {
    state,
    match_index: known ? match : null,
    lag: known ? Math.max(0, commit - match) : null,
    counts,
    recently_active: recentlyActive,
  }
}
