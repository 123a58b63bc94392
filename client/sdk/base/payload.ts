// Payloads between their JSON text, which the cluster keeps as it was published, and the objects of
// the program.
//
// JavaScript rounds some numbers of JSON. So a program can read and write the text itself.

import type { Event } from '../../contract/api/event.ts'
import { keepDigits } from '../../contract/api/keep-digits.mjs'
import { isObject } from '../../contract/is-object.ts'
import { endOfObject } from '../../contract/json-text.ts'
import { refuseDroppedData } from './dropped-data.ts'

export type Payload = NonNullable<Event['payload']>

export interface PayloadOptions {
  /**
   * Makes the payload of each event and message that is read, from the exact text that was
   * published. It must return an object. By default JSON.parse, which rounds integers above 2^53
   * and long fractions.
   */
  readonly parsePayload?: (json: string) => unknown
  /** Makes the JSON text of each payload that is published. By default JSON.stringify. */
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

  constructor({ parsePayload, stringifyPayload }: PayloadOptions = {}) {
    this.#parse = parsePayload
    this.#stringify = stringifyPayload
  }

  /** For a worker, where a parser that throws must fail one message, and not the whole response. */
  deferringErrors(): PayloadJson {
    if (this.#parse === undefined) return this
    const parsePayload = (json: string): unknown => {
      try {
        return this.#parseOne(json)
      } catch (error) {
        return new UnparsedPayload(error)
      }
    }
    return new PayloadJson({ parsePayload })
  }

  /** `index`: the place of the event in its list, for an error. */
  stringifyEvent(event: Event, index = 0): string {
    if (this.#stringify === undefined || event.payload === undefined) {
      const json = JSON.stringify(event)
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
    return this.exact([JSON.parse(json, keepDigits)], json)[0]!
  }

  /** Reads the payloads of the events or messages in an answer again, from its `text`. */
  inAnswer<Answer>(answer: Answer, text: string): Answer {
    if (this.#parse === undefined) return answer
    const { events, messages } = answer as { events?: Carrier[]; messages?: Carrier[] }
    if (events !== undefined) return { ...answer, events: this.exact(events, text) }
    return messages === undefined ? answer : { ...answer, messages: this.exact(messages, text) }
  }

  /** `text`: the JSON text of these events or messages. */
  exact<Item extends Carrier>(items: readonly Item[], text: string): readonly Item[] {
    if (this.#parse === undefined) return items
    const texts = payloadTexts(text)
    return items.map((item) => {
      if (item.payload === undefined) return item
      return { ...item, payload: this.#parseOne(texts.next().value!) }
    })
  }

  #parseOne(json: string): Payload {
    const payload = this.#parse!(json)
    if (isObject(payload)) return payload
    throw new TypeError('parsePayload must return an object')
  }
}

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
