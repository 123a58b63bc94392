// Counts the work and the checks of a soak. A feature that stands still raises no error, so each must recur.

/** The slowest one, a round of the scrubber, takes half as long. */
export const STALLED_MS = 1_800_000

const RECURRING = [
  'events acknowledged',
  'events streamed',
  'events read in pages',
  'messages worked on',
  'scheduled jobs delivered',
  "checks of a job's delay",
  'webhooks pushed',
  'lines written for the shipper',
  'kills of the shipper',
  'searches',
  'counts',
  'scrapes',
  'writes to the cache under a lock',
  'erasures',
  'checks of an expired event',
  'checks of the purge',
  'checks of an expired id',
  'backlogs that a rule has spared',
  'samples with new summaries',
  'samples with new packs',
  'rounds of the scrubber',
  'backups',
  'comparisons of digests',
] as const

export type Deed =
  (typeof RECURRING)[number] | 'events sent again' | 'requests retried' | 'locks lost'

export class Activity {
  readonly counts: Partial<Record<Deed, number>> = {}
  readonly #lastMs = new Map<Deed, number>()

  count(deed: Deed, more: number, nowMs: number): void {
    this.counts[deed] = (this.counts[deed] ?? 0) + more
    this.#lastMs.set(deed, nowMs)
  }

  get missing(): Deed[] {
    return RECURRING.filter((deed) => !this.#lastMs.has(deed))
  }

  stalled(nowMs: number): Deed[] {
    return RECURRING.filter((deed) => nowMs - (this.#lastMs.get(deed) ?? 0) > STALLED_MS)
  }
}
