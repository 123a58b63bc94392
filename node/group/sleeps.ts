// Connects a group to its ticker and its sleep plan. The real node and the simulator share this.

import type { RaftConfig } from '../../raft/core/config.ts'
import type { Group } from './group.ts'
import { SleepPlan } from './sleep-plan.ts'
import { Ticker, type TickerOptions } from './ticker.ts'

export interface SleepsOptions extends Pick<TickerOptions, 'tickMs' | 'monotonicMs' | 'after'> {
  readonly raft: Pick<RaftConfig, 'heartbeatTicks' | 'electionTicks'>
}

export class Sleeps {
  readonly #options: SleepsOptions
  readonly #plan: SleepPlan
  #ticker: Ticker | null = null

  constructor(options: SleepsOptions) {
    this.#options = options
    this.#plan = new SleepPlan(options.raft)
  }

  start({ replica, backend, tick }: Group, ticked: TickerOptions['ticked']): void {
    this.#ticker = new Ticker({
      ...this.#options,
      calmTicks: this.#plan.calmTicks,
      sleepTicks: () => this.#plan.ticks(replica.glance(), backend.pending > 0),
      tick,
      ticked: (lateMs, nowMs) => {
        this.#plan.ticked(replica.glance(), nowMs, backend.pending > 0)
        ticked(lateMs, nowMs)
      },
    })
  }

  beforeMessage(): void {
    this.#plan.heard()
    this.#ticker?.catchUp()
  }

  beforeTurn(): void {
    this.#ticker?.settle()
  }

  afterTurn(): void {
    this.#ticker?.look()
  }

  stop(): void {
    this.#ticker?.stop()
  }
}
