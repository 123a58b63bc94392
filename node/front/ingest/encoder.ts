// Reads the events of one request to publish, and writes them in the format of the Raft log. The
// subclasses check the events: one is for CloudEvents, and one for all other events.

import type { RequestLimits } from '../../../client/contract/api/limits.ts'
import { SekaliError } from '../../../client/errors.ts'
import {
  type EncodedEvents,
  EVENT_HEAD_BYTES,
  FINGERPRINT_AT,
  FINGERPRINT_BYTES,
  HAS_RUN_AT,
  IS_DELAY,
  type RoundedFingerprint,
  RUN_AT_BYTES,
  writeEventHead,
} from '../../machine/formats/command.ts'
import { writeUint48 } from '../../util/numbers.ts'
import { eventTooLarge, invalidEvent } from './faults.ts'
import { copy, JsonScanner } from './json-scanner.ts'
import type { Parts } from './part.ts'

export type PublishLimits = Pick<RequestLimits, 'batchEventsMax' | 'eventBytesMax'>

/** A `run_at` since 1970, or a delay from now. */
export interface RunTime {
  readonly ms: number
  readonly isDelay: boolean
}

export abstract class Encoder {
  readonly json: JsonScanner
  fault: SekaliError | null = null
  protected out: Buffer
  #outEnd = 0
  protected hasKeyFrom = false
  #hasTimes = false
  readonly #rounded: RoundedFingerprint[] = []
  readonly #limits: PublishLimits

  constructor(body: Uint8Array, limits: PublishLimits) {
    this.json = new JsonScanner(body, limits.eventBytesMax)
    this.#limits = limits
    this.out = Buffer.allocUnsafe(body.length)
  }

  readonly read = (): void => {
    const { json } = this
    const { batchEventsMax, eventBytesMax } = this.#limits
    if (json.eventIndex === batchEventsMax) {
      throw new SekaliError(
        'batch_too_large',
        `more than ${json.eventIndex} events in one request`,
        {
          limit: { name: 'batchEventsMax', value: batchEventsMax },
        },
      )
    }
    const start = json.at
    json.field = null
    if (this.fault === null) this.readEvent()
    else json.value(0)
    if (json.at - start > eventBytesMax) throw eventTooLarge(json.eventIndex, eventBytesMax)
    json.eventIndex++
  }

  finish(): EncodedEvents {
    if (this.fault !== null) throw this.fault
    let batch: EncodedEvents = {
      count: this.json.eventIndex,
      bytes: this.out.subarray(0, this.#outEnd),
    }
    if (this.#hasTimes) batch = { ...batch, hasTimes: true }
    if (this.hasKeyFrom) batch = { ...batch, hasKeyFrom: true }
    return this.#rounded.length === 0 ? batch : { ...batch, rounded: this.#rounded }
  }

  protected abstract readEvent(): void

  protected note(field: string | null, fault: string): void {
    this.fault ??= invalidEvent(this.json.eventIndex, field, fault)
  }

  /** `start`: that of the event. `rounded`: only for an event with long numbers. */
  protected writeFingerprint(start: number, fingerprint: string, rounded: string | null): void {
    for (let at = 0; at < FINGERPRINT_BYTES; at++)
      this.out[start + FINGERPRINT_AT + at] = fingerprint.charCodeAt(at)
    if (rounded === null) return
    this.#rounded.push({ place: this.json.eventIndex, start, fingerprint: rounded })
  }

  protected appendWithoutFingerprint(
    keySpaceAndRule: number,
    parts: Parts,
    time: RunTime | null = null,
  ): number {
    const start = this.#outEnd
    const headBytes = EVENT_HEAD_BYTES + (time === null ? 0 : RUN_AT_BYTES)
    let size = headBytes
    for (const part of parts) size += part.length
    this.#outEnd += size
    if (this.#outEnd > this.out.length) {
      const larger = Buffer.allocUnsafe(2 * this.#outEnd)
      larger.set(this.out.subarray(0, start))
      this.out = larger
    }
    let kind = keySpaceAndRule
    if (time !== null) {
      kind |= HAS_RUN_AT | (time.isDelay ? IS_DELAY : 0)
      writeUint48(this.out, start + EVENT_HEAD_BYTES, time.ms)
      this.#hasTimes = true
    }
    writeEventHead(this.out, start, size, kind, parts)
    let at = start + headBytes
    for (const part of parts) at = copy(part.bytes, part.start, part.end, this.out, at)
    return start
  }
}
