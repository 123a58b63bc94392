// How background work yields to clients: a duty cycle, one signal of load, and a longest pause.

export interface Duty {
  /** The share of the time that the job may work, from 0 to 1. */
  readonly cycle: number
  /** No pause is longer, so that a slow step cannot stall its job. */
  readonly pauseMsMax?: number
}

export function pauseAfter(workMs: number, { cycle, pauseMsMax }: Duty): number {
  return Math.min(workMs / cycle - workMs, pauseMsMax ?? Number.POSITIVE_INFINITY)
}

const IDLE_AFTER_MS = 1_000

/** Clients wait for followers, too. So applied entries count, and not the requests of this node. */
export class Load {
  readonly #machine: { readonly appliedIndex: number }
  readonly #monotonicMs: () => number
  #seen = { index: 0, atMs: Number.NEGATIVE_INFINITY }

  constructor(machine: { readonly appliedIndex: number }, monotonicMs: () => number) {
    this.#machine = machine
    this.#monotonicMs = monotonicMs
  }

  get isBusy(): boolean {
    const [index, nowMs] = [this.#machine.appliedIndex, this.#monotonicMs()]
    if (index !== this.#seen.index) this.#seen = { index, atMs: nowMs }
    return nowMs - this.#seen.atMs <= IDLE_AFTER_MS
  }
}
