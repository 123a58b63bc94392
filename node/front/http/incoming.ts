// Reads the parts of a request that Hono and its adapter would change, and refuses some invalid
// requests that node:http accepts.

import type { IncomingMessage } from 'node:http'
import type { MiddlewareHandler } from 'hono'
import { SekaliError } from '../../../client/errors.ts'
import type { Env } from './env.ts'

const GET_BODY_BYTES_MAX = 64 * 1024

/** Not decoded: a space is still `%20`, and `..` can be the id of an event. */
export function rawPath(_: Request, context?: { env?: unknown }): string {
  return pathOf((context!.env as Env['Bindings']).incoming.url!)
}

export function pathOf(url: string): string {
  const target = pathAndQuery(url)
  const mark = target.indexOf('?')
  const path = mark === -1 ? target : target.slice(0, mark)
  if (!OF_SENDERS.test(path)) return path
  const levels = path.split('/').filter((level) => level !== '')
  return `/${levels.join('/')}`.replace(/(\/v1\/logs|\/loki\/api\/v1\/push)\1/, '$1')
}

/**
 * Senders of logs and webhooks lose their data at a 404. People type their URLs with a slash at the
 * end, and exporters and proxies append their path to that.
 */
const OF_SENDERS = /^\/+(?:hooks\/|v1\/logs|v1\/lines|loki\/|dedup-line\/)/

/** Some proxies send a whole URL instead of a path. */
function pathAndQuery(target: string): string {
  const start = target.charCodeAt(0) === SLASH ? 0 : target.indexOf('/', target.indexOf('://') + 3)
  const path = start === -1 ? '/' : target.slice(start)
  // Node.js reads the path as Latin-1, but programs such as curl send `ü` as UTF-8.
  return /[\x80-\xff]/.test(path) ? Buffer.from(path, 'latin1').toString() : path
}

const SLASH = 0x2f

export const refuseMalformed: MiddlewareHandler<Env> = (c, next) => {
  const { incoming, outgoing } = c.env
  refuseIfMalformed(incoming)
  if (hasLargeBody(incoming)) {
    outgoing.setHeader('connection', 'close')
    throw new SekaliError('body_too_large', 'a GET has no use for a body')
  }
  return next()
}

function refuseIfMalformed({ url = '', rawHeaders, httpVersion }: IncomingMessage): void {
  let hosts = 0
  for (let at = 0; at < rawHeaders.length; at += 2) {
    const name = rawHeaders[at]!
    if (name.length === 4 && name.toLowerCase() === 'host') hosts += 1
  }
  if (hosts > 1 || (hosts === 0 && httpVersion === '1.1')) {
    throw new SekaliError('malformed_request', 'there must be one Host header')
  }
  if (!TARGET.test(url)) {
    throw new SekaliError('malformed_request', 'the request target is not valid')
  }
}

/** For a GET. The adapter does not read its body, so the next request could not be found. */
function hasLargeBody({ method, headers }: IncomingMessage): boolean {
  if (method !== 'GET' && method !== 'HEAD') return false
  const { 'content-length': length, 'transfer-encoding': coding } = headers
  return coding !== undefined || Number(length ?? 0) > GET_BODY_BYTES_MAX
}

/** A backslash is not valid, because some programs read it as a slash. */
const TARGET = /^(?:https?:\/\/[^/?#\\]+)?(?:\/[^\0- ?#\\]*)?(?:\?[^\0- #]*)?$/i
