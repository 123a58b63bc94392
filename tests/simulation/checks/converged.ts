// When a set of nodes is at rest.

import type { SimNode } from '../world/sim-node.ts'

/**
 * One leader whom all know, everybody has applied all there is, and nothing more is on its way: no
 * answer, no write (one that hangs ends its process later), no end of a process that is stopping.
 */
export function converged(nodes: readonly SimNode[]): boolean {
  if (!nodes.every((node) => node.isIdle && node.writingSinceUs === null)) return false
  if (nodes.some((node) => node.storeDisk.isDamaged || node.running!.replica.rebuilding))
    return false
  const statuses = nodes.map((node) => node.running!.replica.glance())
  const leader = statuses.find((status) => status.role === 'leader')
  if (leader === undefined) return false
  return statuses.every(
    (status) =>
      status.leader === leader.id &&
      (status.standing === 'member' || !leader.voters.includes(status.id)) &&
      status.pendingProposals === 0 &&
      status.last.index === leader.last.index &&
      status.applied === leader.last.index,
  )
}
