// Causes the planned faults, one step after the other. It breaks nodes, repairs them after a while,
// and waits until all nodes follow one leader again. Then the next step can begin.

import { type Engine, FAULTS, isMemberFault, type LinkFault } from '../../local/engine.ts'
import type { Fault, Faults } from './faults.ts'
import { isBug } from './harness-error.ts'
import type { PlannedFault, Step, Target } from './scenarios.ts'
import type { Watcher } from './watcher.ts'

export interface InjectorPorts {
  readonly engine: Engine
  readonly watcher: Watcher
  readonly faults: Faults
  now(): number
  /** Waits for this time, or until the run ends. */
  sleep(ms: number): Promise<void>
  /** Waits for more than a common leader after each step. False if it waits in vain. */
  recovered?(): Promise<boolean>
}

interface AimedFault extends PlannedFault {
  readonly nodes: readonly string[]
}

/** After each step, all nodes must answer and follow one leader within this time. */
const WHOLE_MS_MAX = 30_000
const LEADER_MS_MAX = 15_000

export class Injector {
  readonly #ports: InjectorPorts
  /** One sentence for each time when the nodes did not recover. */
  readonly complaints: string[] = []
  steps = 0

  constructor(ports: InjectorPorts) {
    this.#ports = ports
  }

  /** Asks `goesOn` before each step. A step that has begun is always completed. */
  async run(schedule: Iterable<Step>, goesOn: (steps: number) => boolean): Promise<void> {
    for (const step of schedule) {
      if (goesOn(this.steps)) await this.#ports.sleep(step.restMs)
      if (!goesOn(this.steps)) return
      this.steps += 1
      await this.#carryOut(step)
    }
  }

  async #carryOut(step: Step): Promise<void> {
    const { engine, watcher, now, sleep } = this.#ports
    const leader = await watcher.anyLeader(LEADER_MS_MAX)
    const aimed = withoutRepeats(
      step.faults.map((fault) => ({ ...fault, nodes: this.#nodesOf(fault.target, leader) })),
    )
    const begun: Fault[] = []
    for (const fault of aimed) begun.push(await this.#begin(fault, leader))
    const changes = aimed.map((fault) => this.#change(fault, step.holdMs))
    const flapping = aimed.map((fault) => this.#flap(fault, step.holdMs))
    await sleep(step.holdMs)
    await Promise.all(flapping)
    const hit = new Set(aimed.flatMap(({ type, nodes }) => (isMemberFault(type) ? [] : nodes)))
    await Promise.all([...hit].map((id) => engine.mend(id)))
    await Promise.all(changes)
    for (const fault of begun) fault.toMs = now()
    if (!(await watcher.whole(WHOLE_MS_MAX))) {
      this.complaints.push(
        `${WHOLE_MS_MAX / 1_000} s after "${begun.map(({ text }) => text).join(' and ')}" ` +
          'had ended, the nodes did not all follow one leader.',
      )
    }
    if ((await this.#ports.recovered?.()) === false)
      this.complaints.push(`The nodes did not all become ready after "${begun[0]!.text}".`)
    for (const fault of begun) fault.wholeMs = now()
  }

  #nodesOf(target: Target, leader: string | null): readonly string[] {
    const { ids } = this.#ports.engine
    if (target === 'all') return ids
    return [target === 'leader' ? (leader ?? ids[0]!) : ids[target % ids.length]!]
  }

  async #begin(planned: AimedFault, leader: string | null): Promise<Fault> {
    const { engine, faults, now } = this.#ports
    const { type, nodes, links, diskDelayMs } = planned
    const fault: Fault = {
      step: this.steps,
      type,
      nodes,
      hitLeader: leader !== null && nodes.includes(leader),
      text: textOf(planned, leader),
      fromMs: now(),
      inForceMs: null,
      toMs: null,
      wholeMs: null,
      firstAckMs: null,
    }
    // From now on, clients may get errors from these nodes.
    faults.all.push(fault)
    const begin = (id: string): Promise<void> => {
      if (isMemberFault(type)) return Promise.resolve()
      if (type === 'slow-disk') return engine.slowDisk(id, diskDelayMs)
      if (type === 'kill' || type === 'pause') return engine.harm(id, type)
      return type === 'restart' ? engine.harm(id, 'stop') : engine.setLinks(id, links)
    }
    await Promise.all(nodes.map(begin))
    fault.inForceMs = now()
    return fault
  }

  /** It goes on beside the other faults of its step, and after them. */
  async #change({ type, nodes: [id] }: AimedFault, holdMs: number): Promise<void> {
    if (!isMemberFault(type)) return
    await this.#ports.engine.changeMembers(type, id!, holdMs).catch((error: Error) => {
      if (isBug(error)) throw error
      this.complaints.push(`"${type} ${id}" did not end: ${error.message}`)
    })
  }

  /** Cuts and opens flapping links in turn until the fault ends. */
  async #flap({ flapMs, links, nodes }: AimedFault, holdMs: number): Promise<void> {
    const { engine, now, sleep } = this.#ports
    const endMs = now() + holdMs
    for (const [turn, lengthMs] of flapMs.entries()) {
      const leftMs = endMs - now()
      if (leftMs <= 0) return
      const fault: LinkFault = turn % 2 === 0 ? links : {}
      await Promise.all(nodes.map((id) => engine.setLinks(id, fault)))
      await sleep(Math.min(lengthMs, leftMs))
    }
  }
}

/**
 * For example, a node cannot be killed and paused at the same time. Then only the first counts. A step
 * has one change of members, and the node that it removes has no other fault.
 */
export function withoutRepeats<Aimed extends Pick<AimedFault, 'type' | 'nodes'>>(
  faults: readonly Aimed[],
): readonly Aimed[] {
  return faults.filter(({ type, nodes }, place) => {
    return !faults.slice(0, place).some((other) => {
      const changes = [type, other.type].filter(isMemberFault).length
      const sharesNode = other.nodes.some((id) => nodes.includes(id))
      return changes === 2 || (sharesNode && (changes === 1 || FAULTS[other.type] === FAULTS[type]))
    })
  })
}

/** Text such as "kill n1, the leader" or "one-way n2 (hold, in)". */
function textOf({ type, nodes, links, diskDelayMs }: AimedFault, leader: string | null): string {
  const [first] = nodes
  const whom = nodes.length > 1 ? 'all nodes' : first === leader ? `${first}, the leader` : first
  if (type === 'add') return `add two nodes, then remove one of them and ${whom}`
  if (FAULTS[type] === 'process' || isMemberFault(type)) return `${type} ${whom}`
  const delayMs = type === 'slow-disk' ? diskDelayMs : links.delayMs
  const details = delayMs === undefined ? Object.values(links).join(', ') : `${delayMs} ms`
  return `${type} ${whom} (${details})`
}
