// Payloads between their JSON text, which the cluster keeps as it was published, and the objects of
// the program.
//
// A large integer is a bigint. JavaScript rounds other numbers of JSON, too, so a program can read and
// write the text itself.

import type { Event } from '../../contract/api/event.ts'
import { keepDigits } from '../../contract/api/keep-digits.mjs'
import { isObject } from '../../contract/is-object.ts'
import { endOfObject } from '../../contract/json-text.ts'
import { mayBeRounded, parseJson, reviveBigInteger, stringifyJson } from './big-integers.ts'
import { refuseDroppedData } from './dropped-data.ts'

export type Payload = NonNullable<Event['payload']>

export interface PayloadOptions {
  /**
   * Makes the payload of each event and message that is read, from the exact text that was
   * published. It must return an object. By default, an integer beyond
   * Number.MAX_SAFE_INTEGER becomes a bigint, and all else is as with JSON.parse.
   */
  readonly parsePayload?: (json: string) => unknown
  /** Makes the JSON text of each payload that is published. By default JSON.stringify, but a bigint keeps its digits. */
  readonly stringifyPayload?: (payload: Payload) => string | undefined
}

/** An event or a message. */
interface Carrier {
  readonly payload?: Payload | undefined
}

/** Stands in for a payload on which `parsePayload` has failed. */
export class UnparsedPayload {
  readonly error: unknown

  constructor(error: unknown) {
    this.error = error
  }
}

export class PayloadJson {
  readonly #parse: PayloadOptions['parsePayload']
  readonly #stringify: PayloadOptions['stringifyPayload']
  #defersErrors = false

  constructor({ parsePayload, stringifyPayload }: PayloadOptions = {}) {
    this.#parse = parsePayload
    this.#stringify = stringifyPayload
  }

  /** For a worker, where a parser that throws must fail one message, and not the whole response. */
  deferringErrors(): PayloadJson {
    const deferring = new PayloadJson(this.#parse && { parsePayload: this.#parse })
    deferring.#defersErrors = true
    return deferring
  }

  /** `index`: the place of the event in its list, for an error. */
  stringifyEvent(event: Event, index = 0): string {
    if (this.#stringify === undefined || event.payload === undefined) {
      const json = stringifyJson(event)
      if (json.includes('{}')) refuseDroppedData(event.payload, index)
      return json
    }
    // A line of the outbox has no line breaks. In JSON, they are only spaces.
    const text = this.#stringify(event.payload)?.replaceAll('\r', ' ').replaceAll('\n', ' ')
    if (text === undefined) throw new TypeError('stringifyPayload has returned no text')
    const others = JSON.stringify({ ...event, payload: undefined })
    return `${others.slice(0, -1)},"payload":${text}}`
  }

  /** The event of a text that stringifyEvent() has made. If it is published again, it is equal. */
  parseEvent(json: string): Event {
    const event: Event = JSON.parse(json, reviveAsWritten)
    return this.#parse === undefined ? event : this.exact([event], json)[0]!
  }

  /** Reads the payloads of the events or messages in an answer again, from its `text`. */
  inAnswer<Answer>(answer: Answer, text: string): Answer {
    const { events, messages } = answer as { events?: unknown; messages?: unknown }
    if (Array.isArray(events)) return { ...answer, events: this.exact(events, text) }
    return Array.isArray(messages) ? { ...answer, messages: this.exact(messages, text) } : answer
  }

  /** `text`: the JSON text of these events or messages. */
  exact<Item extends Carrier>(items: readonly Item[], text: string): readonly Item[] {
    const needsText = ({ payload }: Item): boolean =>
      this.#parse !== undefined || mayBeRounded(payload)
    if (!items.some(needsText)) return items
    const texts = payloadTexts(text)
    return items.map((item) => {
      if (item.payload === undefined) return item
      const json = texts.next().value!
      return needsText(item) ? { ...item, payload: this.#parseOne(json) } : item
    })
  }

  #parseOne(json: string): Payload | UnparsedPayload {
    try {
      const payload = (this.#parse ?? parseJson)(json)
      if (isObject(payload)) return payload
      throw new TypeError('parsePayload must return an object')
    } catch (error) {
      if (!this.#defersErrors) throw error
      return new UnparsedPayload(error)
    }
  }
}

const reviveAsWritten: typeof keepDigits = (key, value, context) =>
  keepDigits(key, reviveBigInteger(key, value, context), context)

/** The text of each payload, in its order. The `text` must be valid JSON, written by a node or us. */
function* payloadTexts(text: string): Generator<string, undefined> {
  // Inside a string, the quotation mark would follow a backslash.
  const name = /[{,]\s*"payload"\s*:\s*/g
  while (name.test(text)) {
    const start = name.lastIndex
    name.lastIndex = endOfObject(text, start)
    yield text.slice(start, name.lastIndex)
  }
}
