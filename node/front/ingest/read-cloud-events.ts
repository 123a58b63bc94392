// Reads the body of a request with CloudEvents. The standard has three modes for HTTP:
//
// - structured: the body is one event.
// - batched: the body is an array of events, which may be empty.
// - binary: the headers have the attributes of one event, such as its id, and the body has its data.

import { isUtf8 } from 'node:buffer'
import type { EncodedEvents } from '../../machine/formats/command.ts'
import type { Reader } from '../admission/reading.ts'
import { CloudEventEncoder, type CloudEventsOptions } from './cloud-event-encoder.ts'
import { eventTooLarge } from './faults.ts'
import { JsonScanner, startOf } from './json-scanner.ts'

export interface CloudEventsBody extends CloudEventsOptions {
  readonly mode: 'structured' | 'batched'
}

export interface CloudEventData extends CloudEventsOptions {
  /** For example, the header `ce-id: 7` becomes ['id', '7']. */
  readonly attributes: readonly (readonly [name: string, value: string])[]
  readonly contentType: string | undefined
}

export const CLOUD_EVENTS_READER: Reader<CloudEventsBody, EncodedEvents> = {
  module: import.meta.url,
  name: 'CLOUD_EVENTS_READER',
  read: readCloudEvents,
}

export const CLOUD_EVENT_DATA_READER: Reader<CloudEventData, EncodedEvents> = {
  module: import.meta.url,
  name: 'CLOUD_EVENT_DATA_READER',
  read: readCloudEventData,
}

export function readCloudEvents(body: Uint8Array, options: CloudEventsBody): EncodedEvents {
  const events = new CloudEventEncoder(body, options)
  const { json, read } = events
  json.wholeText(() => (options.mode === 'batched' ? json.array(read) : read()))
  return events.finish()
}

export function readCloudEventData(body: Uint8Array, options: CloudEventData): EncodedEvents {
  const { attributes, contentType, limits } = options
  if (body.length > limits.eventBytesMax) throw eventTooLarge(0, limits.eventBytesMax)
  const named = attributes.map(
    ([name, value]) => `${JSON.stringify(name)}:${JSON.stringify(value)}`,
  )
  if (contentType !== undefined) named.push(`"datacontenttype":${JSON.stringify(contentType)}`)
  const data = dataMember(body, contentType, limits.eventBytesMax)
  const text = Buffer.concat([
    Buffer.from(`{${named.join(',')}`),
    ...data.map((part) => Buffer.from(part)),
    Buffer.from('}'),
  ])
  return readCloudEvents(text, { ...options, mode: 'structured' })
}

function dataMember(
  body: Uint8Array,
  contentType: string | undefined,
  eventBytesMax: number,
): (Uint8Array | string)[] {
  if (body.length === 0) return []
  const type = (contentType ?? 'application/json').toLowerCase()
  if (isJson(type)) {
    // The body is copied into the JSON text of the event, so it must be exactly one JSON value.
    // Otherwise, a body such as `1,"color":"red"` would add an attribute to the event.
    const json = new JsonScanner(body, eventBytesMax)
    json.field = 'data'
    json.wholeText(() => json.value(1))
    return [',"data":', body.subarray(startOf(body))]
  }
  if (isText(type) && isUtf8(body)) {
    return [`,"data":${JSON.stringify(Buffer.from(body).toString())}`]
  }
  return [`,"data_base64":"${Buffer.from(body).toString('base64')}"`]
}

const isJson = (type: string) => /^[^;]*[/+]json\s*(;|$)/.test(type)
const isText = (type: string) =>
  /^(text\/|[^;]*[/+]xml\s*(;|$))/.test(type) && !/charset=(?!"?utf-?8)/.test(type)
