// For topics and patterns, a position each (its *cut*). A cut never falls.

import { Scope } from './scope.ts'

const TOPICS_REMEMBERED_MAX = 20_000

export class TopicCuts {
  readonly #exact = new Map<string, number>()
  readonly #wide = new Map<string, { readonly scope: Scope; readonly to: number }>()
  /** For topics that match a pattern, so that reads need not compare them each time. */
  readonly #byTopic = new Map<string, number>()
  #highest = 0

  get isEmpty(): boolean {
    return this.#highest === 0
  }

  get highest(): number {
    return this.#highest
  }

  /** The cuts of all topics and patterns. */
  *all(): Generator<readonly [scope: string, to: number]> {
    yield* this.#exact
    for (const [text, { to }] of this.#wide) yield [text, to]
  }

  /** The cut of this very topic or pattern. */
  of(text: string): number {
    return this.#exact.get(text) ?? this.#wide.get(text)?.to ?? 0
  }

  /** Returns false if the cut was there already. */
  move(text: string, to: number): boolean {
    if (to <= this.of(text)) return false
    this.#highest = Math.max(this.#highest, to)
    const scope = new Scope(text)
    if (scope.exact) this.#exact.set(text, to)
    else {
      this.#wide.set(text, { scope, to })
      this.#byTopic.clear()
    }
    return true
  }

  /** Only for a cut that others cover, so the cut of no topic changes. */
  delete(text: string): void {
    this.#exact.delete(text)
    if (this.#wide.delete(text)) this.#byTopic.clear()
  }

  clear(): void {
    for (const part of [this.#exact, this.#wide, this.#byTopic]) part.clear()
    this.#highest = 0
  }

  /** The highest cut that concerns this topic. */
  upTo(topic: string): number {
    return Math.max(this.#exact.get(topic) ?? 0, this.#wide.size === 0 ? 0 : this.#wideUpTo(topic))
  }

  /** The highest cut that concerns all topics of the scope. */
  upToFor(scope: Scope): number {
    if (scope.exact) return this.upTo(scope.text)
    let highest = 0
    for (const cut of this.#wide.values()) {
      if (cut.to > highest && cut.scope.covers(scope)) highest = cut.to
    }
    return highest
  }

  /** The highest cut that concerns some topic of the scope. */
  touching(scope: Scope): number {
    if (scope.exact) return this.upTo(scope.text)
    let highest = 0
    for (const [topic, to] of this.#exact) {
      if (to > highest && scope.matches(topic)) highest = to
    }
    for (const cut of this.#wide.values()) {
      if (cut.to > highest && cut.scope.overlaps(scope)) highest = cut.to
    }
    return highest
  }

  #wideUpTo(topic: string): number {
    const known = this.#byTopic.get(topic)
    if (known !== undefined) return known
    let highest = 0
    for (const { scope, to } of this.#wide.values()) {
      if (to > highest && scope.matches(topic)) highest = to
    }
    if (this.#byTopic.size === TOPICS_REMEMBERED_MAX) this.#byTopic.clear()
    this.#byTopic.set(topic, highest)
    return highest
  }
}
