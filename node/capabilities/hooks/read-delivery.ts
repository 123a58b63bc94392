// Turns the body of a delivery into its events: verifies it, and only then parses it. Large bodies do
// so on the reading thread.
//
// An authentic body is never refused for its shape, because some senders do not retry: what cannot
// be a payload as it is gets wrapped, and what cannot be an id is hashed.

import { hash } from 'node:crypto'
import type { ErrorCode } from '../../../client/contract/api/error-codes.ts'
import { nameFault, topicFault } from '../../../client/contract/api/topic.ts'
import { listOf, type Sender, templatesOf } from '../../../client/contract/files/hook-sender.ts'
import { filled, templateOf } from '../../../client/contract/files/hook-template.ts'
import { type Hook, topicOfHook } from '../../../client/contract/files/hooks-file.ts'
import type { SekaliError } from '../../../client/errors.ts'
import type { Reader } from '../../front/admission/reading.ts'
import { bodyTooLarge } from '../../front/http/body.ts'
import { codingOf, unpacked } from '../../front/http/codings.ts'
import { eventTooLarge } from '../../front/ingest/faults.ts'
import { setKeyRule } from '../../front/ingest/key-rules.ts'
import { type PublishOptions, readPublish } from '../../front/ingest/read-publish.ts'
import { withSource } from '../../front/ingest/renamed.ts'
import {
  type EncodedEvents,
  FINGERPRINT_AT,
  FINGERPRINT_BYTES,
  joined,
  KEY_FROM_FINGERPRINT,
  KEY_FROM_ID,
} from '../../machine/formats/command.ts'
import { type Content, contentOf, textOrNothing, unwrapped } from './content.ts'
import { type Handshake, handshakeOfPost } from './handshake.ts'
import { type Head, type LookUp, valuesOf } from './head.ts'
import { jsonTextOf, scalarOf, textAt } from './json-parts.ts'
import { checkSize, split } from './split.ts'
import { verify } from './verify.ts'

export interface DeliveryOptions extends Omit<PublishOptions, 'format'>, Head {
  readonly hook: Hook
  /** Also the limit of all events of a delivery that is split. */
  readonly unpackedBytesMax: number
}

interface Events extends EncodedEvents {
  /** The first event that should have had an id, and got the hash of its body instead. */
  readonly placeWithoutId: number | null
  /** With the `source_field` in its fingerprint, as an import without `key_from` would have stored it. */
  readonly asImported?: EncodedEvents
}

export interface Delivery extends Events {
  readonly sender: Sender
}

export const DELIVERY_READER: Reader<DeliveryOptions, Delivery | Handshake> = {
  module: import.meta.url,
  name: 'DELIVERY_READER',
  read: readDelivery,
}

function readDelivery(bytes: Uint8Array, options: DeliveryOptions): Delivery | Handshake {
  const { hook, limits, receivedAtMs } = options
  const sent = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length)
  const whole = unpack(sent, options)
  const authentic = verify(hook, options, [...new Set([sent, whole])], receivedAtMs)

  const { sender } = authentic
  const body = sender.form_field === undefined ? whole : unwrapped(whole, sender.form_field)
  if (sender.split !== undefined) {
    const field = (path: string) => scalarOf(textAt(jsonTextOf(body), path))
    const handshake = handshakeOfPost(authentic, valuesOf(options, field))
    return handshake ?? { ...readBatch(body, sender, options), sender }
  }
  if (body.length > limits.eventBytesMax) throw eventTooLarge(0, limits.eventBytesMax)
  const content = contentOf(body)
  const handshake = handshakeOfPost(authentic, valuesOf(options, content.field))
  return handshake ?? { ...readEvent(body, content, sender, options), sender }
}

function readBatch(body: Buffer, sender: Sender, options: DeliveryOptions): Events {
  const { batchEventsMax, eventBytesMax } = options.limits
  const limits = { eventsMax: batchEventsMax, bytesMax: options.unpackedBytesMax }
  const events: Uint8Array[] = []
  let placeWithoutId: number | null = null
  let bytes = 0
  for (const [place, part] of split(body, sender, limits).entries()) {
    try {
      if (part.length > eventBytesMax) throw eventTooLarge(place, eventBytesMax)
      const event = readEvent(part, contentOf(part), sender, options)
      if (event.placeWithoutId !== null) placeWithoutId ??= place
      bytes += event.bytes.length
      checkSize(events.push(event.bytes), bytes, limits)
    } catch (error) {
      const isTooLarge = (error as SekaliError).code === 'event_too_large'
      throw isTooLarge ? eventTooLarge(place, eventBytesMax) : error
    }
  }
  return { count: events.length, bytes: joined(events), placeWithoutId }
}

function readEvent(
  body: Buffer,
  { payloads, decoded, field }: Content,
  sender: Sender,
  options: DeliveryOptions,
): Events {
  const { hook, limits, receivedAtMs } = options
  const ofRequest = valuesOf(options, field)
  const lookUp: LookUp = (origin, name) =>
    origin === 'hash' ? hashOf(body, name) : ofRequest(origin, name)
  let id: string | undefined
  for (const template of templatesOf(sender, 'id')) id ??= filled(template, lookUp)
  const isAnonymous = id === undefined && sender.type_without_id !== undefined
  const types = isAnonymous
    ? listOf(sender.type_without_id).map(templateOf)
    : templatesOf(sender, 'type')
  const source = sender.source && filled(templateOf(sender.source), lookUp)
  const names = {
    topic: topicOf(
      hook,
      types.map((type) => filled(type, lookUp)),
    ),
    event_id: id === undefined ? hash('sha256', body) : fitting(id),
    ...(source !== undefined && nameFault(source) === null && { source }),
  }
  const placeWithoutId = id === undefined && !isAnonymous ? 0 : null
  const encode = (payload: string, head = JSON.stringify(names)) => {
    const event = Buffer.from(`${head.slice(0, -1)},"payload":${payload}}`)
    return readPublish(event, { format: 'json', limits, receivedAtMs })
  }
  const event = eventOf(payloads, decoded, encode)
  // It stays out of the fingerprint, so that a redelivery is a duplicate whatever the setting was.
  const chosen = listOf(hook.source_field)
    .map(field)
    .find((one) => one !== undefined)
  const named = chosen === undefined ? event : withSource(event, fitting(chosen))
  const delivery = { ...named, placeWithoutId }
  if (sender.on_conflict === 'ignore') setKeyRule(delivery, KEY_FROM_ID)
  else if (chosen !== undefined) setKeyRule(delivery, KEY_FROM_FINGERPRINT)
  if (chosen === undefined || sender.on_conflict !== 'store') return delivery
  const head = JSON.stringify({ ...names, source: fitting(chosen) })
  return { ...delivery, asImported: eventOf(payloads, decoded, (payload) => encode(payload, head)) }
}

/** Of the body, or of the JSON text at a path in it. */
function hashOf(body: Buffer, path: string): string | undefined {
  if (path === '') return hash('sha256', body)
  const text = textAt(jsonTextOf(body), path)
  return text && hash('sha256', Buffer.from(text, 'latin1'))
}

/** With the first payload that an event can have. */
function eventOf(
  payloads: Content['payloads'],
  decoded: Content['decoded'],
  encode: (payload: string) => EncodedEvents,
): EncodedEvents {
  const attempt = (payload: string, ...excused: ErrorCode[]) => {
    try {
      return encode(payload)
    } catch (error) {
      // Nested too deeply, or with half a surrogate pair.
      if (!['invalid_event', ...excused].includes((error as SekaliError).code)) throw error
      return null
    }
  }
  for (const payload of payloads.slice(0, -1)) {
    const event = attempt(payload())
    if (event !== null) return event
  }
  const wrapper = payloads.at(-1)!()
  const event = encode(wrapper)
  for (const member of decoded()) {
    const bytes = attempt(`${wrapper.slice(0, -1)},${member}}`, 'event_too_large')?.bytes
    // The member only restates the body, and events of older releases lack it. So it is no part of the fingerprint.
    if (bytes === undefined) continue
    bytes.set(
      event.bytes.subarray(FINGERPRINT_AT, FINGERPRINT_AT + FINGERPRINT_BYTES),
      FINGERPRINT_AT,
    )
    setKeyRule({ count: 1, bytes }, KEY_FROM_FINGERPRINT)
    return { count: 1, bytes }
  }
  return event
}

/** A body that is not what its header says stays as it is: a proxy may have unpacked it. */
function unpack(sent: Buffer, { headers, unpackedBytesMax }: DeliveryOptions): Buffer {
  const coding = codingOf(textOrNothing(headers['content-encoding']))
  let body: Buffer | null = sent
  try {
    if (coding) body = unpacked(sent, coding, unpackedBytesMax)
  } catch {
    return sent
  }
  if (body === null) throw bodyTooLarge(unpackedBytesMax)
  return body
}

function topicOf(hook: Hook, types: readonly (string | undefined)[]): string {
  let topic = topicOfHook(hook)
  for (const type of types) {
    if (type === undefined || topicFault(`${topic}.${type}`) !== null) break
    topic += `.${type}`
  }
  return topic
}

/** An id that is too long, or has half a surrogate pair, is hashed. UTF-16 keeps such a half. */
export const fitting = (id: string): string =>
  nameFault(id) === null ? id : hash('sha256', Buffer.from(id, 'utf16le'))
