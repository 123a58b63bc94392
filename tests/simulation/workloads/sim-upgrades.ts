// An operator who brings a newer release to the nodes, one after the other, and sometimes puts the
// older one back; and clients that ask for what only the newer one can do.
//
// Nothing of the newest format may be proposed before the cluster is raised to it. And no leader may raise
// it while a node runs the older release, unless that node has only just come back with it.

import { SekaliError } from '../../../client/errors.ts'
import { openEntry } from '../../../node/machine/formats/entry.ts'
import { NEWEST_LOG_FORMAT } from '../../../node/machine/formats/log-format.ts'
import type { Entry } from '../../../raft/core/types.ts'
import type { LogWrite } from '../../../raft/ports.ts'
import { broken } from '../checks/broken.ts'
import type { Observed, Observer } from '../checks/observer.ts'
import { COUNT } from '../world/later.ts'
import type { SimCluster } from '../world/sim-cluster.ts'
import type { SimNode } from '../world/sim-node.ts'
import { MS, SECOND } from '../world/world.ts'

const CHANGE_EVERY_US = 6 * SECOND
const ASK_EVERY_US = 300 * MS
const DOWN_US = 1 * SECOND
const DEADLINE_MS = 3_000
/**
 * A leader that does not know after so long that a node came back with the older release has not
 * looked.
 */
const NOTICED_US = 3 * SECOND
const ALL_RAISED_US = 60 * SECOND

const isRaiseToNewest = ({ type, format }) => type === 'raise' && format === NEWEST_LOG_FORMAT

export class Upgrades implements Observer {
  readonly #cluster: SimCluster
  /** When each node that runs the older release was started with it. */
  readonly #olderSinceUs = new Map<SimNode, number>()
  /** A raise is in some log, so that nobody may go back to the older release. */
  #isRaising = false
  #isRaised = false
  #running = false

  constructor(cluster: SimCluster) {
    this.#cluster = cluster
  }

  start(): void {
    this.#running = true
    for (const node of this.#cluster.nodes) this.#olderSinceUs.set(node, 0)
    this.#changeSoon()
    this.#askSoon()
  }

  /** Every node gets the newer release. */
  finish(): void {
    this.#running = false
    for (const node of this.#cluster.nodes) this.#give(node, 2)
  }

  /** The cluster is raised, and each node does what only the newer release can do. */
  async ended(): Promise<void> {
    const { world, nodes } = this.#cluster
    const isRaised = (node: SimNode) =>
      (node.running?.backend.formats.own.min ?? 0) >= NEWEST_LOG_FORMAT
    await world.until(() => nodes.every(isRaised), ALL_RAISED_US, 'the cluster is raised')
    for (const node of nodes) {
      let isDone = false
      const ask = async () => {
        while (!isDone) isDone = await this.#ask(node)
      }
      ask().catch((error) => world.fail(error))
      await world.until(() => isDone, 10 * SECOND, `${node.id} does what needs the newest format`)
    }
  }

  /** Handed to a disk: nothing can be proposed later than that. */
  writing(_: Observed, { entries }: LogWrite): void {
    for (const entry of entries) {
      if (entry.type !== 'normal') continue
      const content = openEntry(entry.data)
      if (isRaiseToNewest(content)) this.#raising()
      if (content.type !== 'requests' || this.#isRaised) continue
      if (content.requests.some(({ ops }) => ops.some(([name]) => name === COUNT[0])))
        broken(
          'formats',
          `entry ${entry.index} needs the newest format, to which nobody has been raised`,
        )
    }
  }

  applied(_: Observed, entries: readonly Entry[]): void {
    for (const { type, term, data } of entries) {
      if (type !== 'normal') continue
      const content = openEntry(data)
      if (isRaiseToNewest(content) && content.term === term) this.#isRaised = true
    }
  }

  #raising(): void {
    if (this.#isRaising) return
    this.#isRaising = true
    const { nowUs } = this.#cluster.world
    for (const [node, sinceUs] of this.#olderSinceUs) {
      const forMs = (nowUs - sinceUs) / MS
      if (nowUs - sinceUs > NOTICED_US)
        broken('formats', `a leader raises the cluster; ${node.id} is older for ${forMs} ms`)
    }
    // Too late to go back: whoever did so in this very moment has to upgrade again.
    this.#cluster.world.after(0, 'upgrade the last', () => {
      for (const node of this.#cluster.nodes) this.#give(node, 2)
    })
  }

  #changeSoon(): void {
    const { world, nodes } = this.#cluster
    const random = world.streams.upgrades
    world.after(random.exponential(CHANGE_EVERY_US), 'another release', () => {
      if (!this.#running || this.#isRaising) return
      this.#give(random.pick(nodes), random.chance(0.75) ? 2 : 1)
      this.#changeSoon()
    })
  }

  #give(node: SimNode, release: 1 | 2): void {
    if (node.release === release) return
    const { world } = this.#cluster
    world.unsettled()
    world.trace.note(node.id, 'another release', { release })
    node.crash('kill')
    node.release = release
    if (release === 2) this.#olderSinceUs.delete(node)
    else this.#olderSinceUs.set(node, world.nowUs)
    this.#cluster.startSoon(node, world.streams.upgrades.below(DOWN_US))
  }

  #askSoon(): void {
    const { world, nodes } = this.#cluster
    const random = world.streams.upgrades
    world.after(random.exponential(ASK_EVERY_US), 'ask for something new', () => {
      if (!this.#running) return
      world.unsettled()
      this.#ask(random.pick(nodes)).catch((error) => world.fail(error))
      this.#askSoon()
    })
  }

  /** True: it was done. An older node has no such call. */
  async #ask(node: SimNode): Promise<boolean> {
    const { running } = node
    if (running === null || node.release === 1) return false
    try {
      await running.backend.request([COUNT], this.#cluster.world.nowMs + DEADLINE_MS)
      return true
    } catch (error) {
      if (error instanceof SekaliError) return false
      throw error
    }
  }
}
