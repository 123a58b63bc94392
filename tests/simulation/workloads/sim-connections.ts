// Connections of simulated clients to the services of the nodes, in place of HTTP: a request or its
// answer may be lost, and a client may leave before it is answered.

import { SekaliError } from '../../../client/errors.ts'
import type { Group } from '../../../node/group/group.ts'
import type { SimNode } from '../world/sim-node.ts'
import type { Stream } from '../world/stream.ts'
import { MS, type World } from '../world/world.ts'

const LATENCY_US = 1 * MS
const LOSS = 0.05
const IMPATIENT = 0.1

export class Connections<Service> {
  readonly #world: World
  readonly #nodes: readonly SimNode[]
  readonly #random: Stream
  readonly #open: (running: Group) => Service
  readonly #services = new WeakMap<Group, Service>()

  /** `open`: makes the service of a node, once in each of its lives. */
  constructor(
    world: World,
    nodes: readonly SimNode[],
    random: Stream,
    open: (running: Group) => Service,
  ) {
    this.#world = world
    this.#nodes = nodes
    this.#random = random
    this.#open = open
  }

  /**
   * One request through any node, or a given one. Null: nobody knows what became of it.
   * `heldUs`: it arrives so much later, even if its client has left by then.
   */
  ask<Value>(
    ask: (service: Service, onGone: (gone: () => void) => void, running: Group) => Promise<Value>,
    timeMs: number,
    node = this.#random.pick(this.#nodes),
    heldUs = 0,
  ): Promise<Value | SekaliError | null> {
    const random = this.#random
    return new Promise((resolve) => {
      let isOpen = true
      let leave = () => {}
      const end = (answer: Value | SekaliError | null) => {
        isOpen = false
        resolve(answer)
      }
      const patienceMs = random.chance(IMPATIENT) ? random.below(timeMs) : timeMs
      this.#after(patienceMs * MS, 'a client leaves', () => {
        if (!isOpen) return
        end(null)
        const { process } = node
        this.#after(this.#latencyUs(), 'its connection closes', () => process.enter(() => leave()))
      })
      this.#after(heldUs + this.#latencyUs(), 'a request', () => {
        const { running, process } = node
        if (running === null || random.chance(LOSS)) return
        process.enter(() => {
          node.waiting += 1
          const onGone = (gone: () => void) => {
            leave = gone
          }
          ask(this.serviceOf(running), onGone, running)
            .catch((error) => {
              if (error instanceof SekaliError) return error
              this.#world.fail(error)
              return null
            })
            .then((answer) => {
              node.waiting -= 1
              if (random.chance(LOSS)) return
              this.#after(this.#latencyUs(), 'its answer', () => {
                if (isOpen) end(answer)
              })
            })
        })
      })
    })
  }

  serviceOf(running: Group): Service {
    const known = this.#services.get(running)
    if (known !== undefined) return known
    const service = this.#open(running)
    this.#services.set(running, service)
    return service
  }

  pause(meanUs: number): Promise<void> {
    return this.sleep(this.#random.exponential(meanUs))
  }

  sleep(us: number): Promise<void> {
    return new Promise((resolve) => this.#after(us, 'a client goes on', resolve))
  }

  #latencyUs(): number {
    return this.#random.exponential(LATENCY_US)
  }

  #after(us: number, label: string, run: () => void): void {
    this.#world.after(us, label, () => {
      this.#world.unsettled()
      run()
    })
  }
}
