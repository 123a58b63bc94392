// The events of the mode `find`: the request log of 20 services on 50 hosts, ten events a second.
// Each is a function of its number, so the right result of a query is known without a copy.

import type { StoredEvent } from '../../../client/contract/api/event.ts'
import type { Audit, SentEvents } from './sent-events.ts'

const FIRST_MS = Date.UTC(2026, 0, 1)
const STEP_MS = 100
export const EVENTS_A_MINUTE = 60_000 / STEP_MS
const RARE_EVERY = 100_000
const PATHS = ['/api/orders', '/api/users', '/health', '/api/cart', '/login']
/** Odd, so that no two numbers have the same trace id. */
const TRACE_FACTORS = [0x9e3779b1, 0x85ebca77, 0xc2b2ae3d, 0x27d4eb2f]

export const timestampOf = (number: number): string =>
  new Date(FIRST_MS + number * STEP_MS).toISOString()

export function traceIdOf(number: number): string {
  const words = TRACE_FACTORS.map((factor) => Math.imul(number, factor) >>> 0)
  return words.map((word) => word.toString(16).padStart(8, '0')).join('')
}

export class LogEvents {
  readonly #sent: SentEvents
  /** By number; 0 until it is acknowledged. */
  readonly #positions: Uint32Array
  readonly #rareEvery: number

  /** A store of fewer than RARE_EVERY events still has one error. */
  constructor(sent: SentEvents, count: number) {
    this.#sent = sent
    sent.auditOfOthers = () => this.#audit()
    this.#positions = new Uint32Array(count)
    this.#rareEvery = Math.min(count, RARE_EVERY)
  }

  isRare(number: number): boolean {
    return number % this.#rareEvery === Math.floor((7 * this.#rareEvery) / 9)
  }

  json(number: number): string {
    const isRare = this.isRare(number)
    return JSON.stringify({
      topic: isRare ? 'logs.billing.error' : `logs.svc${number % 20}.info`,
      event_id: `e${number}`,
      source: isRare ? 'host-rare' : `host-${number % 50}`,
      timestamp: timestampOf(number),
      payload: {
        level: isRare ? 'error' : 'info',
        path: PATHS[number % PATHS.length],
        status: 200,
        ms: number % 311,
        msg: `request finished for user ${(number * 7_919) % 100_003}`,
        trace_id: traceIdOf(number),
      },
    })
  }

  acknowledge(number: number, position: number): void {
    this.#positions[number] = position
    this.#sent.distinct += 1
  }

  /** The positions of the stored events whose numbers pass the test, in ascending order. */
  positionsWhere(matches: (number: number) => boolean): number[] {
    const chosen = this.#positions.filter((position, number) => position > 0 && matches(number))
    return [...chosen.sort()]
  }

  /** The newest first. */
  positionsOfNewest(count: number): number[] {
    return [...this.#positions.filter((position) => position > 0).slice(-count)].reverse()
  }

  #audit(): Audit {
    let found = 0
    const owns = ({ position, topic, event_id, source, timestamp, payload }: StoredEvent) => {
      const number = Number(event_id.slice(1))
      const shown = JSON.stringify({ topic, event_id, source, timestamp, payload })
      const isOwn = this.#positions[number] === position && shown === this.json(number)
      if (isOwn) found += 1
      return isOwn
    }
    const { distinct } = this.#sent
    const faults = () => (found === distinct ? [] : [`holds ${found} of ${distinct} log events`])
    return { owns, faults }
  }
}
