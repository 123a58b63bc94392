// Checks published events, and writes them in the format of the Raft log.
//
// The node never drops or converts a part of an event silently. So it refuses an event that has an
// unknown field, or the same field twice.

import { DELAY_SECONDS_MAX, KEY_FROM, KEY_FROM_FAULT } from '../../../client/contract/api/event.ts'
import { NAME_CODE_POINTS_MAX } from '../../../client/contract/api/limits.ts'
import { textFault } from '../../../client/contract/api/topic.ts'
import {
  asInstant,
  INSTANT_FAULT,
  instantOf,
  instantOfText,
} from '../../../client/contract/instant.ts'
import {
  FINGERPRINT_BYTES,
  KEY_FROM_ALL,
  KEY_FROM_CONTENT,
  KEY_FROM_FINGERPRINT,
  KEY_FROM_ID,
  KEY_FROM_RUN_AT,
  KEY_SPACE_TOPIC,
} from '../../machine/formats/command.ts'
import { showInput } from '../../util/show-input.ts'
import { Encoder, type PublishLimits, type RunTime } from './encoder.ts'
import { fingerprintOf } from './fingerprint.ts'
import { CANONICAL_AT, copy, type JsonScanner } from './json-scanner.ts'
import { Part, type Parts } from './part.ts'
import { topicFault } from './topic-rule.ts'

const FIELDS = ['topic', 'event_id', 'source', 'timestamp', 'payload'] as const
const TOPIC = 0
const SOURCE = 2
const TIMESTAMP = 3
const PAYLOAD = 4
const FIELD_BYTES = FIELDS.map((name) => Buffer.from(name))

const UNSIGNED_NUMBER = /^(?:0|[1-9]\d*)(?:\.\d+)?(?:[eE][+-]?\d+)?(?=[\s,}])/
const NUMBER_LENGTH_MAX = 64
const LAST_RUN_AT_MS = Date.parse('9999-12-31T23:59:59.999Z')

const QUOTE = 0x22
const OPEN_BRACE = 0x7b

/** Stands for a missing field. Compare it with `===`, because `EMPTY` has the same bytes. */
const ABSENT = Buffer.alloc(0)
const EMPTY = Buffer.alloc(0)
const EMPTY_OBJECT = Buffer.from('{}')

const absent = (): Part => new Part(ABSENT)

export class EventEncoder extends Encoder {
  readonly #receivedAtMs: number
  #receivedAt: Buffer | null = null
  readonly #parts: Parts = [absent(), absent(), absent(), absent(), absent()]
  #time: RunTime | null = null
  #keyFrom: string | null = null
  #payloadAt = 0
  #canonicalPayloadEnd = 0

  constructor(body: Uint8Array, limits: PublishLimits, receivedAtMs: number) {
    super(body, limits)
    this.#receivedAtMs = receivedAtMs
  }

  protected readEvent(): void {
    const { json } = this
    if (json.text[json.at] !== OPEN_BRACE) {
      json.value(0)
      this.note(null, 'must be a JSON object')
      return
    }
    for (const part of this.#parts) part.set(ABSENT)
    this.#time = null
    this.#keyFrom = null
    json.hasLongNumber = false
    json.object(this.#member)
    this.#check()
    if (this.fault !== null) return
    const rule = this.#keyRule()
    const start = this.appendWithoutFingerprint(KEY_SPACE_TOPIC | rule, this.#parts, this.#time)
    if (rule === KEY_FROM_FINGERPRINT) {
      this.writeFingerprint(start, Buffer.from(this.#keyFrom!, 'hex').toString('latin1'), null)
    } else {
      const fingerprint = this.#fingerprint()
      this.writeFingerprint(start, fingerprint, json.hasLongNumber ? this.#rounded() : null)
    }
  }

  #keyRule(): number {
    const keyFrom = this.#keyFrom
    if (keyFrom === 'id') return KEY_FROM_ID
    if (keyFrom === 'run_at') return KEY_FROM_RUN_AT
    if (keyFrom !== null) return keyFrom === 'content' ? KEY_FROM_CONTENT : KEY_FROM_FINGERPRINT
    // This may be the export of an event with KEY_FROM_ALL, which has no `key_from` and must keep its key.
    if (this.#parts[TIMESTAMP].bytes !== this.#receivedAt) return KEY_FROM_ALL
    return this.#hasRunAt ? KEY_FROM_RUN_AT : KEY_FROM_CONTENT
  }

  /** A delay does not count, because it gives another time whenever the event is sent again. */
  get #hasRunAt(): boolean {
    return this.#time !== null && !this.#time.isDelay
  }

  readonly #member = (): void => {
    const { json } = this
    const keyAt = json.at
    json.string()
    const field = fieldOf(json)
    if (field === -1) {
      const name = this.fault === null ? json.lastString() : ''
      if (name === 'run_at' || name === 'delay_sec') this.#timeMember(name)
      else if (name === 'key_from') this.#keyFromMember()
      else this.#unknownMember()
      return
    }
    const part = this.#parts[field]!
    if (part.bytes !== ABSENT) {
      json.at = keyAt
      json.fail(`"${FIELDS[field]}" only once`)
    }
    json.colon()
    json.field = FIELDS[field]!
    json.hasLoneSurrogate = false
    if (field === PAYLOAD) this.#payload(part)
    else this.#text(json.field, part)
    if (json.hasLoneSurrogate) this.note(json.field, 'holds half a surrogate pair')
  }

  #timeMember(field: 'run_at' | 'delay_sec'): void {
    const { json } = this
    if (this.#time !== null) this.note(field, 'is a second time; give one run_at or one delay_sec')
    json.colon()
    json.field = field
    const isDelay = field === 'delay_sec'
    this.#time = { isDelay, ms: isDelay ? this.#delayMs() : this.#runAtMs() }
  }

  #keyFromMember(): void {
    const { json } = this
    if (this.#keyFrom !== null) this.note('key_from', 'is given twice')
    json.colon()
    json.field = 'key_from'
    const part = absent()
    this.#text('key_from', part)
    this.#keyFrom = String(part)
    this.hasKeyFrom = true
    if (!KEY_FROM.test(this.#keyFrom)) this.note('key_from', KEY_FROM_FAULT)
  }

  #runAtMs(): number {
    const part = absent()
    this.#text('run_at', part)
    const ms = instantOf(part.bytes, part.start, part.end) || instantOfText(String(part))
    if (Number.isNaN(ms)) this.note('run_at', `${showInput(String(part))} ${INSTANT_FAULT}`)
    return Math.min(Math.max(0, Math.ceil(ms)), LAST_RUN_AT_MS)
  }

  /** json.value() would overwrite the canonical form of a payload that came before. */
  #delayMs(): number {
    const { json } = this
    const ahead = Buffer.from(json.text.subarray(json.at, json.at + NUMBER_LENGTH_MAX))
    const text = UNSIGNED_NUMBER.exec(ahead.toString('latin1'))?.[0]
    if (text === undefined) json.value(0)
    else json.at += text.length
    if (!(Number(text) <= DELAY_SECONDS_MAX))
      this.note('delay_sec', `must be a number of seconds from 0 to ${DELAY_SECONDS_MAX}`)
    return Math.round(1_000 * Number(text))
  }

  #unknownMember(): void {
    const { json } = this
    if (this.fault === null) json.field = showInput(json.lastString())
    json.colon()
    json.value(0)
    this.note(json.field, 'is no field of an event')
  }

  #payload(part: Part): void {
    const { json } = this
    const from = json.at
    if (json.text[from] !== OPEN_BRACE) this.note('payload', 'must be a JSON object')
    this.#payloadAt = from
    json.value(0)
    this.#canonicalPayloadEnd = json.outEnd
    if (json.hasLineBreaks) part.set(json.lineFrom(from))
    else part.set(json.text, from, json.at)
  }

  #text(field: string, part: Part): void {
    const { json } = this
    if (json.text[json.at] !== QUOTE) {
      json.value(0)
      this.note(field, 'must be a string')
      part.set(EMPTY)
      return
    }
    json.string()
    if (json.stringEscaped) part.set(Buffer.from(json.lastString()))
    else part.set(json.text, json.stringStart, json.stringEnd)
  }

  #check(): void {
    const parts = this.#parts
    for (let field = TOPIC; field <= SOURCE; field++) {
      const { length, bytes } = parts[field]!
      if (length === 0 && field !== SOURCE) {
        this.note(FIELDS[field]!, bytes === ABSENT ? 'is missing' : 'is empty')
      } else if (length > NAME_CODE_POINTS_MAX) {
        const fault = textFault(String(parts[field]))
        if (fault !== null) this.note(FIELDS[field]!, fault)
      }
    }
    const topic = parts[TOPIC]
    const fault = topicFault(topic.bytes, topic.start, topic.end)
    if (fault !== null) this.note('topic', fault)
    if (this.#keyFrom === 'run_at' && !this.#hasRunAt)
      this.note('key_from', 'is "run_at", but the event has no run_at')

    const timestamp = parts[TIMESTAMP]
    if (timestamp.bytes === ABSENT) {
      this.#receivedAt ??= Buffer.from(new Date(this.#receivedAtMs).toISOString())
      timestamp.set(this.#receivedAt)
    } else if (Number.isNaN(instantOf(timestamp.bytes, timestamp.start, timestamp.end))) {
      const text = String(timestamp)
      const instant = asInstant(text)
      if (instant === null) this.note('timestamp', `${showInput(text)} ${INSTANT_FAULT}`)
      else timestamp.set(Buffer.from(instant))
    }
    if (parts[PAYLOAD].bytes === ABSENT) {
      parts[PAYLOAD].set(EMPTY_OBJECT)
      this.#canonicalPayloadEnd = copy(EMPTY_OBJECT, 0, 2, this.json.out, CANONICAL_AT)
    }
  }

  #rounded(): string {
    const { json } = this
    const end = json.at
    json.at = this.#payloadAt
    json.roundsNumbers = true
    json.value(0)
    json.roundsNumbers = false
    json.at = end
    this.#canonicalPayloadEnd = json.outEnd
    return this.#fingerprint()
  }

  #fingerprint(): string {
    const parts = this.#parts
    const digest = fingerprintOf(
      parts[TOPIC],
      parts[SOURCE],
      this.json.out,
      this.#canonicalPayloadEnd,
    )
    return digest.slice(0, FINGERPRINT_BYTES)
  }
}

function fieldOf(json: JsonScanner): number {
  if (json.stringEscaped) return FIELDS.indexOf(json.lastString() as (typeof FIELDS)[number])
  const start = json.stringStart
  const size = json.stringEnd - start
  for (let field = 0; field < FIELD_BYTES.length; field++) {
    const name = FIELD_BYTES[field]!
    if (name.length !== size) continue
    let same = 0
    while (same < size && name[same] === json.text[start + same]) same++
    if (same === size) return field
  }
  return -1
}
