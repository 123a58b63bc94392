// The topics of a pattern, and when the newest event of each was received. Forgotten events do not count.

import { instantOf } from '../../../../client/contract/instant.ts'
import { SekaliError } from '../../../../client/errors.ts'
import { Scope } from '../../../machine/erasures/scope.ts'
import { receivedAtMsOf } from '../../../machine/formats/command.ts'
import type { Page, RenderEvent } from '../../../machine/queries/types.ts'
import { TopicPattern } from '../../../util/topic-pattern.ts'
import type { EventsApi } from '../needs.ts'

const SCRAPE_TOPICS_MAX = 2_000
const TOPICS_AT_ONCE = 256
/** They share one read if they are of one batch. If not, each may unpack a block before the deadline is checked. */
const ARRIVALS_AT_ONCE = 64
const REMEMBERED_MAX = 20_000

/** Null if the topic has no event. */
export type ArrivalByTopic = ReadonlyMap<string, Arrival | null>

interface Arrival {
  readonly position: number
  readonly ms: number
  /** How long after its timestamp it was received. */
  readonly delayMs: number
}

const render: RenderEvent = ({ bytes, timestampAt, payloadAt }, position) => {
  const ms = receivedAtMsOf(bytes)
  const delayMs = ms - instantOf(bytes, timestampAt, payloadAt) || 0
  return Buffer.from(JSON.stringify({ position, ms, delayMs }))
}

/** A forgotten event has no bytes. */
const parse = (rendered: Uint8Array | undefined): Arrival | null =>
  rendered?.length ? JSON.parse(Buffer.from(rendered).toString()) : null

export class Arrivals {
  readonly #api: EventsApi
  /** By the last position of a topic. Without it, each scrape would unpack a block for each quiet topic. */
  #known = new Map<number, Arrival | null>()
  #version = ''

  constructor(api: EventsApi) {
    this.#api = api
  }

  async of(topics: string, refuseIfLate: () => void): Promise<ArrivalByTopic> {
    const { generation, erasures, cuts } = this.#api.backend.events
    // Rules move every few seconds, so they outdate only the arrivals that they have passed.
    const version = `${generation} ${erasures}`
    if (version !== this.#version || this.#known.size > REMEMBERED_MAX) this.#known = new Map()
    this.#version = version
    const [known, pattern] = [this.#known, new TopicPattern(topics)]
    const lastPositions = await this.#lastPositions(pattern, refuseIfLate)
    const outdated = [...lastPositions].filter(([topic, last]) => {
      const old = known.get(last)
      return old === undefined || (old !== null && cuts.logged()?.(topic, old.position))
    })
    outdated.sort(([, one], [, other]) => one - other)
    while (outdated.length > 0) {
      refuseIfLate()
      const some = outdated.splice(0, ARRIVALS_AT_ONCE)
      const positions = some.map(([, last]) => last)
      const found = await this.#api.backend.events.at(positions, render)
      for (const [place, [topic, last]] of some.entries())
        known.set(last, parse(found[place]) ?? (await this.#before(topic, last, refuseIfLate)))
    }
    const arrivals = new Map<string, Arrival | null>(pattern.exact ? [[topics, null]] : [])
    for (const [topic, last] of lastPositions) arrivals.set(topic, known.get(last) ?? null)
    return arrivals
  }

  async #lastPositions(
    pattern: TopicPattern,
    refuseIfLate: () => void,
  ): Promise<Map<string, number>> {
    // Names are sorted by their bytes, and all matches begin with this.
    const prefix = (pattern.exact ? /^[!-~]*/ : /^(?:\/?[\w-]+)?/).exec(pattern.text)![0]
    const { events } = this.#api.backend
    const found = new Map<string, number>()
    let after = prefix === '' ? null : justBefore(prefix)
    do {
      refuseIfLate()
      const { topics, next } = await events.topics(after, TOPICS_AT_ONCE, (topic) =>
        pattern.matches(topic),
      )
      // Names outlive their events, so retired topics would reach the limit for good.
      for (const { topic, last_position: last } of topics)
        if ((await events.forgottenTo(new Scope(topic))) < last) found.set(topic, last)
      if (found.size > SCRAPE_TOPICS_MAX) {
        throw new SekaliError('bad_parameter', 'topic matches too many topics for a scrape', {
          field: 'topic',
          limit: { name: 'scrapeTopicsMax', value: SCRAPE_TOPICS_MAX },
        })
      }
      after = pattern.exact && found.size > 0 ? null : next
    } while (after !== null && after.slice(0, prefix.length) <= prefix)
    return found
  }

  async #before(topic: string, last: number, refuseIfLate: () => void): Promise<Arrival | null> {
    let arrival: Arrival | null = null
    for (let after: number | null = last; arrival === null && after !== null;) {
      refuseIfLate()
      const page: Page = await this.#api.pages.read({
        topic,
        after,
        order: 'desc',
        limit: 1,
        endsWhenFull: true,
        render,
      })
      arrival = parse(page.events[0])
      after = page.next
    }
    return arrival
  }
}

const justBefore = (ascii: string): string =>
  ascii.slice(0, -1) + String.fromCodePoint(ascii.charCodeAt(ascii.length - 1) - 1, 0x10ffff)
