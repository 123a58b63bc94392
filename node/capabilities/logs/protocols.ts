// What the three protocols do differently: which decoder a request needs, and how success is said.

import type { IncomingHttpHeaders } from 'node:http'
import { SekaliError } from '../../../client/errors.ts'
import { JSON_MEDIA_TYPE } from '../../front/http/answer.ts'
import { mediaType } from '../../front/http/body.ts'
import type { Format, Rejected } from './read-logs.ts'
import { exported, PROTOBUF_MEDIA_TYPE } from './responses.ts'

export interface Protocol {
  /** Throws `unsupported_media_type`. */
  formatOf(headers: IncomingHttpHeaders): Format
  respond(format: Format, rejected: Rejected): Response
}

export const OTLP: Protocol = {
  formatOf({ 'content-type': type }) {
    if (isProtobuf(type)) return 'otlp-protobuf'
    if (mediaType(type) === JSON_MEDIA_TYPE) return 'otlp-json'
    throw unsupported(`/v1/logs takes OTLP/HTTP with the content-type ${PROTOBUF_OR_JSON}`)
  },
  respond: (format, rejected) => exported(format === 'otlp-json' ? 'json' : 'protobuf', rejected),
}

export const LOKI: Protocol = {
  formatOf({ 'content-type': type }) {
    if (type === undefined || isProtobuf(type)) return 'loki-snappy'
    if (mediaType(type) === JSON_MEDIA_TYPE) return 'loki-json'
    throw unsupported(`a push for Loki needs the content-type ${PROTOBUF_OR_JSON}`)
  },
  // Also if some records were too large: after a 400, winston-loki would send them again for ever.
  respond: () => new Response(null, { status: 204 }),
}

/** The form is what curl says unless it is told otherwise. */
const OF_LINES =
  /^(?:|text\/.+|application\/(?:(?:x-)?(?:ndjson|jsonl|jsonlines)|x-www-form-urlencoded|octet-stream))$/

export const LINES: Protocol = {
  formatOf({ 'content-type': header }) {
    const type = mediaType(header)
    if (type === JSON_MEDIA_TYPE) return 'json-lines'
    if (OF_LINES.test(type)) return 'lines'
    throw unsupported(`/v1/lines takes ${JSON_MEDIA_TYPE}, application/x-ndjson and text/plain`)
  },
  respond: (_, rejected) => exported('json', rejected),
}

const PROTOBUF_OR_JSON = `${PROTOBUF_MEDIA_TYPE} or ${JSON_MEDIA_TYPE}`

/** Protobuf has no charset, but some HTTP libraries add their default to every type. */
const isProtobuf = (type = ''): boolean => /^application\/(?:x-)?protobuf *(?:;|$)/i.test(type)

const unsupported = (detail: string): SekaliError =>
  new SekaliError('unsupported_media_type', detail, { field: 'content-type' })
