// Checks published CloudEvents, and writes them in the format of the Raft log. Each event is stored
// as the client sent it, so unknown attributes do not get lost.

import { hash } from 'node:crypto'
import type { z } from 'zod'
import { cloudEventSchema } from '../../../client/contract/api/cloud-event.ts'
import type { RequestLimits } from '../../../client/contract/api/limits.ts'
import { topicFault } from '../../../client/contract/api/topic.ts'
import { SekaliError } from '../../../client/errors.ts'
import {
  type EncodedEvents,
  FINGERPRINT_BYTES,
  KEY_FROM_ALL,
  KEY_FROM_CONTENT,
  KEY_SPACE_SOURCE,
} from '../../machine/formats/command.ts'
import { showInput } from '../../util/show-input.ts'
import { Encoder, type PublishLimits } from './encoder.ts'
import { invalidEvent } from './faults.ts'
import { CANONICAL_AT } from './json-scanner.ts'
import { Part } from './part.ts'

const OPEN_BRACE = 0x7b

const ATTRIBUTE_NAME = /^[a-z0-9]+$/
const ATTRIBUTES_MAX = 1_000
const DATA = 'data'
const DATA_BASE64 = 'data_base64'

const CAN_CHANGE_IN_RETRY: ReadonlySet<string> = new Set(['time', 'traceparent', 'tracestate'])

type Attributes = Record<string, unknown>
type CheckedAttributes = Attributes & { id: string; source: string; type: string }

export interface CloudEventsOptions {
  readonly limits: PublishLimits & Pick<RequestLimits, 'bodyBytesMax'>
  readonly receivedAtMs: number
  readonly topic: string | null
}

export class CloudEventEncoder extends Encoder {
  readonly #options: CloudEventsOptions
  #attributes: Attributes = {}
  #canonicalData: string | null = null
  /** Null if the data has no long numbers. */
  #roundedData: string | null = null

  constructor(body: Uint8Array, options: CloudEventsOptions) {
    super(body, options.limits)
    this.#options = options
  }

  override finish(): EncodedEvents {
    const batch = super.finish()
    const { bodyBytesMax } = this.#options.limits
    const storedBytes = batch.bytes.length
    if (storedBytes > bodyBytesMax) {
      throw new SekaliError('body_too_large', `as stored, it has more than ${bodyBytesMax} bytes`, {
        limit: { name: 'bodyBytesMax', value: bodyBytesMax },
      })
    }
    return batch
  }

  protected readEvent(): void {
    const { json } = this
    const start = json.at
    if (json.text[start] !== OPEN_BRACE) {
      json.value(0)
      this.note(null, 'must be a JSON object')
      return
    }
    this.#attributes = {}
    this.#canonicalData = null
    this.#roundedData = null
    let count = 0
    json.object(() => {
      count += 1
      if (count > ATTRIBUTES_MAX) {
        throw invalidEvent(json.eventIndex, null, `has more than ${ATTRIBUTES_MAX} attributes`)
      }
      this.#member()
    })
    this.#check()
    if (this.fault === null) this.#append(json.lineFrom(start))
  }

  #member(): void {
    const { json } = this
    const keyAt = json.at
    json.string()
    const name = json.lastString()
    const isKnown =
      name === DATA ? this.#canonicalData !== null : Object.hasOwn(this.#attributes, name)
    if (isKnown) {
      json.at = keyAt
      json.fail(`"${showInput(name)}" only once`)
    }
    json.colon()
    const from = json.at
    json.field = showInput(name)
    json.hasLoneSurrogate = false
    json.hasLongNumber = false
    json.value(1)
    if (json.hasLoneSurrogate) this.note(json.field, 'holds half a surrogate pair')
    if (name === DATA) {
      this.#canonicalData = json.out.toString('latin1', CANONICAL_AT, json.outEnd)
      if (json.hasLongNumber) this.#roundedData = this.#rounded(from)
    } else if (ATTRIBUTE_NAME.test(name) || name === DATA_BASE64) {
      this.#attributes[name] = JSON.parse(Buffer.from(json.lineFrom(from)).toString())
    } else this.note(json.field, 'is no attribute: those have lower-case letters and digits')
  }

  #rounded(from: number): string {
    const { json } = this
    json.at = from
    json.roundsNumbers = true
    json.value(1)
    json.roundsNumbers = false
    return json.out.toString('latin1', CANONICAL_AT, json.outEnd)
  }

  #check(): void {
    const attributes = this.#attributes
    const { error } = cloudEventSchema.safeParse(attributes)
    if (error !== undefined) {
      const [issue] = error.issues
      const field = String(issue!.path[0] ?? '')
      const missing = field !== '' && !Object.hasOwn(attributes, field)
      this.note(field || null, missing ? 'is missing' : messageOf(issue!))
    } else if (this.#canonicalData !== null && typeof attributes[DATA_BASE64] === 'string') {
      this.note(DATA_BASE64, 'must not stand beside data')
    } else if (this.#options.topic === null) {
      const fault = topicFault((attributes as CheckedAttributes).type)
      if (fault !== null) this.note('type', `${fault}; ?topic= may name another topic`)
    }
  }

  #append(text: Uint8Array): void {
    const attributes = this.#attributes as CheckedAttributes
    const topic = this.#options.topic ?? attributes.type
    const time = attributes.time ?? new Date(this.#options.receivedAtMs).toISOString()
    const rule = time === attributes.time ? KEY_FROM_ALL : KEY_FROM_CONTENT
    const start = this.appendWithoutFingerprint(KEY_SPACE_SOURCE | rule, [
      new Part(Buffer.from(topic)),
      new Part(Buffer.from(attributes.id)),
      new Part(Buffer.from(attributes.source)),
      new Part(Buffer.from(String(time))),
      new Part(text),
    ])
    const rounded = this.#roundedData
    this.writeFingerprint(
      start,
      fingerprint(topic, attributes, this.#canonicalData),
      rounded === null ? null : fingerprint(topic, attributes, rounded),
    )
  }
}

/**
 * An event must get the same fingerprint if it comes as JSON first, and then in HTTP headers.
 * Headers contain only text, so all values become text here.
 */
function fingerprint(topic: string, attributes: Attributes, canonicalData: string | null): string {
  const datacontenttype = comparableMediaType(attributes)
  const content = Object.entries({ ...attributes, datacontenttype })
    .filter(
      ([name, value]) => !CAN_CHANGE_IN_RETRY.has(name) && value !== null && value !== undefined,
    )
    .map(([name, value]) => [name, String(value)])
    .sort(([one], [other]) => (one! < other! ? -1 : 1))
  const text = JSON.stringify([topic, content, canonicalData])
  return hash('sha256', text, 'binary').slice(0, FINGERPRINT_BYTES)
}

function messageOf({ code, message }: z.core.$ZodIssue): string {
  return code === 'custom' ? message : `is not as CloudEvents have it: ${message}`
}

/** One of more characters is compared as it is written, because it may have millions of parameters. */
const LONG_MEDIA_TYPE = 4_096

function comparableMediaType({ datacontenttype }: Attributes): string | null {
  if (typeof datacontenttype !== 'string') return null
  if (datacontenttype.length > LONG_MEDIA_TYPE) return datacontenttype
  const type = datacontenttype
    .toLowerCase()
    .split(';')
    .map((part) => part.trim())
    .filter((part) => !/^charset="?utf-?8"?$/.test(part))
    .join(';')
  return type === 'application/json' ? null : type
}
