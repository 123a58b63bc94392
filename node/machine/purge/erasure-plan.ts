// Turns the next erasures into work for the purge.
//
// Many erasures often concern the same stored values. So the plan collects the positions of all of them,
// and each value is rewritten once. Only what may be large becomes a span that is searched step by step.

import { firstOf, type SortedStore } from '../../leveldb/sorted-store.ts'
import { TopicPattern } from '../../util/topic-pattern.ts'
import { erasureIn, type TopicErasure } from '../erasures/erasure.ts'
import type { ErasureLog } from '../erasures/erasure-log.ts'
import { ErasureSet } from '../erasures/erasure-set.ts'
import { nameIn, nameKey, topicKey, topicPosition } from '../formats/keys.ts'

/** Bounds of one plan. Each topic costs a seek. */
const POSITIONS_MAX = 20_000
const TOPICS_MAX = 2_000
/** Each seek waits for a turn of the node. One at a time, they fall behind clients that erase concurrently. */
const SEEKS_AT_ONCE = 64
/** With more stored values or more names, an erasure gets a span of its own. */
const VALUES_OF_TOPIC_MAX = 256
const NAMES_MAX = 256
/** Names may have either separator between these levels of a pattern: four prefixes. */
const PREFIX_LEVELS = 3

export interface ErasurePlan {
  /** The number of its last erasure. */
  readonly last: number
  readonly erased: ErasureSet
  /** Ascending. Each is in a value that may have erased events. */
  readonly positions: readonly number[]
  readonly spans: readonly TopicErasure[]
}

export async function planErasures(
  store: SortedStore,
  log: ErasureLog,
  { after, upTo }: { readonly after: number; readonly upTo: number },
): Promise<ErasurePlan> {
  const erased = new ErasureSet()
  const positions: number[] = []
  const spans: TopicErasure[] = []
  const unsought: TopicErasure[] = []
  const seek = async () => {
    const some = unsought.splice(0)
    const all = await Promise.all(some.map((erasure) => valuesOf(store, erasure)))
    for (const [place, found] of all.entries()) {
      if (found === null) spans.push(some[place]!)
      else for (const position of found) positions.push(position)
    }
  }
  let [last, topics] = [after, 0]
  for await (const line of log.lines(after, upTo)) {
    const { number, erasure } = erasureIn(line)
    erased.add(number, erasure)
    last = number
    if ('events' in erasure) positions.push(...erasure.events.map(([position]) => position))
    else {
      topics += 1
      if (unsought.push(erasure) === SEEKS_AT_ONCE) await seek()
    }
    if (positions.length >= POSITIONS_MAX || topics >= TOPICS_MAX) break
  }
  await seek()
  return { last, erased, positions: positions.sort((one, other) => one - other), spans }
}

/** The first positions of the values with events of this erasure. Null if there are many. */
async function valuesOf(store: SortedStore, { topic, to }: TopicErasure): Promise<number[] | null> {
  const names = await topicsOf(store, new TopicPattern(topic))
  if (names === null) return null
  const positions: number[] = []
  for (const name of names) {
    const range = { gte: topicKey(name, 0), lte: topicKey(name, to), values: false }
    const found = await firstOf(store, range, VALUES_OF_TOPIC_MAX)
    if (found.length === VALUES_OF_TOPIC_MAX) return null
    positions.push(...found.map(([key]) => topicPosition(key)))
  }
  return positions
}

/** Null if too many names would have to be compared. */
async function topicsOf(store: SortedStore, pattern: TopicPattern): Promise<Uint8Array[] | null> {
  if (pattern.exact) return [Buffer.from(pattern.text)]
  const names: Uint8Array[] = []
  for (const [gte, lte] of nameRangesOf(pattern)) {
    const range = { gte: nameKey(gte), lte: nameKey(lte), values: false }
    const found = await firstOf(store, range, NAMES_MAX)
    if (found.length === NAMES_MAX) return null
    names.push(...found.map(([key]) => nameIn(key)))
  }
  return names.filter((name) => pattern.matches(Buffer.from(name).toString()))
}

/** Ranges with all names that begin with the first named levels of the pattern. */
function nameRangesOf({ fixed, text }: TopicPattern): (readonly [Buffer, Buffer])[] {
  const firstWildcard = fixed.includes('*') ? fixed.indexOf('*') : fixed.length
  const [first, ...more] = fixed.slice(0, Math.min(firstWildcard, PREFIX_LEVELS))
  if (first === undefined) return [[Buffer.of(), Buffer.of(0xff)]]
  const prefixes = more.reduce(
    (starts, level) => starts.flatMap((start) => [`${start}.${level}`, `${start}/${level}`]),
    [text.startsWith('/') ? `/${first}` : first],
  )
  // '.' and '/' are neighbours, and '0' follows them.
  return prefixes.map((prefix) => [Buffer.from(prefix), Buffer.from(`${prefix}0`)])
}
