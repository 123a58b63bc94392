// Plans the faults of a run: which, on which node, when, and for how long. The same seed gives the
// same plan.
//
// Nobody knows in advance which node will lead. So a plan can say "the leader" instead of the name
// of a node.

import { seededRandom } from '../../commands/publish/synthetic.ts'
import {
  type CutMode,
  FAULTS,
  type FaultType,
  isMemberFault,
  type LinkFault,
  MEMBER_FAULTS,
} from '../../local/engine.ts'

/** The nodes that a fault hits. A number means one node: 0 is the first. */
export type Target = 'leader' | 'all' | number

export interface PlannedFault {
  readonly type: FaultType
  readonly target: Target
  /** For faults of links. */
  readonly links: LinkFault
  /** For slow disks. */
  readonly diskDelayMs: number
  /**
   * For flapping links: they are cut for the first of these times, open for the second, and so on.
   */
  readonly flapMs: readonly number[]
}

export interface Step {
  /** How long the cluster has no fault before this step. */
  readonly restMs: number
  /** Usually one fault. If there are two, both happen at the same time. */
  readonly faults: readonly PlannedFault[]
  /** How long the faults last. */
  readonly holdMs: number
}

interface Span {
  readonly min: number
  readonly max: number
}

const REST_MS: Span = { min: 600, max: 1_400 }
/** Longer than an election timeout (1 s), and shorter than a client waits (10 s). */
const HOLD_MS: Span = { min: 1_500, max: 4_000 }
/** A killed node returns sometimes before and sometimes after the others have a new leader. */
const DOWN_MS: Span = { min: 200, max: 2_500 }
const FLAP_MS: Span = { min: 20, max: 600 }
const LINK_DELAY_MS: Span = { min: 5, max: 150 }
/** A leader gives up its role if only its disk needs more than 0.5 s. So one value is above that. */
const DISK_DELAYS_MS = [20, 100, 1_500] as const
/** In the scenario `mixed`: how many steps have two faults. */
const SECOND_FAULT_SHARE = 0.15

const BESIDE_CHANGES = ['kill', 'pause', 'partition', 'one-way'] as const

/** Beside a second fault, a lost disk could cost the majority. */
const MIXED_FAULTS = (Object.keys(FAULTS) as FaultType[]).filter((type) => type !== 'lost-disk')
const SOAK_FAULTS = ['kill', 'pause', 'lost-disk', 'partition', 'replace', 'slow-disk'] as const

const MODES: readonly CutMode[] = ['drop', 'hold', 'refuse']
const DIRECTIONS = ['in', 'out'] as const

interface Plan {
  /** Faults that the scenario may contain. */
  readonly faults: readonly FaultType[]
  step(draw: Draw, number: number, possible: readonly FaultType[]): Step
}

/** One fault at a time, always of the same type. */
function only(
  type: FaultType,
  hold: Span,
  target: (draw: Draw, number: number) => Target = (draw) => draw.leaderOrAny(),
): Plan {
  const step = (draw: Draw, number: number) =>
    draw.step([draw.fault(type, target(draw, number))], hold)
  return { faults: [type], step }
}

const PLANS = {
  'kill-leader': only('kill', DOWN_MS, () => 'leader'),
  'kill-random': only('kill', DOWN_MS, (draw) => draw.anyNode()),
  'kill-all': only('kill', DOWN_MS, () => 'all'),
  'pause-leader': only('pause', HOLD_MS, () => 'leader'),
  'partition-leader': only('partition', HOLD_MS, () => 'leader'),
  'one-way': only('one-way', HOLD_MS),
  flap: only('flap', HOLD_MS),
  'slow-disk': only('slow-disk', HOLD_MS),
  'rolling-restart': only('restart', DOWN_MS, (draw, number) => number % draw.nodeCount),
  members: { faults: [...MEMBER_FAULTS, ...BESIDE_CHANGES], step: membersStep },
  mixed: { faults: MIXED_FAULTS, step: mixedStep },
  soak: { faults: SOAK_FAULTS, step: soakStep },
} satisfies Record<string, Plan>

export type Scenario = keyof typeof PLANS
export const SCENARIOS = Object.keys(PLANS) as Scenario[]

export const faultsOf = (scenario: Scenario): readonly FaultType[] => PLANS[scenario].faults

/**
 * Makes one step after the other, without an end. `lacking`: these faults are not possible here. If
 * the scenario has no others, there are no steps.
 */
export function* schedule(
  scenario: Scenario,
  seed: number,
  nodeCount: number,
  lacking: ReadonlySet<FaultType> = new Set(),
): Generator<Step, undefined> {
  const draw = new Draw(seed, nodeCount)
  const plan: Plan = PLANS[scenario]
  const possible = plan.faults.filter((type) => !lacking.has(type))
  for (let number = 0; possible.length > 0; number += 1) yield plan.step(draw, number, possible)
}

function mixedStep(draw: Draw, _number: number, possible: readonly FaultType[]): Step {
  const type = draw.one(possible)
  // Sometimes the whole cluster loses power.
  if (type === 'kill' && draw.chance(0.2)) return draw.step([draw.fault(type, 'all')], DOWN_MS)
  const faults = [draw.fault(type, draw.leaderOrAny())]
  if (draw.chance(SECOND_FAULT_SHARE)) faults.push(draw.fault(draw.one(possible), draw.anyNode()))
  return draw.step(faults, HOLD_MS)
}

/** Each fault in turn. The process of the first node never ends, so that its leaks show. */
function soakStep(draw: Draw, number: number, possible: readonly FaultType[]): Step {
  const type = possible[number % possible.length]!
  const endsProcess = type === 'kill' || isMemberFault(type)
  return draw.step([draw.fault(type, endsProcess ? draw.one([1, 2]) : draw.leaderOrAny())], HOLD_MS)
}

/** A change of members, mostly with another fault at the same time. */
function membersStep(draw: Draw, _number: number, possible: readonly FaultType[]): Step {
  const changes = possible.filter(isMemberFault)
  const beside = draw.fault(
    draw.one(possible.filter((type) => !isMemberFault(type))),
    draw.leaderOrAny(),
  )
  if (changes.length === 0) return draw.step([beside], HOLD_MS)
  const change = draw.fault(draw.one(changes), draw.anyNode())
  return draw.step(draw.chance(0.7) ? [change, beside] : [change], HOLD_MS)
}

class Draw {
  readonly #random: () => number
  readonly nodeCount: number

  constructor(seed: number, nodeCount: number) {
    this.#random = seededRandom(seed)
    this.nodeCount = nodeCount
  }

  chance(share: number): boolean {
    return this.#random() < share
  }

  one<Value>(values: readonly Value[]): Value {
    return values[Math.floor(this.#random() * values.length)]!
  }

  ms({ min, max }: Span): number {
    return Math.round(min + this.#random() * (max - min))
  }

  anyNode(): Target {
    return Math.floor(this.#random() * this.nodeCount)
  }

  leaderOrAny(): Target {
    return this.chance(0.5) ? 'leader' : this.anyNode()
  }

  fault(type: FaultType, target: Target): PlannedFault {
    return {
      type,
      target,
      links: {
        ...(type === 'slow-link' ? { delayMs: this.ms(LINK_DELAY_MS) } : { cut: this.one(MODES) }),
        ...(type === 'one-way' && { direction: this.one(DIRECTIONS) }),
      },
      diskDelayMs: this.one(DISK_DELAYS_MS),
      flapMs: type === 'flap' ? this.#flaps() : [],
    }
  }

  step(faults: readonly PlannedFault[], hold: Span): Step {
    return { restMs: this.ms(REST_MS), faults, holdMs: this.ms(hold) }
  }

  /** The times together are at least as long as the longest fault. */
  #flaps(): number[] {
    const flaps: number[] = []
    for (let sum = 0; sum < HOLD_MS.max; sum += flaps.at(-1)!) flaps.push(this.ms(FLAP_MS))
    return flaps
  }
}
