// Finds out whether a reader has missed forgotten events: those of a rule, or of a topic or pattern
// that somebody has asked to forget. Events that were forgotten one by one are not announced.

import { Scope } from '../../../machine/erasures/scope.ts'
import type { EventReader } from '../../../machine/queries/types.ts'

const TOPICS_REMEMBERED_MAX = 10_000

/** What one subscriber knows. */
export interface LossWatch {
  /** The version of the cuts at its last check. Null before the first one. */
  version: number | null
  /** It was told that events up to this position may be missing. */
  toldUpTo: number
}

export class Losses {
  readonly #events: Pick<EventReader, 'cuts' | 'touchedTo'>
  readonly #cuts = new Map<string, Promise<number>>()
  #version: number | null = null

  constructor(events: Pick<EventReader, 'cuts' | 'touchedTo'>) {
    this.#events = events
  }

  /**
   * Events of the topic between `after` and the result may be missing. Null if none is. A reader that
   * begins with the first event expects nothing.
   */
  async forgottenAfter(topic: string | null, after: number): Promise<number | null> {
    const cut = after === 0 ? 0 : await this.#cutOf(topic)
    return cut > after ? cut : null
  }

  /** A subscriber without a position, or with 0, misses only what is forgotten from now on. */
  watch(after: number | null): LossWatch {
    return { version: after ? null : this.#events.cuts.version, toldUpTo: 0 }
  }

  isCurrent({ version }: LossWatch): boolean {
    return version === this.#events.cuts.version
  }

  /** Like forgottenAfter, for a subscriber at `position`. Reports each loss once. */
  async news(watch: LossWatch, topic: string | null, position: number): Promise<number | null> {
    const { version } = this.#events.cuts
    const cut = await this.#cutOf(topic)
    watch.version = version
    if (cut <= Math.max(position, watch.toldUpTo)) return null
    watch.toldUpTo = cut
    return cut
  }

  /** The highest cut of any topic that matches. */
  #cutOf(topic: string | null): Promise<number> {
    const { cuts } = this.#events
    if (cuts.version !== this.#version || this.#cuts.size === TOPICS_REMEMBERED_MAX)
      this.#cuts.clear()
    this.#version = cuts.version
    const pattern = topic ?? '**'
    const known = this.#cuts.get(pattern)
    if (known !== undefined) return known
    const cut = this.#events.touchedTo(new Scope(pattern))
    this.#cuts.set(pattern, cut)
    cut.catch(() => this.#cuts.delete(pattern))
    return cut
  }
}
