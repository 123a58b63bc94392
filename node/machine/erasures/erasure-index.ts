// Finds erasures on the disk, by position and by topic. The index is a function of the erasure log.
//
//   xp · page u48                 → the single events among 256 positions, ascending, as JSON
//   xs · shape                    → the highest watermark of this shape
//   xt · shape · space · names    → watermark u48 · topic or pattern
//
// The shape of a pattern is its levels with `n` for each name: `customers.4711.**` has `n.n.**`, and the
// names `customers.4711.`. There are few shapes, so all patterns that match a topic are a few point reads.

import {
  batchesOf,
  type KeyRange,
  type SortedStore,
  type StoreBatch,
} from '../../leveldb/sorted-store.ts'
import { readUint48, writeUint48 } from '../../util/numbers.ts'
import { levelsOf, TopicPattern } from '../../util/topic-pattern.ts'
import type { ErasedEvent, Erasure, TopicErasure } from './erasure.ts'
import { Scope } from './scope.ts'

const POSITION_BYTES = 6
const PAGE_POSITIONS = 256
const NAME = 'n'
/** A search that has read more keys is remembered, and kept up to date. */
const REMEMBERED_FROM_KEYS = 64
const REMEMBERED_MAX = 1_000

interface Search {
  readonly scope: Scope
  highest: number
  readonly done: Promise<unknown>
}

export class ErasureIndex {
  readonly #store: SortedStore
  readonly #shapes = new Map<string, number>()
  readonly #searches = new Map<string, Search>()
  /** Of the newest batch. It may be unwritten, so a scan that begins now can miss them. */
  #newest: { readonly erased: Scope; readonly to: number }[] = []

  constructor(store: SortedStore) {
    this.#store = store
  }

  /** No erasure of a topic reaches beyond this position. */
  get highest(): number {
    return Math.max(0, ...this.#shapes.values())
  }

  async load(): Promise<void> {
    const shapes: [string, number][] = []
    for await (const pairs of batchesOf(this.#store, startingWith('xs'))) {
      for (const [key, value] of pairs) shapes.push([textIn(key, 2), readUint48(value, 0)])
    }
    this.#searches.clear()
    this.#newest = []
    this.#shapes.clear()
    for (const [shape, highest] of shapes) this.#shapes.set(shape, highest)
  }

  /** Idempotent, and a watermark never falls. Write each batch before the next call. */
  async add(erasures: readonly Erasure[], batch: StoreBatch): Promise<void> {
    this.#newest = []
    await this.#addEvents(
      erasures.flatMap((one) => ('events' in one ? one.events : [])),
      batch,
    )
    await this.#addTopics(
      erasures.filter((one) => 'topic' in one),
      batch,
    )
  }

  async #addEvents(events: readonly ErasedEvent[], batch: StoreBatch): Promise<void> {
    const pages = await this.#pagesOf(events.map(([position]) => position))
    for (const event of events) pages.get(pageOf(event[0]))!.set(event[0], event)
    for (const [page, all] of pages) {
      const ascending = [...all.values()].sort(([one], [other]) => one - other)
      batch.put(pageKey(page), Buffer.from(JSON.stringify(ascending)))
    }
  }

  /** By page, then by position. */
  async #pagesOf(positions: readonly number[]): Promise<Map<number, Map<number, ErasedEvent>>> {
    const pages = [...new Set(positions.map(pageOf))]
    const found = pages.length === 0 ? [] : await this.#store.getMany(pages.map(pageKey))
    const byPosition = (value: Uint8Array | undefined) =>
      new Map(value && eventsIn(value).map((event) => [event[0], event]))
    return new Map(pages.map((page, place) => [page, byPosition(found[place])]))
  }

  async #addTopics(erasures: readonly TopicErasure[], batch: StoreBatch): Promise<void> {
    const topics = new Map<string, TopicErasure>()
    for (const erasure of erasures) {
      const key = keyOf(new TopicPattern(erasure.topic))
      if (erasure.to > (topics.get(key)?.to ?? 0)) topics.set(key, erasure)
    }
    if (topics.size === 0) return
    const known = await this.#store.getMany(Array.from(topics.keys(), (key) => Buffer.from(key)))
    for (const [place, [key, { topic, to }]] of [...topics].entries()) {
      const before = known[place] === undefined ? 0 : readUint48(known[place], 0)
      if (to > before) batch.put(Buffer.from(key), watermarkValue(to, topic))
      this.#note(new Scope(topic), to, batch)
    }
  }

  #note(erased: Scope, to: number, batch: StoreBatch): void {
    this.#newest.push({ erased, to })
    const shape = shapeOf(erased.pattern)
    const highest = Math.max(to, this.#shapes.get(shape) ?? 0)
    this.#shapes.set(shape, highest)
    batch.put(Buffer.from(`xs${shape}`), watermarkValue(highest, ''))
    for (const search of this.#searches.values()) {
      if (to > search.highest && erased.overlaps(search.scope)) search.highest = to
    }
  }

  /** For each scope, the position up to which all its events are erased. */
  async upTo(scopes: readonly Scope[]): Promise<number[]> {
    const asked = scopes.flatMap((scope, place) =>
      [...this.#shapes.keys()].flatMap((shape) => {
        const { prefix, isWhole } = prefixFor(shape, scope.pattern)
        return isWhole ? [{ place, key: Buffer.from(prefix) }] : []
      }),
    )
    const found = asked.length === 0 ? [] : await this.#store.getMany(asked.map(({ key }) => key))
    const highest = scopes.map(() => 0)
    for (const [number, { place }] of asked.entries()) {
      const value = found[number]
      if (value === undefined || !scopeIn(value).covers(scopes[place]!)) continue
      highest[place] = Math.max(highest[place]!, readUint48(value, 0))
    }
    return highest
  }

  /** Up to this position, some topics of the scope may be erased. */
  async touching(scope: Scope): Promise<number> {
    if (scope.exact) return (await this.upTo([scope]))[0]!
    const search = this.#searches.get(scope.text) ?? this.#begin(scope)
    await search.done
    return search.highest
  }

  #begin(scope: Scope): Search {
    const drop = () => this.#searches.delete(scope.text)
    const scan = async () => {
      const keys = await this.#scan(scope, (to) => {
        search.highest = Math.max(search.highest, to)
      })
      if (keys < REMEMBERED_FROM_KEYS) drop()
    }
    const search: Search = { scope, highest: 0, done: scan() }
    search.done.catch(drop)
    for (const { erased, to } of this.#newest) {
      if (to > search.highest && erased.overlaps(scope)) search.highest = to
    }
    if (this.#searches.size >= REMEMBERED_MAX) this.#searches.clear()
    this.#searches.set(scope.text, search)
    return search
  }

  /** Returns how many keys it has read. */
  async #scan(scope: Scope, found: (to: number) => void): Promise<number> {
    let keys = 0
    let highest = 0
    for (const shape of [...this.#shapes.keys()]) {
      const range = startingWith(prefixFor(shape, scope.pattern).prefix)
      for await (const pairs of batchesOf(this.#store, range)) {
        keys += pairs.length
        for (const [, value] of pairs) {
          const to = readUint48(value, 0)
          if (to > highest && scopeIn(value).overlaps(scope)) highest = to
        }
        found(highest)
      }
    }
    return keys
  }

  /** For each position, whether it was erased as a single event. */
  async hasEvents(positions: readonly number[]): Promise<boolean[]> {
    const pages = await this.#pagesOf(positions)
    return positions.map((position) => pages.get(pageOf(position))!.has(position))
  }

  /** The single events after a position, up to `last`. */
  async *eventsAfter(after: number, last: number): AsyncGenerator<ErasedEvent[]> {
    const range = { gte: pageKey(pageOf(after)), lte: pageKey(pageOf(last)) }
    for await (const pairs of batchesOf(this.#store, range)) {
      const events = pairs.flatMap(([, value]) => eventsIn(value))
      yield events.filter(([position]) => after < position && position <= last)
    }
  }
}

/** A topic is compared with its separators, a pattern without. So only topics begin with `=`. */
function shapeOf({ text, exact }: TopicPattern): string {
  if (exact) return '='
  const levels = levelsOf(text).map((level) => (isWildcard(level) ? level : NAME))
  return `${text.startsWith('/') ? '/' : ''}${levels.join('.')}`
}

const keyOf = (pattern: TopicPattern): string => prefixFor(shapeOf(pattern), pattern).prefix

/** The start of all keys of this shape that can overlap the pattern. `isWhole`: there is only one. */
function prefixFor(shape: string, pattern: TopicPattern): { prefix: string; isWhole: boolean } {
  const { fixed, exact, text } = pattern
  const levels = shape === '=' ? fixed.map(() => NAME) : levelsOf(shape)
  let prefix = `xt${shape} `
  for (const [place, level] of levels.entries()) {
    if (level !== NAME) continue
    if ((fixed[place] ?? '*') === '*') return { prefix, isWhole: false }
    prefix += `${fixed[place]}.`
  }
  if (shape !== '=') return { prefix, isWhole: true }
  return { prefix: exact ? `${prefix}/${text}` : prefix, isWhole: exact }
}

const isWildcard = (level: string): boolean => level === '*' || level === '**' || level === '>'

/** No byte of UTF-8 is 0xff. */
function startingWith(prefix: string): KeyRange {
  const gte = Buffer.from(prefix)
  return { gte, lte: Buffer.concat([gte, Buffer.of(0xff)]) }
}

const pageOf = (position: number): number => Math.floor(position / PAGE_POSITIONS)

function pageKey(page: number): Uint8Array {
  const key = Buffer.from('xp'.padEnd(2 + POSITION_BYTES))
  writeUint48(key, 2, page)
  return key
}

const eventsIn = (value: Uint8Array): ErasedEvent[] => JSON.parse(textIn(value, 0))

function watermarkValue(to: number, topic: string): Uint8Array {
  const value = Buffer.from(' '.repeat(POSITION_BYTES).concat(topic))
  writeUint48(value, 0, to)
  return value
}

const scopeIn = (value: Uint8Array): Scope => new Scope(textIn(value, POSITION_BYTES))

function textIn({ buffer, byteOffset, length }: Uint8Array, from: number): string {
  return Buffer.from(buffer, byteOffset, length).toString('utf8', from)
}
