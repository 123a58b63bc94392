// Makes the cluster of `sekali start` have as many nodes as --nodes says. It grows by itself. It never
// shrinks, because a mistyped number would retire ids for good.

import { CommandError } from '../commands/common/args.ts'
import { addMember, currentMembersOf, membersOf, untilSettled } from './membership.ts'
import { refuseBusyNodes } from './ports.ts'
import type { ClusterProcesses } from './processes.ts'

/**
 * Begins to grow, and returns the ids that are not members yet. These may also be left from a start
 * that was interrupted. Null for `count` means the nodes that the data directory has.
 */
export async function planGrowth(
  cluster: ClusterProcesses,
  count: number | null,
): Promise<string[]> {
  // An old view could make a member look like an outsider, which would be retired. A plain restart
  // does without the confirmation, so that it also works while the leader cannot commit.
  const isResize = count !== null && count !== cluster.ids.length
  const all = await (isResize ? currentMembersOf(cluster) : membersOf(cluster))
  const isMember = (id: string) => all.some(({ node_id }) => node_id === id)
  const staying = cluster.ids.filter((id) =>
    all.some(({ node_id, membership }) => node_id === id && membership !== 'leaving'),
  )
  const outside = cluster.ids.filter((id) => !isMember(id))
  if (count === null) return outside
  if (staying.length > count) {
    const commands = staying.slice(count).map((id) => `\`sekali members remove ${id}\``)
    throw new CommandError(
      `${cluster.dataDir.path} has a cluster of ${staying.join(', ')}, which is more than --nodes ${count}. Nothing was changed. To shrink it, start without --nodes, and run ${commands.join(' and ')}`,
    )
  }
  for (const id of outside.splice(count - staying.length)) await cluster.retire(id)
  while (staying.length + outside.length < count) {
    outside.push(
      await startAnother(
        cluster,
        all.map(({ node_id }) => node_id),
      ),
    )
  }
  return outside
}

/** Resolves with the voters. A node that turns out to be removed is retired, and replaced if `count` says so. */
export async function grow(
  cluster: ClusterProcesses,
  planned: readonly string[],
  count: number | null,
): Promise<string[]> {
  for (const id of planned) {
    try {
      await addMember(cluster, id)
    } catch (error) {
      const wasRemoved = (error as Error).cause === 'id_was_removed' || !cluster.ids.includes(id)
      if (!wasRemoved) throw error
      await cluster.retire(id)
      return grow(cluster, await planGrowth(cluster, count), count)
    }
  }
  return untilSettled(cluster)
}

async function startAnother(cluster: ClusterProcesses, taken: readonly string[]): Promise<string> {
  const ports = cluster.nextPorts(taken)
  await refuseBusyNodes([ports])
  cluster.add(ports.id)
  cluster.start(ports.id)
  return ports.id
}
