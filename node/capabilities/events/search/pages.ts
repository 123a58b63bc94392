// Reads stored events for clients, one page at a time. A page begins in one of a few places. If it is not
// full after QUICK_MS, it goes on in the search lane, so that searches cannot keep other readers waiting.
// It ends after PAGE_MS_MAX, even if it is empty.

import { SekaliError } from '../../../../client/errors.ts'
import { nextTurn } from '../../../front/admission/turns.ts'
import type { Node } from '../../../front/api.ts'
import type { EventReader, Page, PageQuery } from '../../../machine/queries/types.ts'
import { laneAccount, type SearchLane } from './lane.ts'
import { PositionPage } from './position-page.ts'
import { SEARCH_HOLDS_BYTES_MAX, type Search, type SearchReader } from './search.ts'

const QUICK_MS = 20
const PAGE_MS_MAX = 1_000
const PAGES_AT_ONCE = 8
const PAGES_WAITING_MAX = 1_000
/** Further pages end after QUICK_MS. */
const SEARCHES_MAX = 64

export interface PagesOptions extends Pick<Node, 'monotonicMs' | 'turns'> {
  readonly events: EventReader
  readonly memory: Pick<Node['memory'], 'refuseIfFull'>
  readonly lane: SearchLane
}

export class Pages {
  readonly #options: PagesOptions
  readonly #waiting: (() => void)[] = []
  #reading = 0
  #searches = 0

  constructor(options: PagesOptions) {
    this.#options = options
  }

  get searches(): number {
    return this.#searches
  }

  read(query: PageQuery, isGone?: () => boolean): Promise<Page> {
    return this.run((reader) => new PositionPage(reader, query), isGone)
  }

  async run<Result>(
    begin: (reader: SearchReader) => Search<Result>,
    isGone: () => boolean = () => false,
  ): Promise<Result> {
    const { memory, monotonicMs, lane } = this.#options
    await this.#waitForPlace()
    const startMs = monotonicMs()
    const goesOn = (msMax: number) => !page.isDone && !isGone() && monotonicMs() - startMs < msMax
    let page: Search<Result>
    try {
      memory.refuseIfFull()
      page = begin(this.#reader(isGone))
      await page.step()
      while (goesOn(QUICK_MS)) await nextTurn().then(() => page.step())
    } finally {
      const next = this.#waiting.shift()
      if (next === undefined) this.#reading -= 1
      else next()
    }
    if (this.#searches === SEARCHES_MAX) return page.result()
    this.#searches += 1
    const account = laneAccount()
    try {
      while (goesOn(PAGE_MS_MAX) && page.bytes < SEARCH_HOLDS_BYTES_MAX) {
        await lane.run(async () => isGone() || page.step(), account)
      }
    } finally {
      this.#searches -= 1
    }
    return page.result()
  }

  #reader(isGone: () => boolean): SearchReader {
    const { events, turns } = this.#options
    return {
      turns,
      lastPosition: events.stats().lastPosition,
      page: (query) => events.page({ ...query, turns, isGone }),
      scan: (query, visitor) => events.scan({ ...query, turns, isGone }, visitor),
      timesIn: (from, to) => events.timesIn(from, to),
    }
  }

  async #waitForPlace(): Promise<void> {
    if (this.#reading < PAGES_AT_ONCE) {
      this.#reading += 1
      return
    }
    if (this.#waiting.length === PAGES_WAITING_MAX) {
      throw new SekaliError('overloaded', 'more pages are asked for than this node can read', {
        limit: { name: 'pagesWaitingMax', value: PAGES_WAITING_MAX },
      })
    }
    await new Promise<void>((resolve) => this.#waiting.push(resolve))
  }
}
