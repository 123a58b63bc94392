// Encodes an event with the first payload that fits its body. The fingerprint is always that of the
// body alone: what the node adds to it does not tell two deliveries apart.

import type { ErrorCode } from '../../../client/contract/api/error-codes.ts'
import type { SekaliError } from '../../../client/errors.ts'
import { setKeyRule } from '../../front/ingest/key-rules.ts'
import {
  type EncodedEvents,
  FINGERPRINT_AT,
  FINGERPRINT_BYTES,
  KEY_FROM_FINGERPRINT,
} from '../../machine/formats/command.ts'
import type { Content } from './content.ts'
import { textAt } from './json-parts.ts'

type Encode = (payload: string) => EncodedEvents

const QUERY_FIELD = '_query'
/** An invalid payload is nested too deeply, or has half a surrogate pair. */
const UNFIT: readonly ErrorCode[] = ['invalid_event', 'event_too_large']

/** `query` is a JSON text. */
export function eventOf(
  content: Content,
  query: string | undefined,
  encode: Encode,
): EncodedEvents {
  const { json, wrappers, decoded } = content
  const asSent = json === undefined ? [] : [() => json]
  const plain = firstFit([...asSent, ...wrappers], encode)
  const isWrapped = plain.payload !== json
  const copies = isWrapped ? decoded() : []
  if (query === undefined && copies.length === 0) return plain.event

  const ofQuery = query === undefined ? [] : [`"${QUERY_FIELD}":${query}`]
  const bare = () => withMembers(plain.payload, ofQuery)
  const hasField = !isWrapped && textAt(plain.payload.trim(), QUERY_FIELD) !== undefined
  const payloads = hasField
    ? [() => `{"body":${json}}`, ...wrappers].map((one) => () => withMembers(one(), ofQuery))
    : [...copies.map((copy) => () => withMembers(plain.payload, [copy, ...ofQuery])), bare]
  const { event, payload } = firstFit(payloads, encode)
  if (payload === plain.payload) return plain.event
  takeFingerprint(event, plain.event)
  setKeyRule(event, KEY_FROM_FINGERPRINT)
  return { count: 1, bytes: event.bytes }
}

/** For batches of one event. Changes the bytes of the first. */
export function takeFingerprint({ bytes }: EncodedEvents, from: EncodedEvents): void {
  bytes.set(from.bytes.subarray(FINGERPRINT_AT, FINGERPRINT_AT + FINGERPRINT_BYTES), FINGERPRINT_AT)
}

/** Throws the error of the last payload if none fits. */
function firstFit(
  payloads: readonly (() => string)[],
  encode: Encode,
): { readonly event: EncodedEvents; readonly payload: string } {
  const payload = payloads[0]!()
  try {
    return { event: encode(payload), payload }
  } catch (error) {
    if (payloads.length === 1 || !UNFIT.includes((error as SekaliError).code)) throw error
  }
  return firstFit(payloads.slice(1), encode)
}

function withMembers(object: string, members: readonly string[]): string {
  const open = object.trimEnd().slice(0, -1)
  return members.length === 0 ? object : `${open}${open.trim() === '{' ? '' : ','}${members}}`
}
