// Turns an event from the user into the JSON text that is sent. Every retry sends the same text.
//
// Mistakes are found here, before anything is sent. So if one event of a list is wrong, nothing of
// the list is sent, even if it needs several requests. The node checks the events again, because it
// may have other limits.

import { byteLength } from '#platform'
import {
  DELAY_SECONDS_MAX,
  type Event,
  KEY_FROM,
  KEY_FROM_FAULT,
} from '../../contract/api/event.ts'
import { REQUEST_LIMITS } from '../../contract/api/limits.ts'
import { nameFault, textFault, topicFault } from '../../contract/api/topic.ts'
import { asInstant, INSTANT_FAULT } from '../../contract/instant.ts'
import { isObject } from '../../contract/is-object.ts'
import { SekaliError } from '../../errors.ts'
import { PayloadJson } from './payload.ts'

/** An event to publish. If it has no `event_id`, it gets one. */
export type NewEvent = Omit<Event, 'event_id' | 'run_at'> & {
  readonly event_id?: string
  /** No consumer group gets the event before this time. `delay_sec` is the alternative. */
  run_at?: Date | string | undefined
}

/**
 * What the calls accept for a NewEvent. Its payload may be typed by an interface. A field that is
 * null, as from a column of a database, counts as absent.
 */
export interface EventInput extends Pick<NewEvent, 'topic' | 'event_id'> {
  readonly payload?: object | null | undefined
  source?: string | null | undefined
  readonly timestamp?: Date | string | null | undefined
  readonly run_at?: Date | string | null | undefined
  delay_sec?: number | null | undefined
  /** For a copy of a stored event: its `key_from`, so that the copy has the same `key`. */
  key_from?: string | null | undefined
}

export interface EncodedEvent {
  readonly topic: string
  readonly eventId: string
  readonly json: string
  /** The size of `json` in UTF-8. */
  readonly bytes: number
}

/** `index`: its place in the list. Throws SekaliError, or TypeError if it cannot be JSON. */
export function encodeEvent(
  event: EventInput,
  index: number,
  makeId: () => string,
  payloads = new PayloadJson(),
): EncodedEvent {
  // An event_id that is undefined is a mistake. Usually a header or variable is missing. If the
  // client created an id then, each retry would have a new one.
  const { topic } = event
  const eventId = 'event_id' in event ? (event as Event).event_id : makeId()
  const whole = { ...event, topic, event_id: eventId } // so that both are checked if missing
  for (const field of OPTIONAL) if (whole[field] === null) whole[field] = undefined
  for (const field of Object.keys(whole)) {
    const fault = faultOf(field, whole[field as keyof typeof whole])
    if (fault !== null)
      throw new SekaliError('invalid_event', `${field} ${fault}`, { index, field })
  }
  const { delay_sec, run_at } = whole
  if (delay_sec !== undefined && run_at !== undefined) {
    const detail = 'delay_sec is a second time; give either run_at or delay_sec'
    throw new SekaliError('invalid_event', detail, { index, field: 'delay_sec' })
  }
  // A delay comes first, where withFixedTime() finds it. JSON writes a Date as RFC 3339.
  const ordered = delay_sec === undefined ? whole : { delay_sec, ...whole }
  const json = payloads.stringifyEvent(ordered as Event, index)
  const bytes = byteLength(json)
  if (bytes > REQUEST_LIMITS.eventBytesMax) {
    const limit = { name: 'eventBytesMax', value: REQUEST_LIMITS.eventBytesMax }
    throw new SekaliError('event_too_large', `the event takes ${bytes} bytes`, { index, limit })
  }
  return { topic, eventId, json, bytes }
}

/** Turns `delay_sec` into `run_at`, for an event that may be sent much later. */
export function withFixedTime(event: EncodedEvent, nowMs: number): EncodedEvent {
  const json = event.json.replace(/^\{"delay_sec":([^,]+)/, (_, seconds) => {
    return `{"run_at":"${new Date(Math.ceil(nowMs + 1_000 * Number(seconds))).toISOString()}"`
  })
  return { ...event, json, bytes: event.bytes + json.length - event.json.length }
}

export function bytesOf(events: readonly EncodedEvent[]): number {
  return events.reduce((sum, { bytes }) => sum + bytes, 0)
}

const OPTIONAL = ['source', 'timestamp', 'payload', 'run_at', 'delay_sec', 'key_from'] as const
const FIELDS: ReadonlySet<string> = new Set(['topic', 'event_id', ...OPTIONAL])

export const isEventField = (name: string): boolean => FIELDS.has(name)

/** Has the rules of eventSchema. It needs less time, and each publish calls it for each field. */
function faultOf(field: string, value: unknown): string | null {
  if (!isEventField(field)) return 'is not a field of an event'
  if (value === undefined || value === null) {
    if (field === 'event_id') return `is ${value}; to get a new id, leave out the field`
    return field === 'topic' ? 'is missing' : null // JSON leaves out the other fields
  }
  if (field === 'payload') {
    return isObject(value) ? null : 'is not an object'
  }
  if (field === 'delay_sec') {
    const fits = typeof value === 'number' && value >= 0 && value <= DELAY_SECONDS_MAX
    return fits ? null : `must be a number of seconds from 0 to ${DELAY_SECONDS_MAX}`
  }
  if ((field === 'run_at' || field === 'timestamp') && typeof value !== 'string') {
    const isValid = value instanceof Date && asInstant(value.toJSON() ?? '') !== null
    return isValid ? null : 'is neither a valid Date nor a string'
  }
  if (typeof value !== 'string') return 'is not a string'
  if (field === 'topic') return topicFault(value)
  if (field === 'event_id') return nameFault(value)
  if (field === 'source') return textFault(value)
  if (field === 'key_from') return KEY_FROM.test(value) ? null : KEY_FROM_FAULT
  return asInstant(value) === null ? INSTANT_FAULT : null
}
