// Each sender numbers its events. So a reader can prove in bounded memory that it got each of them once.

import type { StoredEvent } from '../../../client/contract/api/event.ts'

/** `kept` never expires. `results` has the numbers of `orders`, whose workers store them. */
const FLOWS = ['orders', 'otlp', 'loki', 'hooks', 'kept', 'results'] as const
export type Flow = (typeof FLOWS)[number]

/** For each flow, all numbers below this one were acknowledged. */
export type Acknowledged = Record<Flow, number>

type Marked = Flow | 'secrets' | 'expiring'

export const topicOf = (flow: Marked): string => `soak.${flow}`
/** No mark is part of another one. */
export const markOf = (flow: Marked, number: number): string => `mark_${flow}_${number}_`

export function markIn({ payload }: Pick<StoredEvent, 'payload'>): [flow: string, number: number] {
  const text = JSON.stringify(payload)
  const found = /mark_([a-z]+)_(\d+)_/.exec(text)
  if (found === null) throw new Error(`nobody has sent ${text.slice(0, 200)}`)
  return [found[1]!, Number(found[2])]
}

/** What one reader has got. It remembers only the numbers that came ahead of a missing one. */
export class Tally {
  readonly #flows = new Map<string, { missing: number; ahead: Set<number> }>()

  constructor(flows: readonly Flow[] = FLOWS) {
    for (const flow of flows) this.#flows.set(flow, { missing: 0, ahead: new Set() })
  }

  /** False if it came before. */
  add(flow: string, number: number): boolean {
    const got = this.#flows.get(flow)
    if (got === undefined) return true
    if (number < got.missing || got.ahead.has(number)) return false
    got.ahead.add(number)
    while (got.ahead.delete(got.missing)) got.missing += 1
    return true
  }

  addOnce(event: StoredEvent): void {
    const [flow, number] = markIn(event)
    if (!this.add(flow, number))
      throw new Error(`event ${number} of ${flow} came again, at position ${event.position}`)
  }

  /** Names the first event that is missing. Null if there is none. */
  lacks(acknowledged: Acknowledged): string | null {
    for (const [flow, { missing }] of this.#flows)
      if (missing < acknowledged[flow as Flow]) return `event ${missing} of ${flow}`
    return null
  }

  backlog(acknowledged: Acknowledged): number {
    let sum = 0
    for (const [flow, { missing, ahead }] of this.#flows)
      sum += Math.max(0, acknowledged[flow as Flow] - missing - ahead.size)
    return sum
  }
}
