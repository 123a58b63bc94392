// What a node keeps in memory of all that the cluster has forgotten. An event is forgotten if has() says
// so, or if it is a tombstone: an erasure leaves the memory once it is purged (erasures/erasure-log.ts).

import type { Erasure } from './erasure.ts'
import { ErasureSet } from './erasure-set.ts'
import type { Scope } from './scope.ts'
import { TopicCuts } from './topic-cuts.ts'

export type IsForgotten = (topic: string, position: number) => boolean

/** What has() is true for, as plain data for another thread. */
export interface Hidden {
  readonly cuts: readonly (readonly [scope: string, to: number])[]
  readonly positions: readonly number[]
}

export class Cuts {
  readonly #contents = new TopicCuts()
  readonly #ids = new TopicCuts()
  /** Events erased in log format 2, by position. The number says which was forgotten first. */
  readonly #single = new Map<number, number>()
  /** Watermarks that the leader has sent beside the log, which a full disk does not get. */
  readonly borrowed = new TopicCuts()
  /** Replaced, never shrunk in place: a read that began before the purge may still meet content. */
  unpurged = new ErasureSet()
  /** The leader has forgotten events that this node has neither applied nor borrowed. */
  isIncomplete = false
  #decided: Erasure[] = []
  /** Changes whenever something is forgotten. */
  version = 0

  /** True if has() is false for every event. */
  get isEmpty(): boolean {
    const hasCuts = !this.#contents.isEmpty || !this.borrowed.isEmpty
    return !hasCuts && this.#single.size === 0 && this.unpurged.size === 0
  }

  /** How many events were erased in log format 2. */
  get singles(): number {
    return this.#single.size
  }

  /** Up to there, everything about these events is forgotten, also their ids. */
  get ids(): Pick<TopicCuts, 'isEmpty' | 'highest' | 'all' | 'upTo' | 'upToFor'> {
    return this.#ids
  }

  /** The cuts in the records. */
  all(): Iterable<readonly [scope: string, to: number]> {
    return this.#contents.all()
  }

  /** Single events of log format 2, in the order in which they were forgotten. */
  singleAfter(number: number): readonly (readonly [position: number, number: number])[] {
    const later = [...this.#single].filter(([, own]) => own > number)
    return later.sort(([, one], [, other]) => one - other)
  }

  /** `idsTo` is never higher than `to`. */
  move(text: string, to: number, idsTo = 0): void {
    const moved = [this.#contents.move(text, to), this.#ids.move(text, idsTo)]
    if (moved.includes(true)) this.version += 1
  }

  /** Only for a scope whose events and ids other cuts cover. */
  deleteCovered(text: string): void {
    this.#contents.delete(text)
    this.#ids.delete(text)
  }

  forget(position: number, number: number): void {
    this.#single.set(position, number)
    this.version += 1
  }

  borrow(text: string, to: number): void {
    if (to > this.#contents.of(text) && this.borrowed.move(text, to)) this.version += 1
  }

  /** For `decide`. The erasure log takes it over before the entry counts as applied. */
  erase(erasure: Erasure): void {
    this.#decided.push(erasure)
  }

  takeDecided(): readonly Erasure[] {
    return this.#decided.length === 0 ? this.#decided : this.#decided.splice(0)
  }

  clear(): void {
    for (const part of [this.#contents, this.#ids, this.#single, this.borrowed]) part.clear()
    this.version += 1
  }

  has(topic: string, position: number): boolean {
    return this.#isLogged(topic, position) || position <= this.borrowed.upTo(topic)
  }

  hiddenIn(from: number, to: number): Hidden {
    const cuts = [...this.#contents.all(), ...this.borrowed.all(), ...this.unpurged.cuts()]
    const positions = [...this.#single.keys(), ...this.unpurged.positions()]
    return {
      cuts: cuts.filter(([, cut]) => cut >= from),
      positions: positions.filter((position) => from <= position && position <= to),
    }
  }

  /** For a read that begins now: has() without what is borrowed. Null if nothing is to be hidden. */
  logged(): IsForgotten | null {
    if (this.isEmpty) return null
    const atStart = this.unpurged
    return (topic, position) =>
      this.#isLogged(topic, position) || (atStart !== this.unpurged && atStart.has(topic, position))
  }

  #isLogged(topic: string, position: number): boolean {
    if (position <= this.#contents.upTo(topic) || this.#single.has(position)) return true
    return this.unpurged.has(topic, position)
  }

  /** All events of the scope, up to this position, are forgotten. Purged erasures do not count. */
  upToFor(scope: Scope): number {
    return Math.max(this.#contents.upToFor(scope), this.borrowed.upToFor(scope))
  }

  /** Up to this position, some events of the scope may be forgotten. Erasures do not count. */
  touching(scope: Scope): number {
    return Math.max(this.#contents.touching(scope), this.borrowed.touching(scope))
  }
}
