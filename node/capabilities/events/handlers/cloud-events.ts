// Handles the HTTP headers of CloudEvents (version 1.0.2 of the standard). The code in ingest/
// checks the events themselves.

import type { Context, MiddlewareHandler } from 'hono'
import {
  CLOUD_EVENT_MEDIA_TYPE,
  CLOUD_EVENTS_MEDIA_TYPE,
} from '../../../../client/contract/api/cloud-event.ts'
import { SekaliError } from '../../../../client/errors.ts'
import { prefers } from '../../../front/http/accept.ts'
import { JSON_MEDIA_TYPE } from '../../../front/http/answer.ts'
import { mediaType } from '../../../front/http/body.ts'
import type { Env } from '../../../front/http/env.ts'
import type { HotRequest } from '../../../front/http/hot.ts'
import { badParameter } from '../../../front/http/query.ts'
import {
  CLOUD_EVENT_DATA_READER,
  CLOUD_EVENTS_READER,
} from '../../../front/ingest/read-cloud-events.ts'
import type { EncodedEvents } from '../../../machine/formats/command.ts'
import { showInput } from '../../../util/show-input.ts'
import type { EventsApi, PublishQuery } from '../needs.ts'

export type ReadBatch = (body: Uint8Array) => Promise<EncodedEvents>
type Header = readonly [name: string, value: string]

const PREFIX = 'ce-'
const REFUSED_HEADERS: ReadonlySet<string> = new Set(['data', 'datacontenttype'])

export function cloudEventsReader(
  { reading, limits, wallMs }: EventsApi,
  request: HotRequest<PublishQuery>,
): ReadBatch | null {
  const contentType = request.headers['content-type']
  const headers = attributeHeaders(request.rawHeaders)
  const inBody = contentType !== undefined && /^\s*application\/cloudevents/i.test(contentType)
  if (!inBody && headers.length === 0) return null

  const { topic = null } = request.query
  const options = () => ({ limits, receivedAtMs: wallMs(), topic })
  if (!inBody) {
    const attributes = attributesOf(headers)
    return (body) =>
      reading.read(CLOUD_EVENT_DATA_READER, body, { ...options(), attributes, contentType })
  }
  const mode = modeOf(mediaType(contentType))
  return (body) => reading.read(CLOUD_EVENTS_READER, body, { ...options(), mode })
}

function modeOf(type: string): 'structured' | 'batched' {
  if (type === CLOUD_EVENT_MEDIA_TYPE) return 'structured'
  if (type === CLOUD_EVENTS_MEDIA_TYPE) return 'batched'
  throw new SekaliError(
    'unsupported_media_type',
    `CloudEvents are taken as ${CLOUD_EVENT_MEDIA_TYPE}, as ${CLOUD_EVENTS_MEDIA_TYPE}, or in headers`,
    { field: 'content-type' },
  )
}

function attributeHeaders(raw: readonly string[]): Header[] {
  const found: Header[] = []
  for (let at = 0; at < raw.length; at += 2) {
    const name = raw[at]!
    if (name.charCodeAt(2) === HYPHEN && name.toLowerCase().startsWith(PREFIX)) {
      found.push([name.toLowerCase(), raw[at + 1]!])
    }
  }
  return found
}

const HYPHEN = 0x2d

function attributesOf(headers: readonly Header[]): Header[] {
  const attributes = new Map<string, string>()
  for (const [header, value] of headers) {
    const name = header.slice(PREFIX.length)
    if (REFUSED_HEADERS.has(name) || !/^[a-z0-9]+$/.test(name)) {
      throw badParameter(showInput(header), 'is no header of a CloudEvent')
    }
    if (attributes.has(name)) throw badParameter(header, 'is given more than once')
    attributes.set(name, decoded(header, value))
  }
  return [...attributes]
}

/** CloudEvents headers contain UTF-8, but Node.js reads them as Latin-1. */
function decoded(header: string, value: string): string {
  const quoted = /^"(.*)"$/s.exec(value)
  const plain = quoted === null ? value : quoted[1]!.replaceAll(/\\(.)/gs, '$1')
  const bytes = Buffer.from(
    plain.replaceAll(/%([0-9a-f]{2})/gi, (_, hex) => String.fromCharCode(Number.parseInt(hex, 16))),
    'latin1',
  )
  try {
    return UTF8.decode(bytes)
  } catch {
    throw badParameter(header, 'is not UTF-8 once it is decoded')
  }
}

const UTF8 = new TextDecoder('utf-8', { fatal: true, ignoreBOM: true })

export function wantsCloudEvents(c: Context<Env>): boolean {
  const special = [CLOUD_EVENT_MEDIA_TYPE, CLOUD_EVENTS_MEDIA_TYPE]
  return prefers(c.env.incoming.headers.accept, special, JSON_MEDIA_TYPE)
}

/** Senders of webhooks may put their token into the address, but never into other requests. */
export const tokenInQuery: MiddlewareHandler<Env> = (c, next) => {
  const { headers, url = '' } = c.env.incoming
  const token = new URLSearchParams(url.slice(url.indexOf('?'))).get('access_token')
  if (token !== null) headers.authorization ??= `Bearer ${token}`
  return next()
}

export function answerPermission(c: Context<Env>): Response {
  const origin = c.req.header('webhook-request-origin')
  const permission: Record<string, string> =
    origin === undefined ? {} : { 'webhook-allowed-origin': origin, 'webhook-allowed-rate': '*' }
  return c.body(null, 204, { allow: 'POST, OPTIONS', ...permission })
}
