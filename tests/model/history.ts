// Draws the history of a seed, runs it, and shrinks it if it fails.

import { createHash } from 'node:crypto'
import * as fc from 'fast-check'
import { checkRest, checkStep } from './checks.ts'
import { Model, Violation } from './model.ts'
import { BACKUP_STEPS } from './steps/backup.ts'
import { EVENT_STEPS, RESEND_STEPS } from './steps/events.ts'
import { FAULT_STEPS } from './steps/faults.ts'
import { SPLIT_STEPS } from './steps/hooks.ts'
import { JOB_STEPS } from './steps/jobs.ts'
import { LOG_STEPS, SHIPPER_STEPS } from './steps/logs.ts'
import { MEMBER_STEPS } from './steps/members.ts'
import { QUERY_STEPS } from './steps/queries.ts'
import { QUEUE_STEPS } from './steps/queue.ts'
import { RETENTION_STEPS } from './steps/retention.ts'
import { SAMPLE_STEPS, SEARCH_STEPS } from './steps/search.ts'
import type { Kinds, Step } from './steps/step.ts'
import { type Setting, World } from './world.ts'

const COMMON: Kinds = {
  ...EVENT_STEPS,
  ...LOG_STEPS,
  ...SHIPPER_STEPS,
  ...RETENTION_STEPS,
  ...QUEUE_STEPS,
  ...BACKUP_STEPS,
  ...FAULT_STEPS,
  ...SAMPLE_STEPS,
  ...SEARCH_STEPS,
  ...QUERY_STEPS,
}
export const KINDS: Kinds = {
  ...COMMON,
  ...MEMBER_STEPS,
  ...JOB_STEPS,
  ...SPLIT_STEPS,
  ...RESEND_STEPS,
}
const STEPS_MAX = 50

/** Kinds of steps that concern the same parts of the product. */
const THEMES = [
  ['batch', 'forget', 'forgetIds', 'previewForget', 'repeat', 'rest'],
  ['rule', 'changeRule', 'timePasses', 'repeat'],
  ['backup', 'restore', 'forget'],
  ['work', 'workAndFail', 'push', 'forgetIds'],
  ['batch', 'read', 'follow', 'forget'],
  ['batch', 'restart', 'killAtNextTable'],
  ['webhook', 'webhookBatches', 'forgetIds', 'backup', 'restore', 'resend', 'work'],
  ['exportLogs', 'exportAgain', 'forget', 'restart'],
  ['pushLines', 'exportAgain', 'publishFile', 'publishFile', 'forgetIds', 'query'],
  ['logs', 'logs', 'search', 'search', 'histogram', 'forget', 'forgetIds', 'rest'],
  ['logs', 'logs', 'query', 'query', 'countMatches', 'followQuery', 'forget', 'restart'],
  ['logs', 'logs', 'search', 'followSince', 'groupSince', 'backup', 'restore'],
]
const CLUSTER_THEMES = [
  [],
  ['wrongClock', 'rule', 'timePasses'],
  ['nodeDown', 'lowDisk', 'heal', 'forget'],
  ['killAll', 'restart'],
]
const SHARD_THEMES = [[], ['forgetAtShard', 'backupAtShard'], ['batch', 'followNew']]
/** Each added node is a process, so most histories keep their members. */
const MEMBER_THEMES = [
  ...Array.from({ length: 9 }, () => []),
  ['addNode', 'removeNode', 'badMemberCall'],
  ['addNode', 'replaceNode', 'removeNode'],
  ['replaceNode', 'badMemberCall'],
]
const JOB_THEMES = [
  ...Array.from({ length: 6 }, () => []),
  ['schedule', 'schedule', 'timePasses', 'runNow', 'discard', 'work', 'forgetIds'],
  ['schedule', 'discard', 'replay', 'workAndFail', 'redrive', 'backup', 'restore'],
  ['schedule', 'pause', 'rate', 'peek', 'work', 'replay', 'widen'],
  ['schedule', 'rule', 'timePasses', 'pause', 'workAndFail', 'discard', 'replay'],
]

/** Swarm testing: with few kinds in a history, each of them comes often enough to meet the others. */
const plans = fc.record({
  // Each node costs processor time, so most worlds have one.
  shards: fc.constantFrom(1, 1, 1, 1, 2),
  size: fc.constantFrom(1, 1, 1, 1, 3),
  themes: fc.shuffledSubarray(THEMES, { minLength: 1, maxLength: 2 }),
  clusterTheme: fc.constantFrom(...CLUSTER_THEMES),
  shardTheme: fc.constantFrom(...SHARD_THEMES),
  others: fc.shuffledSubarray(Object.keys(COMMON), { minLength: 2, maxLength: 6 }),
  memberTheme: fc.constantFrom<string[]>(...MEMBER_THEMES),
  jobTheme: fc.constantFrom<string[]>(...JOB_THEMES),
})

export interface Options extends Setting {
  /** Kinds of steps that every history has. */
  readonly with?: readonly string[]
  /** Leaves the folder of a failed history, with the data and the output of its processes. */
  readonly keeps?: boolean
}

export interface Outcome {
  readonly world: string
  /** Those that were run. */
  readonly steps: readonly string[]
  readonly violation: Violation | null
}

class Command implements fc.AsyncCommand<Model, { world: World; steps: string[] }> {
  readonly #name: string
  readonly #step: Step

  constructor(name: string, step: Step) {
    this.#name = name
    this.#step = step
  }

  check(model: Model): boolean {
    return this.#step.isPossible(model)
  }

  async run(model: Model, { world, steps }: { world: World; steps: string[] }): Promise<void> {
    steps.push(this.toString())
    await this.#step.run(model, world).catch((error) => {
      throw error instanceof Violation
        ? error
        : new Violation(`${this.#name} succeeds`, error.stack)
    })
    await checkStep(model, world)
  }

  toString(): string {
    return `${this.#name} ${JSON.stringify(this.#step.parameters, (_, value) => value ?? null)}`
  }
}

/** With `shrinkMs`, a failing history loses steps for about so long, while the same check fails. */
export async function runHistory(seed: bigint, setting: Options, shrinkMs = 0): Promise<Outcome> {
  const drawing = {
    seed: createHash('sha256').update(String(seed)).digest().readInt32BE(),
    numRuns: 1,
    plugins: [fc.unbiased()],
  }
  const { shards, size, ...plan } = (await fc.sample(plans, drawing))[0]!
  const chosen = [...plan.themes.flat(), ...plan.others]
  const added = [...plan.memberTheme, ...plan.jobTheme, ...(setting.with ?? [])]
  const names = [
    ...['publish', 'publish', ...chosen],
    ...(size > 1 || added.includes('addNode') ? plan.clusterTheme : []),
    ...(shards > 1 ? plan.shardTheme : []),
    ...added,
  ]
  // Each run of a history takes seconds, so only steps are left out, and no parameter is shrunk.
  const commands = names.map((name) =>
    fc.noShrink(
      KINDS[name]!.map(
        (step) =>
          new Command(
            name,
            setting.without?.includes(name) ? { ...step, isPossible: () => false } : step,
          ),
      ),
    ),
  )
  let outcome: Outcome | undefined
  let untilMs = Infinity

  const property = fc.property(
    fc.commands(commands, { maxCommands: STEPS_MAX, size: 'max' }),
    async (history) => {
      if (performance.now() > untilMs) return true
      const model = new Model(shards, size)
      const real = { world: new World(setting), steps: [] }
      const play = async () => {
        await real.world.open(shards, size)
        await fc.asyncModelRun(() => ({ model, real }), history)
        await checkRest(model, real.world)
        await checkStep(model, real.world)
        return null
      }
      const violation = await Promise.race([play(), real.world.failed]).catch((error) =>
        error instanceof Violation ? error : new Violation('the test runs', error.stack),
      )

      const keeps = setting.keeps === true && violation !== null && shrinkMs === 0
      await real.world.close(keeps)
      if (outcome && violation?.check !== outcome.violation!.check) return true
      untilMs = Math.min(untilMs, performance.now() + shrinkMs)
      outcome = {
        world: `shards: ${shards}, nodes in each: ${size}${keeps ? `, kept in ${real.world.directory}` : ''}`,
        steps: [...real.steps],
        violation,
      }
      return violation === null
    },
  )
  // The outcome reports a violation, so the default reporter need not throw.
  await fc.assert(property, { ...drawing, endOnFailure: shrinkMs === 0, noDefaultPlugins: true })
  return outcome!
}

export const reportOf = ({ world, steps, violation }: Outcome): string =>
  [violation?.message ?? 'clean', `  ${world}`, ...steps.map((step) => `  ${step}`)].join('\n')
