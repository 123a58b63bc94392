// What background/packing.ts lets a node do. The third node never does it, so its store shows what the others must hold.

import { SekaliError } from '../../../client/errors.ts'
import type { Group } from '../../../node/group/group.ts'
import type { SimCluster } from '../world/sim-cluster.ts'
import { MS } from '../world/world.ts'

const PACK_EVERY_US = 150 * MS
const NEVER_PACKS = 'n3'

export function startPacking(cluster: SimCluster, goesOn: () => boolean): void {
  const { world } = cluster
  const { disk } = world.streams
  const packing = new WeakSet<Group>()
  const pack = async (running: Group) => {
    if (packing.has(running) || running.replica.rebuilding) return
    packing.add(running)
    await running.machine.maintenance.pack({ compactsNow: disk.chance(0.1) }).catch((error) => {
      if (!(error instanceof SekaliError)) world.fail(error)
    })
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
