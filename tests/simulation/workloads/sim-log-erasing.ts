// The production job that erases the Raft log, with a clock that runs fast, and the checks of I33.

import { SekaliError } from '../../../client/errors.ts'
import { LogErasing } from '../../../node/background/log-erasing.ts'
import type { Group } from '../../../node/group/group.ts'
import { receivedAtMsOf } from '../../../node/machine/formats/command.ts'
import {
  CONFLICT,
  type EntryOutcome,
  type EntryResult,
} from '../../../node/machine/formats/results.ts'
import { Refusal } from '../../../node/machine/records/contract.ts'
import type { Entry, Index } from '../../../raft/core/types.ts'
import { broken } from '../checks/broken.ts'
import type { Observed, Observer } from '../checks/observer.ts'
import type { SimNode } from '../world/sim-node.ts'
import { MS, SECOND, type World } from '../world/world.ts'
import type { Forgetting } from './sim-forgetting.ts'

const STEP_EVERY_US = 30 * MS
/** So a pass follows an erasure within seconds, and any entry within 30. */
const CLOCK_SPEED = 40
const HURRY_CHANCE = 0.01
const ALL_ERASED_US = 60 * SECOND

interface Driven {
  readonly job: LogErasing
  /** By log index, what the node had forgotten then. */
  readonly forgotten: Map<Index, (position: number) => boolean>
  isStepping: boolean
}

export class LogErasures implements Observer {
  readonly #world: World
  readonly #nodes: readonly SimNode[]
  readonly #forgetting: Forgetting
  readonly #driven = new WeakMap<Group, Driven>()
  /** By the index of an entry, the positions of its events. A duplicate has that of its original. */
  readonly #positions = new Map<Index, readonly number[]>()
  /** An op may quote an event. A conflict from a slow clock passes for an event whose id has come again. */
  readonly #doubtful = new Set<Index>()
  /** By the index of an entry, the positions of the events with which it has a conflict. */
  readonly #conflicts = new Map<Index, readonly number[]>()
  #isOver = false

  constructor(world: World, nodes: readonly SimNode[], forgetting: Forgetting) {
    this.#world = world
    this.#nodes = nodes
    this.#forgetting = forgetting
  }

  start(): void {
    for (const node of this.#nodes) this.#stepSoon(node)
  }

  /** Every node gets its log clean without being asked. */
  async ended(): Promise<void> {
    const index = Math.max(...this.#nodes.map(({ running }) => running!.machine.appliedIndex))
    const isClean = ({ running }: SimNode) => this.#driven.get(running!)?.job.cleanIndex >= index
    await this.#world.until(() => this.#nodes.every(isClean), ALL_ERASED_US, 'all logs are erased')
    this.#isOver = true
    await this.#world.run(1 * SECOND)
  }

  applied(node: Observed, entries: readonly Entry[], results: readonly (EntryResult | null)[]) {
    if (node.isUnreliable) return
    for (const [place, { index }] of entries.entries()) {
      const result = results[place]
      if (result === null) continue
      if (Array.isArray(result) || this.#hasEarlyConflict(entries[place]!, result))
        this.#doubtful.add(index)
      const outcomes = Array.isArray(result)
        ? result.map((answered) => (answered instanceof Refusal ? null : answered.outcome))
        : [result]
      const conflictsOf = (outcome: EntryOutcome | null) =>
        [...(outcome?.positions ?? [])].filter((_, place) => outcome.flags[place] === CONFLICT)
      this.#conflicts.set(index, outcomes.flatMap(conflictsOf))
      this.#positions.set(
        index,
        outcomes.flatMap((outcome) => [...(outcome?.positions ?? [])]),
      )
    }
  }

  #hasEarlyConflict({ data }: Entry, { positions, flags }: EntryOutcome): boolean {
    const isLater = (position: number) => this.#forgetting.stampOf(position) > receivedAtMsOf(data)
    return positions.some((position, place) => flags[place] === CONFLICT && isLater(position))
  }

  #stepSoon(node: SimNode): void {
    this.#world.after(this.#world.streams.forgetting.exponential(STEP_EVERY_US), 'erase', () => {
      if (this.#isOver) return
      const { running, process } = node
      if (running !== null) process.enter(() => void this.#step(node, running))
      this.#stepSoon(node)
    })
  }

  async #step(node: SimNode, group: Group): Promise<void> {
    const driven = this.#driven.getOrInsertComputed(group, () => this.#drive(node, group))
    const { job, forgotten } = driven
    if (driven.isStepping) return
    driven.isStepping = true
    const before = job.cleanIndex
    forgotten.set(group.machine.appliedIndex, this.#forgetting.forgottenAt(group.machine))
    if (this.#world.streams.forgetting.chance(HURRY_CHANCE)) job.hurry(group.machine.appliedIndex)
    try {
      await job.step()
      if (job.cleanIndex > before) this.#checkClean(node, driven)
    } catch (error) {
      if (!(error instanceof SekaliError) && node.running === group) this.#world.fail(error)
    }
    driven.isStepping = false
  }

  #drive(node: SimNode, { machine, replica }: Group): Driven {
    const eraseLogThrough = async (index: Index) => {
      const { firstIndex } = replica.glance()
      if (index >= firstIndex && !replica.rebuilding) this.#checkNeeded(node, index)
      return replica.eraseLogThrough(index)
    }
    const job = new LogErasing({
      machine: machine.maintenance,
      replica: {
        glance: () => replica.glance(),
        readLog: (...span) => replica.readLog(...span),
        checkpoint: () => replica.checkpoint(),
        eraseLogThrough,
        get rebuilding() {
          return replica.rebuilding
        },
      },
      disk: { freeBytes: Number.POSITIVE_INFINITY },
      log: { error: (_, facts) => this.#world.fail(new Error(JSON.stringify(facts))) },
      monotonicMs: () => CLOCK_SPEED * this.#world.nowMs,
    })
    return { job, forgotten: new Map(), isStepping: false }
  }

  #checkClean({ id, logDisk, isUnreliable }: SimNode, { job, forgotten }: Driven): void {
    const isForgotten = forgotten.get(job.cleanIndex)!
    for (const index of forgotten.keys()) if (index < job.cleanIndex) forgotten.delete(index)
    for (let index = logDisk.held.first; index <= job.cleanIndex && !isUnreliable; index++) {
      const position = this.#positions.get(index)?.find(isForgotten)
      if (position === undefined || this.#forgetting.hasComeAgain(position)) continue
      // A conflict has other content, which the next event with its id can have, too.
      const isConflict = this.#conflicts.get(index).includes(position)
      if (!isConflict || !this.#forgetting.hasIdComeAgain(position))
        broken('I33', `${id} keeps the forgotten event at ${position} in entry ${index}`)
    }
  }

  #checkNeeded({ id, isUnreliable }: SimNode, index: Index): void {
    if (isUnreliable || this.#doubtful.has(index)) return
    if (!this.#positions.get(index)?.some((position) => this.#forgetting.isForgotten(position)))
      broken('I33', `${id} erases its log through entry ${index}, which has nothing forgotten`)
  }
}
