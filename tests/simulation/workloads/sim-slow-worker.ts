// A simulated worker that is so slow that events are forgotten while their messages wait for it. It works on
// each topic in order, so a message that stays would keep all later ones of its topic waiting.

import { Messages } from '../../../node/capabilities/queue/local/messages.ts'
import { QueueService } from '../../../node/capabilities/queue/local/queue-service.ts'
import { Admission } from '../../../node/front/admission/admission.ts'
import { Memory } from '../../../node/front/admission/memory.ts'
import type { Group } from '../../../node/group/group.ts'
import { broken } from '../checks/broken.ts'
import type { SimNode } from '../world/sim-node.ts'
import { MS, type World } from '../world/world.ts'
import { Connections } from './sim-connections.ts'

const GROUP = { topic: 't.*', group: 'slow', after: 0, settings: { order: 'topic' } } as const
const PAUSE_US = 700 * MS
const DEADLINE_MS = 3_000
const PENDING_MAX = 1_000

interface Desk {
  readonly machine: Group['machine']
  readonly service: QueueService
  readonly messages: Messages
}

export class SlowWorker {
  readonly #connections: Connections<Desk>
  readonly #isForgotten: (machine: Group['machine'], position: number) => boolean

  constructor(
    world: World,
    nodes: readonly SimNode[],
    isForgotten: (machine: Group['machine'], position: number) => boolean,
  ) {
    const random = world.streams.queue
    this.#isForgotten = isForgotten
    this.#connections = new Connections(world, nodes, random, ({ backend, machine }) => {
      const messages = new Messages(backend, new Memory(Number.POSITIVE_INFINITY))
      const service = new QueueService({
        backend,
        admission: new Admission(PENDING_MAX, { refuseIfFull: () => {} }),
        onFound: messages.keep,
        monotonicMs: () => world.nowMs,
        publishDeadlineMs: DEADLINE_MS,
        random: () => random.float(),
        onFault: (error) => world.fail(error),
      })
      return { machine, service, messages }
    })
  }

  async work(goesOn: () => boolean): Promise<void> {
    for (let piece = 1; goesOn(); piece += 1) {
      await this.#connections.ask((desk) => this.#consume(desk, `slow.${piece}`), DEADLINE_MS)
      await this.#connections.pause(PAUSE_US)
    }
  }

  /** What POST /queue/consume does, and then the ack. */
  async #consume({ machine, service, messages }: Desk, attempt: string): Promise<void> {
    const group =
      service.machine.group(GROUP.topic, GROUP.group) ?? (await service.setUp(GROUP, []))
    const asked = { max: 3, ttlMs: DEADLINE_MS, waitMs: 0, attempt, guard: [], onGone: () => {} }
    const taken = await service.take(group, asked)
    const forgotten = taken.messages
      .map(([position]) => position)
      .filter((position) => this.#isForgotten(machine, position))
    const { countsLosses } = service.machine
    const { dropped: droppedBefore = 0 } = group.record

    const texts = await messages.read(service, group, taken)

    const positions = texts.map((text) => JSON.parse(text).position)
    for (const position of forgotten) {
      if (positions.includes(position))
        broken('retention', `a worker gets the forgotten event at ${position}`)
      if (service.machine.groupAt(group.number)?.messages.has(position))
        broken('retention', `the message of the forgotten event at ${position} stays in its group`)
    }
    const { dropped = 0 } = service.machine.groupAt(group.number)?.record ?? {}
    if (countsLosses && dropped < droppedBefore + forgotten.length)
      broken('retention', `the group does not count its forgotten messages at ${forgotten}`)
    if (positions.length === 0) return
    const extras = { conditions: [], results: null, next: null }
    await service.ack(group, { positions, token: taken.token }, extras)
  }
}
