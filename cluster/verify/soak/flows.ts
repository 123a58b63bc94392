// Each sender numbers its events. So a reader can prove in bounded memory that it got each of them once.

import { hash } from 'node:crypto'
import type { StoredEvent } from '../../../client/contract/api/event.ts'

/** `kept` never expires. `results` has the numbers of `orders`, whose workers store them. */
const FLOWS = ['orders', 'otlp', 'loki', 'ship', 'hooks', 'kept', 'results'] as const
export type Flow = (typeof FLOWS)[number]

/** For each flow, all numbers below this one were acknowledged. */
export type Acknowledged = Record<Flow, number>

type Marked = Flow | 'secrets' | 'expiring' | 'lagging'

export const topicOf = (flow: Marked): string => `soak.${flow}`
/** No mark is part of another one. */
export const markOf = (flow: Marked, number: number): string => `mark_${flow}_${number}_`

export function logLineOf(mark: string): string {
  const id = hash('sha1', mark)
  const level = id[0] === '0' ? 'error' : 'info'
  return `level=${level} msg="request served" path=/orders/${id.slice(0, 4)} ms=${Number.parseInt(id.slice(4, 6), 16)} trace=${id} mark=${mark}`
}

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
