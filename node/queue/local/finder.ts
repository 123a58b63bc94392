// Finds the next events for a group of workers, before the workers ask for them.

import type { Page, PageQuery, RenderEvent } from '../../events/index.ts'
import type { GroupRecord } from '../replicated/bundle.ts'
import type { Match, Stock } from '../replicated/ops.ts'

const FOUND_IN_MEMORY_MAX = 4_000
const PAGE_MATCHES_MAX = 2_000
const PAGE_SCAN_MAX = 20_000

export type OnFound = (...found: Parameters<RenderEvent>) => void

export type ReadPage = (query: PageQuery) => Promise<Page>

export class Finder {
  readonly #query: Pick<PageQuery, 'topic' | 'order' | 'render'>
  readonly #readPage: ReadPage
  #found: Match[] = []
  #proposedCount = 0
  #searchedTo = 0
  #isReading = false
  #mayHaveMore = true
  #isInBacklog = false

  constructor({ topic, order }: GroupRecord, readPage: ReadPage, onFound: OnFound) {
    const render: RenderEvent = (walk, position) => {
      onFound(walk, position)
      return MATCH_TEXTS[order](walk, position)
    }
    this.#query = { topic, order: 'asc', render }
    this.#readPage = readPage
  }

  get isReading(): boolean {
    return this.#isReading
  }

  get mayFind(): boolean {
    return this.#mayHaveMore && this.#found.length < FOUND_IN_MEMORY_MAX
  }

  /** In a backlog, the next page is read while workers wait for a commit, and not when they have run dry. */
  shouldReadAhead(frontier: number): boolean {
    return this.#isInBacklog && !this.#isReading && this.countAfter(frontier) < PAGE_MATCHES_MAX
  }

  noteNewEvents(): void {
    this.#mayHaveMore = true
  }

  countAfter(frontier: number): number {
    this.#forgetUpTo(frontier)
    return this.#found.length
  }

  countCheckedWithoutMatch(frontier: number): number {
    return this.countAfter(frontier) === 0 ? this.#searchedTo - frontier : 0
  }

  stock(group: number, frontier: number, wanted: number, extra: number): Stock | null {
    const count = this.countAfter(frontier)
    const proposed = this.#proposedCount
    const matches = this.#found.slice(proposed, wanted > proposed ? wanted + extra : proposed)
    const searchedWithoutMatch = count === 0 && this.#searchedTo !== frontier
    if (matches.length === 0 && !searchedWithoutMatch) return null
    const after = proposed === 0 ? frontier : this.#found[proposed - 1]![0]
    this.#proposedCount += matches.length
    const to = this.#proposedCount === count ? this.#searchedTo : matches.at(-1)![0]
    return { type: 'stock', group, after, to, matches }
  }

  /** Call this when the store is given up: what was found there may have had wrong positions. */
  startOver(): void {
    this.#found = []
    this.#proposedCount = this.#searchedTo = 0
    this.#mayHaveMore = true
  }

  proposeAgain(): void {
    this.#proposedCount = 0
  }

  async read(frontier: number): Promise<void> {
    this.#forgetUpTo(frontier)
    this.#isReading = true
    this.#mayHaveMore = false
    this.#isInBacklog = false
    try {
      const query = {
        ...this.#query,
        after: this.#searchedTo,
        limit: PAGE_MATCHES_MAX,
        scanMax: PAGE_SCAN_MAX,
      }
      const { events, next, reached } = await this.#readPage(query)
      this.#found.push(...(JSON.parse(`[${events.join()}]`) as Match[]))
      this.#searchedTo = reached
      this.#mayHaveMore ||= next !== null
      this.#isInBacklog = next !== null
    } catch (error) {
      this.#mayHaveMore = true
      throw error
    } finally {
      this.#isReading = false
    }
  }

  #forgetUpTo(frontier: number): void {
    let passed = 0
    while (passed < this.#found.length && this.#found[passed]![0] <= frontier) passed += 1
    if (passed > 0) this.#found.splice(0, passed)
    this.#proposedCount = Math.max(0, this.#proposedCount - passed)
    this.#searchedTo = Math.max(this.#searchedTo, frontier)
  }
}

const MATCH_TEXTS: Readonly<Record<GroupRecord['order'], RenderEvent>> = {
  none: (_, position) => Buffer.from(`[${position}]`),
  topic: ({ bytes, topicAt, eventIdAt }, position) => withKey(position, bytes, topicAt, eventIdAt),
  source: ({ bytes, sourceAt, timestampAt }, position) =>
    withKey(position, bytes, sourceAt, timestampAt),
}

function withKey(position: number, bytes: Uint8Array, from: number, to: number): Uint8Array {
  const key = Buffer.from(bytes.subarray(from, to)).toString()
  return Buffer.from(JSON.stringify(key === '' ? [position] : [position, key]))
}
