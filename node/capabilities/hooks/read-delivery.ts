// Turns the body of a delivery into its events: verifies it, and only then parses it. Large bodies do
// so on the reading thread.
//
// An authentic body is never refused for its shape, because some senders do not retry: what cannot
// be a payload as it is gets wrapped, and what cannot be an id is hashed.

import { hash } from 'node:crypto'
import { nameFault, topicFault } from '../../../client/contract/api/topic.ts'
import {
  listOf,
  type OnConflict,
  onConflictOf,
  type Sender,
  templatesOf,
} from '../../../client/contract/files/hook-sender.ts'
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
  joined,
  KEY_FROM_FINGERPRINT,
  KEY_FROM_ID,
} from '../../machine/formats/command.ts'
import { type Content, contentOf, textOrNothing, unwrapped } from './content.ts'
import { type Handshake, handshakeOfPost, handshakeOfProbe } from './handshake.ts'
import { type Head, type LookUp, valuesOf } from './head.ts'
import { jsonTextOf, scalarOf, textAt } from './json-parts.ts'
import { eventOf, takeFingerprint } from './payload.ts'
import { queryOf } from './query.ts'
import { checkSize, type SplitLimits, split } from './split.ts'
import { verify } from './verify.ts'

export interface DeliveryOptions extends Omit<PublishOptions, 'format'>, Head {
  readonly hook: Hook
  /** Also the limit of all events of a delivery that is split. */
  readonly unpackedBytesMax: number
}

interface Authenticated extends DeliveryOptions {
  readonly sender: Sender
  /** As JSON; see `queryOf`. */
  readonly ownQuery: string | undefined
}

interface Events extends EncodedEvents {
  /** For each event. */
  readonly onConflict: readonly OnConflict[]
  /** Of a delivery with one event: it has no id, and the sender is known for that. */
  readonly isAnonymous?: boolean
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
  const probe = handshakeOfProbe(hook, options, sent)
  if (probe !== null) return probe
  const whole = unpack(sent, options)
  const authentic = verify(hook, options, [...new Set([sent, whole])], receivedAtMs)

  const { sender } = authentic
  const delivery = { ...options, sender, ownQuery: queryOf(hook, sender, options) }
  const body = sender.form_field === undefined ? whole : unwrapped(whole, sender.form_field)
  if (sender.split !== undefined) {
    const field = (path: string) => scalarOf(textAt(jsonTextOf(body), path))
    const handshake = handshakeOfPost(authentic, valuesOf(options, field))
    return handshake ?? { ...readBatch(body, delivery), sender }
  }
  if (body.length > limits.eventBytesMax) throw eventTooLarge(0, limits.eventBytesMax)
  const content = contentOf(body)
  const handshake = handshakeOfPost(authentic, valuesOf(options, content.field))
  return handshake ?? { ...readEvent(body, content, delivery), sender }
}

function readBatch(body: Buffer, delivery: Authenticated): Events {
  const { batchEventsMax, eventBytesMax } = delivery.limits
  const limits = { eventsMax: batchEventsMax, bytesMax: delivery.unpackedBytesMax }
  const events: Uint8Array[] = []
  const onConflict: OnConflict[] = []
  let placeWithoutId: number | null = null
  let bytes = 0
  const undivided = withWholeEnvelopes(body, delivery.sender, limits)
  for (const [place, part] of split(body, delivery.sender, limits).entries()) {
    try {
      if (part.length > eventBytesMax) throw eventTooLarge(place, eventBytesMax)
      const event = readEvent(part, contentOf(part), delivery)
      const whole = undivided[place] ?? part
      // With room for the names, so that only the event itself can be too large.
      if (!whole.equals(part) && whole.length < eventBytesMax / 2)
        takeFingerprint(event, readEvent(whole, contentOf(whole), delivery))
      if (event.placeWithoutId !== null) placeWithoutId ??= place
      onConflict.push(...event.onConflict)
      bytes += event.bytes.length
      checkSize(events.push(event.bytes), bytes, limits)
    } catch (error) {
      const isTooLarge = (error as SekaliError).code === 'event_too_large'
      throw isTooLarge ? eventTooLarge(place, eventBytesMax) : error
    }
  }
  return { count: events.length, bytes: joined(events), onConflict, placeWithoutId }
}

/**
 * An event has the fingerprint that it would have without `envelope_match`, so that a redelivery is
 * no conflict with one that was stored so. Empty if no commit could have held such events.
 */
function withWholeEnvelopes(body: Buffer, sender: Sender, limits: SplitLimits): Buffer[] {
  const { envelope_match, ...rest } = sender
  try {
    return envelope_match === undefined ? [] : split(body, rest, limits)
  } catch (error) {
    if ((error as SekaliError).code !== 'batch_too_large') throw error
    return []
  }
}

function readEvent(body: Buffer, content: Content, delivery: Authenticated): Events {
  const { hook, sender, ownQuery, limits, receivedAtMs } = delivery
  const ofRequest = valuesOf(delivery, content.field)
  const lookUp: LookUp = (origin, name) => {
    if (origin !== 'hash') return ofRequest(origin, name)
    return name === '' ? hashOfCall(body, ownQuery) : hashOfPart(body, name)
  }
  const { id, onConflict } = idOf(sender, lookUp)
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
    event_id: id === undefined ? hashOfCall(body, ownQuery) : fitting(id),
    ...(source !== undefined && nameFault(source) === null && { source }),
  }
  const placeWithoutId = id === undefined && !isAnonymous ? 0 : null
  const encoded = (head: object) =>
    eventOf(content, ownQuery, (payload) => {
      if (payload.length > limits.eventBytesMax) throw eventTooLarge(0, limits.eventBytesMax)
      const event = Buffer.from(`${JSON.stringify(head).slice(0, -1)},"payload":${payload}}`)
      return readPublish(event, { format: 'json', limits, receivedAtMs })
    })
  const event = encoded(names)
  // It stays out of the fingerprint, so that a redelivery is a duplicate whatever the setting was.
  const chosen = listOf(hook.source_field)
    .map(content.field)
    .find((one) => one !== undefined)
  const named = chosen === undefined ? event : withSource(event, fitting(chosen))
  const read = { ...named, onConflict: [onConflict], isAnonymous, placeWithoutId }
  if (onConflict === 'ignore') setKeyRule(read, KEY_FROM_ID)
  else if (chosen !== undefined) setKeyRule(read, KEY_FROM_FINGERPRINT)
  if (chosen === undefined || onConflict !== 'store') return read
  return { ...read, asImported: encoded({ ...names, source: fitting(chosen) }) }
}

/** By the first template that the delivery fills. */
function idOf(sender: Sender, lookUp: LookUp): { id?: string; onConflict: OnConflict } {
  for (const [place, template] of templatesOf(sender, 'id').entries()) {
    const id = filled(template, lookUp)
    if (id !== undefined) return { id, onConflict: onConflictOf(sender, place) }
  }
  return { onConflict: sender.on_conflict ?? 'warn' }
}

function hashOfCall(body: Buffer, query: string | undefined): string {
  const ofBody = hash('sha256', body)
  return query === undefined ? ofBody : hash('sha256', ofBody + query)
}

/** Of the JSON text at a path in the body. */
function hashOfPart(body: Buffer, path: string): string | undefined {
  const text = textAt(jsonTextOf(body), path)
  return text && hash('sha256', Buffer.from(text, 'latin1'))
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
