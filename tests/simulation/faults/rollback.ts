// The last act of a run: the disks of one, several or all nodes go back to snapshots of different ages.
//
// Raft's invariants do not survive that, so their checkers are dismissed. What remains is I32: each node
// keeps the events that it knew to be committed, and if a leader lacks one of them, a node says so.

import { readPublish } from '../../../node/front/ingest/read-publish.ts'
import { broken } from '../checks/broken.ts'
import { converged } from '../checks/converged.ts'
import type { SimCluster } from '../world/sim-cluster.ts'
import type { SimDirectory, SimNode } from '../world/sim-node.ts'
import { SECOND } from '../world/world.ts'

const TOPIC = 'rolled.back'
const LIMITS = { eventBytesMax: 1_000, batchEventsMax: 1 }
const WAIT_US = 60 * SECOND

interface Snapshot {
  readonly directory: SimDirectory
  /** Acknowledged at least a second earlier. */
  readonly ids: readonly string[]
}

export class Rollback {
  readonly #cluster: SimCluster
  readonly #acknowledged: string[] = []
  #published = 0

  constructor(cluster: SimCluster) {
    this.#cluster = cluster
  }

  async run(): Promise<void> {
    const { world, nodes, observers } = this.#cluster
    const random = world.streams.faults
    observers.dismissAll()
    const snapshots = await this.#takeSnapshots(random.between(1, nodes.length))
    for (const [node, { directory }] of snapshots) node.putBack(directory)

    // The oldest disks mostly start first, because only they can elect a leader that lacks events.
    const order = [...snapshots.keys()]
    for (const node of random.chance(0.8) ? order : random.shuffle(order)) {
      node.start()
      await world.run(random.below(8 * SECOND))
      await this.#publish(random.below(4))
    }
    await world.run(20 * SECOND)
    for (const [node, { ids }] of snapshots) await this.#judge(node, ids)
  }

  /** Leaves all nodes down. Those beyond `count` keep the disk that the last power cut has left. */
  async #takeSnapshots(count: number): Promise<Map<SimNode, Snapshot>> {
    const { world, nodes } = this.#cluster
    const random = world.streams.faults
    const snapshots = new Map<SimNode, Snapshot>()
    const cutPower = (node: SimNode) => {
      node.crash('power')
      if (snapshots.has(node)) return
      snapshots.set(node, { directory: node.directory(), ids: [...this.#acknowledged] })
    }
    for (const node of random.shuffle(nodes).slice(0, count)) {
      await this.#publishAndRest()
      cutPower(node)
      node.start()
    }
    await this.#publishAndRest()
    nodes.forEach(cutPower)
    return snapshots
  }

  async #publishAndRest(): Promise<void> {
    const { world, nodes } = this.#cluster
    await world.until(() => converged(nodes), WAIT_US, 'all nodes follow a leader')
    await this.#publish(world.streams.faults.between(1, 4))
    await world.until(() => converged(nodes), WAIT_US, 'all nodes know the commit')
    await world.run(SECOND)
  }

  async #publish(count: number): Promise<void> {
    const { world } = this.#cluster
    for (let left = count; left > 0; left--) {
      const leader = this.#cluster.leader()
      if (leader === null) return
      const id = `event-${++this.#published}`
      const body = Buffer.from(JSON.stringify({ topic: TOPIC, event_id: id }))
      const events = readPublish(body, {
        format: 'json',
        limits: LIMITS,
        receivedAtMs: leader.wallMs,
      })
      await this.#inside(leader, async ({ backend }) => {
        try {
          await backend.publish(events, world.nowMs + 2_000)
          this.#acknowledged.push(id)
        } catch {
          // Nothing is promised about an event without a response.
        }
      })
    }
  }

  async #judge(node: SimNode, ids: readonly string[]): Promise<void> {
    const lost = await this.#firstMissing(node, ids)
    if (lost) broken('I32', `${node.id} knew that ${lost} was committed, and has lost it`)
    const leader = this.#cluster.leader()
    const hasDiverged = ({ running }: SimNode) => running!.backend.divergedFrom
    if (leader === null || this.#cluster.nodes.some(hasDiverged)) return
    const lacked = await this.#firstMissing(leader, ids)
    if (lacked) broken('I32', `${leader.id} leads without ${lacked}, and no node reports a fork`)
  }

  async #firstMissing(node: SimNode, ids: readonly string[]): Promise<string | undefined> {
    let missing: string | undefined
    await this.#inside(node, async ({ machine }) => {
      const positions = await machine.positionsOf(
        ids.map((event_id) => ({ topic: TOPIC, event_id })),
      )
      missing = ids[positions.indexOf(null)]
    })
    return missing
  }

  async #inside(node: SimNode, work): Promise<void> {
    const { world } = this.#cluster
    let isDone = false
    node.process.enter(() =>
      work(node.running).then(
        () => (isDone = true),
        (error) => world.fail(error),
      ),
    )
    await world.until(() => isDone, WAIT_US, `${node.id} responds`)
  }
}
