// `search --context`: puts the events of the same topic and host around each match.
//
// Matches whose neighbours overlap are one run, so no event is printed twice, wherever the pages of the search end.
// A run is closed once the search has passed the last event that could join it. Later runs wait for that.

import type { StoredEvent } from '../../../client/contract/api/event.ts'
import { PAGE_LIMIT_MAX } from '../../../client/contract/api/limits.ts'
import { neighboursOf } from '../../../client/contract/query/time-cursor.mjs'
import { byTime } from '../../../client/sdk/shards/merged-pages.ts'
import type { Sekali } from '../../../client/sekali.ts'
import type { PayloadText } from '../common/payload-text.ts'

export interface Row {
  readonly event: StoredEvent
  readonly isMatch: boolean
  /** Set in the first row of each run but the first. */
  readonly isSeparated?: boolean
}

interface Run {
  readonly key: string
  /** Up to its last match, without those that were returned. */
  readonly rows: Row[]
  /** Twice the context, behind its last match. A match among them joins the run. */
  ahead: StoredEvent[]
}

const { rankOf } = byTime('desc')

export class Runs {
  readonly #sekali: Pick<Sekali, 'events'>
  readonly #count: number
  readonly #open: Run[] = []
  /** The latest open run of each topic and host. */
  readonly #latest = new Map<string, Run>()
  #hasBegun = false

  /** `count`: so many events before and after each match. */
  constructor(sekali: Pick<Sekali, 'events'>, count: number) {
    this.#sekali = sekali
    this.#count = count
  }

  /** Takes the matches in descending order of time. Returns the rows that no further match can change. */
  async add(match: StoredEvent): Promise<Row[]> {
    const { topic, q } = queryAt(match)
    const key = JSON.stringify([topic, q])
    const run = this.#latest.get(key)
    const at = run?.ahead.findIndex(({ position }) => position === match.position) ?? -1
    if (run === undefined || at === -1) await this.#begin(key, match)
    else {
      run.rows.push(
        ...run.ahead.splice(0, at + 1).map((event, i) => ({ event, isMatch: i === at })),
      )
      run.ahead.push(...(await this.#neighbours(run.ahead.at(-1) ?? match, 'desc', at + 1)))
    }
    return this.#take(rankOf(match))
  }

  /** The remaining rows. */
  end(): Row[] {
    return this.#take(Number.POSITIVE_INFINITY)
  }

  async #begin(key: string, match: StoredEvent): Promise<void> {
    const [later, ahead] = await Promise.all([
      this.#neighbours(match, 'asc', this.#count),
      this.#neighbours(match, 'desc', 2 * this.#count),
    ])
    const rows = [...later.reverse(), match].map((event, i) => ({
      ...{ event, isMatch: event === match },
      isSeparated: i === 0 && this.#hasBegun,
    }))
    const run = { key, rows, ahead }
    this.#open.push(run)
    this.#latest.set(key, run)
    this.#hasBegun = true
  }

  #take(reachedRank: number): Row[] {
    const taken: Row[][] = []
    for (let run = this.#open[0]; run !== undefined; run = this.#open[0]) {
      taken.push(run.rows.splice(0))
      const last = run.ahead.at(-1)
      if (last !== undefined && rankOf(last) >= reachedRank) break
      taken.push(run.ahead.slice(0, this.#count).map((event) => ({ event, isMatch: false })))
      if (this.#latest.get(run.key) === run) this.#latest.delete(run.key)
      this.#open.shift()
    }
    return taken.flat()
  }

  async #neighbours(of: StoredEvent, order: 'asc' | 'desc', count: number): Promise<StoredEvent[]> {
    const query = { ...queryAt(of), order, pageSize: Math.min(count, PAGE_LIMIT_MAX) }
    const found: StoredEvent[] = []
    for await (const event of this.#sekali.events(query)) if (found.push(event) === count) break
    return found
  }
}

function queryAt(event: StoredEvent): ReturnType<typeof neighboursOf> {
  const payload: unknown = JSON.parse((event.payload as unknown as PayloadText).json)
  return neighboursOf({ ...event, payload })
}
