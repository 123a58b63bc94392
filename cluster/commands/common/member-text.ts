// What `sekali members` reads from GET /cluster: the line that it prints, and whether a change is done.

import { votersFor } from '../../../client/contract/api/members.ts'
import type { Overview } from '../../../client/contract/api/overview.ts'
import type { Cluster, Member, Membership } from '../../../client/contract/api/state.ts'
import { copyText } from './copy-display.ts'

const NUMBERS = ['no', 'one', 'two', 'three', 'four', 'five', 'six', 'seven', 'eight', 'nine']
const counted = (count: number, noun: string): string =>
  `${NUMBERS[count] ?? count} ${noun}${count > 1 ? 's' : ''}`

const failuresOf = (voters: number): number => Math.floor((voters - 1) / 2)
const having = ({ members }: Cluster, ...kinds: Membership[]): Member[] =>
  members.filter(({ membership }) => kinds.includes(membership))

export function membersLine(cluster: Cluster): string {
  const { members, may_fail, copies, duplicate_ids = [] } = cluster
  const parts = members.map((member) => {
    const notes = [...(member.leader ? ['leader'] : []), ...troubleOf(member, cluster)]
    const note = notes.length === 0 ? '' : ` (${notes.join(', ')})`
    return `${member.node_id} ${member.membership}${note}`
  })
  for (const { node_id, peer_url } of duplicate_ids)
    parts.push(`a second ${node_id} waits at ${peer_url}`)
  if (!members.some(({ leader }) => leader)) parts.push('no leader')
  else parts.push(`${counted(may_fail, 'node')} may fail`)
  if (copies === 1) parts.push('one disk acknowledges')
  return parts.join(' · ')
}

function troubleOf(member: Member, { node_id }: Cluster): string[] {
  const { unreachable_from: from, peer_url, health = 'healthy' } = member
  if (health === 'healthy' || health === 'no_leader') return []
  if (health !== 'unreachable')
    return [member.copy ? `${health}, ${copyText(member.copy)}` : health]
  // The address is the one that the responding node dials.
  return [`${from} cannot reach it${from === node_id && peer_url ? ` at ${peer_url}` : ''}`]
}

/** Null if the cluster survives as many failures without this node as with it. */
export function removalWarning(before: Cluster, id: string): string | null {
  const all = having(before, 'voter', 'learner')
  const left = all.filter(({ node_id }) => node_id !== id).length
  const [was, will] = [all.length, left].map((size) => votersFor(size, before.voters_min)) as [
    number,
    number,
  ]
  if (left === 0 || will === was) return null
  const rests = `${counted(will, 'voter')}${left > will ? ' and one learner' : ''}`
  const effect =
    will === 1
      ? 'acknowledges on one disk'
      : `survives ${counted(failuresOf(will), 'failure')} instead of ${NUMBERS[failuresOf(was)]}`
  return `without ${id}, the cluster rests as ${rests}, and ${effect}; add a node to get that back`
}

/** Null unless a leaving voter keeps its place for learners that are not healthy. */
export function successorNotice(cluster: Cluster, id: string): string | null {
  const late = having(cluster, 'learner').filter((member) => member.health !== 'healthy')
  const keepsPlace = having(cluster, 'leaving').some(({ node_id }) => node_id === id)
  if (late.length === 0 || !keepsPlace || cluster.leader === null) return null
  const names = late.map((member) => `${member.node_id} (${troubleOf(member, cluster)})`).join(', ')
  const giveUp = late.map(({ node_id }) => `\`sekali members remove ${node_id}\``).join(' and ')
  return `${id} stays a voter until a successor is promoted, and waits for ${names}. Add another node, or give up with ${giveUp}; the cluster then has fewer voters`
}

/** True if the leader has no step left. `commitIndex`: an added node must have the log up to there. */
export function isAtRest(
  cluster: Cluster,
  action: 'add' | 'remove',
  id: string,
  commitIndex: number,
): boolean {
  const members = cluster.members.filter(({ membership }) => membership !== 'waiting')
  const node = members.find(({ node_id }) => node_id === id)
  if (cluster.leader === null || (node === undefined) === (action === 'add')) return false
  if (members.some(({ membership }) => membership === 'leaving')) return false
  if (node?.membership === 'learner') {
    const lags = cluster.role === 'leader' && (node.match_index ?? 0) < commitIndex
    if (lags || node.health !== 'healthy') return false
  }
  const voters = having(cluster, 'voter').length
  // Adding a voter again changes nothing, also in a cluster that was founded with an even number.
  if (action === 'add' && voters === members.length) return true
  const sound = having(cluster, 'learner').filter((member) => member.health === 'healthy').length
  const { voters_min = 1 } = cluster
  return (
    voters >= votersFor(voters + sound, voters_min) &&
    voters <= votersFor(members.length, voters_min)
  )
}

/** True if the node itself reports that it has applied the log up to `commitIndex`. */
export function hasCaughtUp({ nodes }: Overview, id: string, commitIndex: number): boolean {
  const node = nodes.find(({ node_id }) => node_id === id)
  if (!node?.fresh || node.report === null) return false
  return !node.report.rebuilding && node.report.applied_index >= commitIndex
}

/** True if this node has responded, is leaving, and has left the voters: it will soon exit. */
export function isRetired({ node_id, standing, members }: Cluster, id: string): boolean {
  const own = members.find(({ self }) => self)
  // With another standing, a voter does not count either.
  return node_id === id && standing === 'member' && own?.membership === 'leaving' && !own.counts
}
