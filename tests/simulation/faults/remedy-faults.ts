// Faults after which the repair needs a leader, while only nodes that need repair can be elected.

import { broken } from '../checks/broken.ts'
import type { SimNode } from '../world/sim-node.ts'
import type { Fault } from './faults.ts'
import { directed, type Scene } from './scene.ts'

/** In election timeouts. */
const INTACT_LEADS_WITHIN = 100

export const REMEDY_FAULTS = {
  'only nodes without a store have the newest entry': directed(10, (scene) => {
    const { cluster, leader, follower: intact } = scene
    if (!cluster.nodes.every(hasStore)) return
    intact.crash(scene.random.pick(['kill', 'power']))
    const { last } = cluster.memories.of(intact.id)
    scene.publish(leader, 1)
    scene.when(
      () => (leader.status()?.commit ?? 0) > last,
      () => loseStores(scene),
    )
  }),
} satisfies Record<string, Fault>

const hasStore = (node: SimNode): boolean =>
  !node.lacksStore && node.running?.replica.rebuilding === false

function loseStores(scene: Scene): void {
  const { cluster, leader, other, follower: intact, random } = scene
  for (const node of [leader, other]) node.crash('kill')
  // With one of them, the third node stays down.
  const struck = random.shuffle([leader, other]).slice(random.below(2))
  const { last } = intact.logDisk.held
  const continuesIntactLog = ({ logDisk: { held } }: SimNode) => held.first <= last
  if (!struck.every(continuesIntactLog)) return
  for (const node of struck) node.loseStore()
  for (const node of [...struck, intact]) scene.start(node, random.float())

  let isLed = false
  scene.endNotBefore(() => isLed && struck.every(hasStore))
  scene.when(
    () => cluster.nodes.some((node) => node.status()?.role === 'leader' && hasStore(node)),
    () => {
      isLed = true
    },
  )
  scene.at(INTACT_LEADS_WITHIN, () => {
    if (!isLed) broken('I19', `${intact.id} has a store, but no node with a store is elected`)
  })
}
