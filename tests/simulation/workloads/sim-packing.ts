// What background/packing.ts lets a node do. The third node never does it, so its store shows what the others must hold.

import { SekaliError } from '../../../client/errors.ts'
import type { Group } from '../../../node/group/group.ts'
import { broken } from '../checks/broken.ts'
import type { SimCluster } from '../world/sim-cluster.ts'
import { MS } from '../world/world.ts'

const PACK_EVERY_US = 150 * MS
const NEVER_PACKS = 'n3'

const COUNTED_POSITIONS = 300

/** Columns count what a reader gets. Events may be forgotten meanwhile, so it reads before and after. */
async function checkCount({ machine }: Group): Promise<void> {
  const { generation, cuts } = machine
  const upTo = machine.stats().lastPosition
  const query = { order: 'asc', after: Math.max(0, upTo - COUNTED_POSITIONS), upTo } as const
  const hasLoans = !cuts.borrowed.isEmpty
  const counts = [0, 0, 0]
  for (const place of counts.keys()) {
    const add = (count) => {
      counts[place] += count
      return 'go on'
    }
    const fold = {
      query: () => 'masks',
      add: ({ masks }) => add(masks.reduce((sum, { count }) => sum + count, 0)),
    }
    await machine.scan(query, { event: () => add(1), ...(place === 1 && { fold }) })
  }
  // A rebuild loses events for a while, and a snapshot ends the loans.
  if (generation !== machine.generation || hasLoans) return
  if (counts[0] < counts[1] || counts[1] < counts[2])
    broken('retention', `events, columns and events count ${counts} up to ${upTo}`)
}

export function startPacking(cluster: SimCluster, goesOn: () => boolean): void {
  const { world } = cluster
  const { disk } = world.streams
  const packing = new WeakSet<Group>()
  const pack = async (running: Group) => {
    if (packing.has(running) || running.replica.rebuilding) return
    packing.add(running)
    try {
      await running.machine.maintenance.pack({ compactsNow: disk.chance(0.1) })
      if (disk.chance(0.3)) await checkCount(running)
    } catch (error) {
      if (!(error instanceof SekaliError)) world.fail(error)
    }
    packing.delete(running)
  }
  const packSoon = () =>
    world.after(disk.exponential(PACK_EVERY_US), 'pack', () => {
      if (!goesOn()) return
      const node = disk.pick(cluster.nodes)
      const { id, running, process } = node
      const mayPack = running !== null && id !== NEVER_PACKS
      if (mayPack) process.enter(() => void pack(running))
      packSoon()
    })
  packSoon()
}
