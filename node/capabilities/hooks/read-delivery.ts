// Turns the body of a delivery into one event: verifies it, and only then parses it. Large bodies do
// so on the reading thread.
//
// An authentic body is never refused for its shape, because some senders do not retry: what cannot
// be a payload as it is gets wrapped, and what cannot be an id is hashed.

import { hash } from 'node:crypto'
import type { ErrorCode } from '../../../client/contract/api/error-codes.ts'
import { nameFault, topicFault } from '../../../client/contract/api/topic.ts'
import { type Hook, topicOfHook } from '../../../client/contract/files/hooks-file.ts'
import type { SekaliError } from '../../../client/errors.ts'
import type { Reader } from '../../front/admission/reading.ts'
import { bodyTooLarge } from '../../front/http/body.ts'
import { codingOf, unpacked } from '../../front/http/codings.ts'
import { eventTooLarge } from '../../front/ingest/faults.ts'
import { type PublishOptions, readPublish } from '../../front/ingest/read-publish.ts'
import { withSource } from '../../front/ingest/renamed.ts'
import {
  type EncodedEvents,
  FINGERPRINT_AT,
  FINGERPRINT_BYTES,
} from '../../machine/formats/command.ts'
import { type Content, contentOf, textOrNothing, unwrapped, utf8Of } from './content.ts'
import { type Header, type Place, senderOf } from './senders.ts'
import { verify } from './verify.ts'

export interface DeliveryOptions extends Omit<PublishOptions, 'format'> {
  readonly hook: Hook
  readonly headers: Readonly<Record<string, unknown>>
  readonly unpackedBytesMax: number
}

/** Slack's test of a new URL, which wants its `challenge` back. */
export interface Handshake {
  readonly challenge: string
}

export interface Delivery extends EncodedEvents {
  /** It should have had an id, and got the hash of its body instead. */
  readonly lacksId: boolean
  /** With the `source_field` in its fingerprint, as an import from text would have stored it. */
  readonly asImported?: EncodedEvents
}

export const DELIVERY_READER: Reader<DeliveryOptions, Delivery | Handshake> = {
  module: import.meta.url,
  name: 'DELIVERY_READER',
  read: readDelivery,
}

function readDelivery(bytes: Uint8Array, options: DeliveryOptions): Delivery | Handshake {
  const { hook, headers, limits, receivedAtMs } = options
  const header: Header = (name) => textOrNothing(headers[name])
  const sender = senderOf(hook, header)
  const sent = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length)
  const whole = unpack(sent, options)
  verify(sender.proof(header), hook.secrets, [...new Set([sent, whole])], receivedAtMs)

  const body = sender.wrapsInForm ? unwrapped(whole) : whole
  if (body.length > limits.eventBytesMax) throw eventTooLarge(0, limits.eventBytesMax)
  const { payloads, decoded, field } = contentOf(body)
  if (hook.kind === 'slack' && field('type') === 'url_verification') {
    return { challenge: field('challenge') ?? '' }
  }
  const at = (place: Place) =>
    'header' in place ? utf8Of(header(place.header)) : field(place.field)
  const id = sender.ids.map(at).find((one) => one !== undefined)
  const types = (id === undefined && sender.typesWithoutId) || sender.types
  const source = sender.source && at(sender.source)
  const names = {
    topic: topicOf(hook, types.map(at)),
    event_id: id === undefined ? hash('sha256', body) : fitting(id),
    ...(source !== undefined && nameFault(source) === null && { source }),
  }
  const lacksId = id === undefined && sender.typesWithoutId === undefined
  const encode = (payload: string, head = JSON.stringify(names)) => {
    const event = Buffer.from(`${head.slice(0, -1)},"payload":${payload}}`)
    return readPublish(event, { format: 'json', limits, receivedAtMs })
  }
  const event = eventOf(payloads, decoded, encode)
  // It stays out of the fingerprint, so that a redelivery is a duplicate whatever the setting was.
  const chosen = [hook.source_field ?? []]
    .flat()
    .map(field)
    .find((one) => one !== undefined)
  if (chosen === undefined) return { ...event, lacksId }
  const delivery = { ...withSource(event, fitting(chosen)), lacksId }
  if (!sender.sharesIds) return delivery
  const head = JSON.stringify({ ...names, source: fitting(chosen) })
  return { ...delivery, asImported: eventOf(payloads, decoded, (payload) => encode(payload, head)) }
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
    bytes?.set(
      event.bytes.subarray(FINGERPRINT_AT, FINGERPRINT_AT + FINGERPRINT_BYTES),
      FINGERPRINT_AT,
    )
    if (bytes !== undefined) return { count: 1, bytes }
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
