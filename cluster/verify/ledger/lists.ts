// Judges pages of events, the answers to `GET /events`. The events must be those that the client
// has asked for, in the order of their positions. None may be missing between the first and the
// last.
//
// Missing events are found at the end, because only then the ledger knows the position of each
// event. Until then, it keeps the positions of every page.

import { isPattern, topicLevels } from '../../../client/contract/api/topic.ts'
import type { Facts } from './facts.ts'
import type { Answer, ListRequest } from './history.ts'
import type { Owed } from './horizon.ts'
import { named } from './violations.ts'

type Page = Extract<Answer, { type: 'page' }>

interface KeptPage {
  readonly topic: string | null
  readonly after: number
  /** All matching events up to this position must be in the page. */
  readonly through: number
  readonly positions: Float64Array
  readonly owed: Owed
}

export class Lists {
  readonly #facts: Facts
  readonly #pages: KeptPage[] = []

  constructor(facts: Facts) {
    this.#facts = facts
  }

  get hasPages(): boolean {
    return this.#pages.length > 0
  }

  page(request: ListRequest, page: Page, owed: Owed): void {
    const where = `A page of ${owed.node}, called at ${owed.calledAt}`
    let last = request.after
    for (const event of page.events) {
      if (request.topic !== null && !topicMatches(request.topic, event.topic)) {
        this.#facts.violations.add(
          'list-range',
          `${where}, shows ${named(event)}, which ${JSON.stringify(request.topic)} does not match.`,
        )
      }
      if (event.position <= request.after || event.position > (page.through ?? Infinity)) {
        this.#facts.violations.add(
          'list-range',
          `${where}, shows position ${event.position} of ${named(event)}, ` +
            `outside (${request.after}, ${page.through ?? 'end'}].`,
        )
      } else if (event.position <= last) {
        this.#facts.violations.add(
          'list-order',
          `${where}, shows position ${event.position} of ${named(event)} after position ${last}.`,
        )
      }
      last = Math.max(last, event.position)
    }
    this.#pages.push({
      topic: request.topic,
      after: request.after,
      through: page.through ?? Math.max(last, owed.position),
      positions: Float64Array.from(page.events, (event) => event.position).sort(),
      owed,
    })
  }

  /** Called once, when all positions are known. */
  finish(): void {
    const byTopic = this.#facts.positionsByTopic()
    const all = [...byTopic.values()].flat().sort((a, b) => a - b)
    for (const page of this.#pages) {
      if (page.topic === null) this.#judge(page, all)
      else if (!isPattern(page.topic)) this.#judge(page, byTopic.get(page.topic) ?? [])
      else {
        for (const [topic, positions] of byTopic) {
          if (topicMatches(page.topic, topic)) this.#judge(page, positions)
        }
      }
    }
  }

  /** Reports the first event that should be in the page but is missing. */
  #judge(page: KeptPage, known: readonly number[]): void {
    let next = firstAbove(page.positions, page.after)
    for (let i = firstAbove(known, page.after); known[i]! <= page.through; i += 1) {
      while (page.positions[next]! < known[i]!) next += 1
      if (page.positions[next] === known[i]) continue
      this.#facts.violations.add(
        'list-gap',
        `A page of ${page.owed.node}, called at ${page.owed.calledAt}, shows ${page.positions.length} events above position ` +
          `${page.after}, but not ${named(this.#facts.at(known[i]!)!)} at position ${known[i]}, ` +
          `though ${reason(page, known[i]!)}.`,
      )
      return
    }
  }
}

/** Says why this position must be in the page. */
function reason(page: KeptPage, position: number): string {
  const last = page.positions.at(-1) ?? page.after
  if (position < last) return `it shows position ${last}`
  if (position <= page.owed.position) return page.owed.because
  return `it claims to cover all up to ${page.through}`
}

/**
 * True if the pattern matches the topic: '*' is one level, '**' any number at the end, '>' at least
 * one. This is not the code of the nodes, because the ledger must find mistakes in that code.
 */
export function topicMatches(pattern: string, topic: string): boolean {
  if (!isPattern(pattern)) return pattern === topic
  const levels = topicLevels(topic)
  const wanted = topicLevels(pattern)
  const end = wanted.at(-1)
  const open = end === '**' || end === '>'
  const fixed = open ? wanted.slice(0, -1) : wanted
  const levelsMin = end === '>' ? fixed.length + 1 : fixed.length
  if (levels.length < levelsMin || (!open && levels.length > levelsMin)) return false
  return fixed.every((level, place) => level === '*' || level === levels[place])
}

/** The index of the first number above the limit. The numbers are in ascending order. */
function firstAbove(ascending: ArrayLike<number>, limit: number): number {
  let from = 0
  let to = ascending.length
  while (from < to) {
    const middle = (from + to) >>> 1
    if (ascending[middle]! > limit) to = middle
    else from = middle + 1
  }
  return from
}
