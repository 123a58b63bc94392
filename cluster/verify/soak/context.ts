// What all parts of a soak share: the cluster, the clock, the findings, and a way to repeat work until the end.

import { setMaxListeners } from 'node:events'
import { setTimeout as sleep } from 'node:timers/promises'
import { failureText } from '../../../client/sdk/platform/transport.ts'
import { Sekali } from '../../../client/sekali.ts'
import type { NodeClient } from '../../commands/common/node-client.ts'
import { tokenOf } from '../../commands/common/nodes.ts'
import { seededRandom } from '../../commands/publish/synthetic.ts'
import type { Engine } from '../../local/engine.ts'
import { Faults } from '../chaos/faults.ts'
import { escalate, isBug } from '../chaos/harness-error.ts'
import type { RunOptions } from '../chaos/report.ts'
import { clock } from '../chaos/view.ts'
import { QUIET } from '../ledger/quiet.ts'
import { Activity, type Deed } from './activity.ts'

/** Faults hit one node at a time, so no call may fail for this long. */
export const DEADLINE_MS = 60_000
const RETENTION_MS = { min: 60_000, max: 300_000 }
const FINDINGS_MAX = 20
/** Ages are those of the cluster's clock, which is coarse. */
const AGE_DOUBT_MS = 5_000

export interface SoakOptions extends Pick<RunOptions, 'seed' | 'rate' | 'duplicateShare'> {
  readonly durationMs: number
}

const retentionMsOf = ({ durationMs }: SoakOptions): number =>
  Math.min(RETENTION_MS.max, Math.max(RETENTION_MS.min, 1_000 * Math.round(durationMs / 6_000)))

export class Soak {
  readonly engine: Engine
  readonly options: SoakOptions
  readonly nodes: ReadonlyMap<string, NodeClient>
  readonly faults: Faults
  readonly random: () => number
  readonly retentionMs: number
  readonly idRetentionMs: number
  readonly findings: string[] = []
  readonly activity = new Activity()
  readonly #zeroMs = performance.now()
  readonly #end = new AbortController()
  readonly #loops: Promise<void>[] = []
  readonly #clients: Sekali[] = []

  constructor(engine: Engine, nodes: Soak['nodes'], options: SoakOptions) {
    this.engine = engine
    this.nodes = nodes
    this.options = options
    this.faults = new Faults(engine.ids)
    this.random = seededRandom(options.seed)
    this.retentionMs = retentionMsOf(options)
    this.idRetentionMs = 2 * this.retentionMs
    setMaxListeners(0, this.#end.signal)
  }

  readonly now = (): number => performance.now() - this.#zeroMs

  /** Ends early with the load. */
  readonly sleep = (ms: number): Promise<void> =>
    sleep(Math.max(0, ms), undefined, { signal: this.#end.signal }).catch(() => {})

  get isOver(): boolean {
    return this.#end.signal.aborted
  }

  anyNode(): [id: string, node: NodeClient] {
    return [...this.nodes][Math.floor(this.random() * this.nodes.size)]!
  }

  /** It lives as long as the run, so it must find new members by itself. */
  client(): Sekali {
    const nodes = [...this.engine.urls.values()]
    this.#clients.push(new Sekali({ nodes, token: tokenOf(), deadlineMs: DEADLINE_MS, ...QUIET }))
    return this.#clients.at(-1)!
  }

  count(deed: Deed, more = 1): void {
    this.activity.count(deed, more, this.now())
  }

  /** True only if that is certain for an event that was sent at this time. */
  isYoungerThan(ageMs: number, sentMs: number): boolean {
    return this.now() - sentMs < ageMs - AGE_DOUBT_MS
  }

  /** A finding ends the load, before retention removes the evidence. */
  fail(sentence: string): void {
    if (this.findings.length < FINDINGS_MAX) this.findings.push(`${clock(this.now())} ${sentence}`)
    this.#end.abort()
  }

  watch(what: string, work: Promise<unknown>): Promise<void> {
    return work.then(
      () => {},
      (error) => (isBug(error) ? escalate(error) : this.fail(`${what}: ${failureText(error)}`)),
    )
  }

  /** One step at a time. If it rejects, that is a finding. */
  every(ms: number, what: string, step: () => unknown): void {
    const loop = async (): Promise<void> => {
      while (!this.isOver) await Promise.all([step(), this.sleep(ms)])
    }
    this.#loops.push(this.watch(what, loop()))
  }

  /** Null if the work fails while some node has a fault. */
  async unlessHarmed<Value>(work: () => Promise<Value>): Promise<Value | null> {
    const startMs = this.now()
    try {
      return await work()
    } catch (error) {
      if (isBug(error) || this.isCalmSince(startMs)) throw error
      return null
    }
  }

  isCalmSince(ms: number, untilMs = Number.POSITIVE_INFINITY): boolean {
    const last = this.faults.all.findLast(({ fromMs }) => fromMs <= untilMs)
    return last === undefined || (last.wholeMs !== null && last.wholeMs < ms)
  }

  async endLoad(): Promise<void> {
    this.#end.abort()
    await Promise.all(this.#loops)
  }

  async close(): Promise<void> {
    await this.endLoad()
    const closed = Promise.all(this.#clients.map((client) => client.close()))
    // A worker tries to ack for as long as its cluster is down.
    await Promise.race([closed, sleep(DEADLINE_MS, undefined, { ref: false })])
  }
}
