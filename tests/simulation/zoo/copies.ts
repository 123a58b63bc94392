// Zoo: copies, identity and health.

import { core, node, type Plant } from './plant.ts'

export const COPIES: readonly Plant[] = [
  {
    ...node(
      'group/membership/roll.ts',
      'three voters less one become one voter and a learner',
      'founders.length > 1 || configIndex > 0 ? 2 : 1',
      '1',
    ),
    scenario: 'two-voters',
  },
  {
    ...node(
      'group/membership/next-step.ts',
      'a leaving voter does not wait for a silent successor',
      'Math.min(votersWith(learners), votersWith(leaving))',
      'Math.min(votersWith(sound), votersWith(leaving))',
    ),
    scenario: 'two-voters',
  },
  {
    ...core(
      'sole-voter.ts',
      'a founder with an empty disk believes only a leader',
      'if (this.#contest !== null) return false',
      '',
    ),
    scenario: 'lost-founder',
  },
  {
    ...node(
      'config/shard.ts',
      'an empty node of another shard is admitted',
      'if (isSameNumber && !own.isEmpty && !its.isEmpty) return null',
      'if (isSameNumber) return null',
    ),
    scenario: 'wrong-shard',
  },
  {
    ...node(
      'group/readiness.ts',
      'a new node serves reads while it replays the log',
      "return this.#hasEverCaughtUp ? null : new SekaliError('rebuilding', NEW_NODE)",
      'return null',
    ),
    scenario: 'wipe',
  },
  {
    ...node(
      'group/membership/health.ts',
      'a voter that is heard counts as healthy',
      "if (linked(id) && !reaches(id)) return { health: 'unreachable', from }",
      'if (linked(id)) return null',
    ),
    scenario: 'deaf-node',
  },
  {
    ...node(
      'group/readiness.ts',
      'a node with a stalled disk stays ready',
      'if (nowMs >= this.#patientUntilMs) this.#slowMs = nowMs',
      '',
    ),
    scenario: 'stalled-disk',
  },
  {
    ...core(
      'lag.ts',
      'a slow leader hands over to a node that is no faster',
      'Math.max(ticksMin, SLOWER_FACTOR * usualTicks)',
      'ticksMin',
    ),
    scenario: 'slow-disks',
  },
]
