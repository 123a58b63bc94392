// One look at what rules would forget: up to which position a scope has events that are too old, or too
// many bytes. Only what is still kept counts.
//
// A survey fixes what is forgotten when it begins. If a byte counted as kept in the total, and as forgotten
// on the way, a size rule would delete another event for it.

import type { SortedStore } from '../../leveldb/sorted-store.ts'
import type { Cuts } from '../erasures/cuts.ts'
import type { ErasureIndex } from '../erasures/erasure-index.ts'
import type { ErasureSet } from '../erasures/erasure-set.ts'
import type { Scope } from '../erasures/scope.ts'
import { TopicCuts } from '../erasures/topic-cuts.ts'
import { COMMAND_HEAD_BYTES, receivedAtMsOf } from '../formats/command.ts'
import { FORM_OF_EVENTS } from '../formats/entry.ts'
import { type EventGroup, EventGroups } from '../formats/event-groups.ts'
import type { TopicCount } from '../formats/keys.ts'
import { keptBytes } from './kept-bytes.ts'

const STEP_BYTES = 16 * 1024 * 1024
/** Clocks differ a little. An event from further in the future was received by a wrong clock. */
const CLOCKS_DIFFER_MS_MAX = 300_000

export interface Expired {
  /**
   * The last event of the scope that is too old or too much, or 0. Never one of another topic: a
   * reader that has all events of the scope would be warned of a loss.
   */
  readonly to: number
  /** The search has covered everything up to here. */
  readonly reached: number
  readonly events: number
  readonly bytes: number
  /** False if the search has not come to the end yet. Ask again after `reached`. */
  readonly isAll: boolean
}

export interface SurveyedStore {
  readonly store: SortedStore
  readonly cuts: Cuts
  readonly index: ErasureIndex
  /** Runs a read of the state machine. */
  readonly read: <T>(reading: (position: number) => Promise<T>) => Promise<T>
}

type Verdict = 'goes' | 'undecided' | 'stays'

export class Survey {
  readonly #source: SurveyedStore
  readonly #watermarks = new TopicCuts()
  readonly #singles: ReadonlySet<number>
  readonly #unpurged: ErasureSet

  constructor(source: SurveyedStore) {
    const { cuts } = source
    this.#source = source
    for (const [scope, to] of [...cuts.all(), ...cuts.borrowed.all()]) this.assume(scope, to)
    this.#singles = new Set(cuts.singleAfter(0).map(([position]) => position))
    this.#unpurged = cuts.unpurged.after(0)
  }

  /** From now on, this counts as forgotten. */
  assume(scope: string, to: number): void {
    this.#watermarks.move(scope, to)
  }

  /** The bytes of the kept events after a position, as they were when they arrived. */
  keptBytes(scope: Scope, after: number, exactAbove?: number): Promise<number> {
    const { store, index, cuts, read } = this.#source
    // Where ids have expired meanwhile, the counts before them may be deleted.
    const watermarkOf = (topic: string) =>
      Math.max(after, this.#watermarks.upTo(topic), cuts.ids.upTo(topic))
    const singles = [...this.#singles].filter((position) => position > after)
    return read((last) =>
      keptBytes({ store, index, scope, after, last, exactAbove, watermarkOf, singles }),
    )
  }

  /** Goes forward one by one: a search by halves would trust the clock of a single node. */
  tooOld(scope: Scope, after: number, ageMs: number, nowMs: number): Promise<Expired> {
    return this.#search(scope, after, ({ cursor }) => {
      const receivedMs = receivedAtMsOf(cursor.bytes)
      if (receivedMs < nowMs - ageMs) return 'goes'
      return receivedMs > nowMs + CLOCKS_DIFFER_MS_MAX ? 'undecided' : 'stays'
    })
  }

  /** The oldest events that take at least `excess` bytes. */
  oldest(scope: Scope, after: number, excess: number): Promise<Expired> {
    return this.#search(scope, after, (_, passed) => (passed.bytes < excess ? 'goes' : 'stays'))
  }

  #search(
    scope: Scope,
    after: number,
    verdictOf: (group: EventGroup, passed: Pick<TopicCount, 'events' | 'bytes'>) => Verdict,
  ): Promise<Expired> {
    return this.#source.read(async (last) => {
      let read = 0
      let passed: Pick<TopicCount, 'events' | 'bytes'> = { events: 0, bytes: 0 }
      let lastMatch = 0
      let expired = { to: 0, reached: after, ...passed }
      const isMatching = new Map<string, boolean>()
      const span = { from: after + 1, to: last, descending: false }
      for await (const group of new EventGroups(this.#source.store).for(scope, span)) {
        const verdict = verdictOf(group, passed)
        if (verdict === 'stays') break
        const kept = this.#keptIn(group, scope, isMatching)
        passed = { events: passed.events + kept.events, bytes: passed.bytes + kept.bytes }
        if (kept.lastMatch > after) lastMatch = kept.lastMatch
        const { firstPosition, cursor } = group
        const reached = firstPosition + cursor.count - 1
        if (verdict === 'goes') expired = { to: lastMatch, reached, ...passed }
        read += cursor.bytes.length
        if (read >= STEP_BYTES && expired.reached > after) return { ...expired, isAll: false }
      }
      return { ...expired, isAll: true }
    })
  }

  /**
   * `isMatching`: the topics that the search has met until now. `lastMatch` may be a forgotten event,
   * whose id has yet to expire.
   */
  #keptIn(
    group: EventGroup,
    scope: Scope,
    isMatching: Map<string, boolean>,
  ): Pick<TopicCount, 'events' | 'bytes'> & { readonly lastMatch: number } {
    const { firstPosition, cursor } = group
    const hasErasures = this.#singles.size + this.#unpurged.size > 0
    const isUntouched = !hasErasures && firstPosition > this.#watermarks.highest
    if (scope.matchesAll && isUntouched && cursor.bytes[0] === FORM_OF_EVENTS) {
      const bytes = cursor.bytes.length - COMMAND_HEAD_BYTES
      return { events: cursor.count, bytes, lastMatch: firstPosition + cursor.count - 1 }
    }
    const kept = { events: 0, bytes: 0, lastMatch: 0 }
    while (cursor.next()) {
      const topic = cursor.text(cursor.topicAt, cursor.eventIdAt)
      const matches = isMatching.get(topic) ?? scope.matches(topic)
      isMatching.set(topic, matches)
      if (!matches) continue
      kept.lastMatch = firstPosition + cursor.seen - 1
      if (this.#wasForgotten(topic, kept.lastMatch, cursor.isStripped)) continue
      kept.events += 1
      kept.bytes += cursor.size
    }
    return kept
  }

  #wasForgotten(topic: string, position: number, isTombstone: boolean): boolean {
    if (position <= this.#watermarks.upTo(topic) || this.#singles.has(position)) return true
    if (this.#unpurged.has(topic, position)) return true
    // The memory explains a tombstone that is younger than this survey.
    return isTombstone && !this.#source.cuts.has(topic, position)
  }
}
