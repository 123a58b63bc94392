// What `sekali members` reads from GET /cluster: the line that it prints, and whether a change is done.

import type { Overview } from '../../client/contract/overview.ts'
import type { Cluster, Member } from '../../client/contract/state.ts'

const NUMBERS = ['no', 'one', 'two', 'three', 'four', 'five', 'six', 'seven', 'eight', 'nine']
const counted = (count: number, noun: string): string =>
  `${NUMBERS[count] ?? count} ${noun}${count > 1 ? 's' : ''}`

/** Unlike `recently_active`, followers know this, too. */
const isConnected = ({ self, newest_log_format }: Member) => self || newest_log_format !== null
const votersOf = (size: number): number => size - 1 + (size % 2)
const failuresOf = (size: number): number => (votersOf(size) - 1) / 2

/** The voters that stay, and the learners that can be promoted. */
const eligible = ({ members }: Cluster): Member[] =>
  members.filter(
    (member) =>
      member.membership === 'voter' || (member.membership === 'learner' && isConnected(member)),
  )

export function membersLine({ members, may_fail }: Cluster): string {
  const parts = members.map((member) => {
    const note = member.leader ? ' (leader)' : isConnected(member) ? '' : ' (away)'
    return `${member.node_id} ${member.membership ?? 'voter'}${note}`
  })
  if (!members.some(({ leader }) => leader)) parts.push('no leader')
  else if (may_fail !== undefined) parts.push(`${counted(may_fail, 'node')} may fail`)
  return parts.join(' · ')
}

/** Null if the cluster survives as many failures without this node as with it. */
export function removalWarning(before: Cluster, id: string): string | null {
  const all = eligible(before)
  const left = all.filter(({ node_id }) => node_id !== id).length
  if (left === 0 || failuresOf(left) === failuresOf(all.length)) return null
  const rests = `${counted(votersOf(left), 'voter')} and one learner`
  const survives = `${counted(failuresOf(left), 'failure')} instead of ${NUMBERS[failuresOf(all.length)]}`
  return `without ${id}, the cluster rests as ${rests}, and survives ${survives}; add a node to get that back`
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
    if (lags || !isConnected(node)) return false
  }
  const voters = members.filter(({ membership }) => membership === 'voter').length
  // Adding a voter again changes nothing, also in a cluster that was founded with an even number.
  if (action === 'add' && voters === members.length) return true
  return voters === votersOf(eligible(cluster).length)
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
