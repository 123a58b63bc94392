// Decides what web pages of other sites may do with this node. Without these rules, a harmful page
// could use the browser of a visitor to publish events here, or to read them.

import type { IncomingMessage } from 'node:http'
import type { MiddlewareHandler } from 'hono'
import {
  FORGOTTEN_HEADER,
  HEADERS,
  HEARTBEAT_HEADER,
  MEMBERS_HEADER,
  NEXT_HEADER,
} from '../../../client/contract/api/headers.ts'
import { SekaliError } from '../../../client/errors.ts'
import type { Node } from '../api.ts'
import type { Env } from './env.ts'

const ANY = '*'

const READING = ['GET', 'HEAD']
const HARMLESS = [...READING, 'OPTIONS']
const WRITING = ['POST', 'PUT', 'DELETE']
const PREFLIGHT_SECONDS = '600'
const EXPOSED = [
  ...Object.values(HEADERS),
  NEXT_HEADER,
  FORGOTTEN_HEADER,
  HEARTBEAT_HEADER,
  MEMBERS_HEADER,
  'retry-after',
].join(', ')

type Settings = Pick<Node, 'corsOrigins'> & {
  readonly access: Pick<Node['access'], 'knowsClients'>
}
type Headers = Readonly<Record<string, string | undefined>>
type Request = Pick<IncomingMessage, 'method' | 'headers'>

export function corsHeaders(
  { corsOrigins, access }: Settings,
  { method = '', headers }: Request,
): Readonly<Record<string, string>> {
  if (corsOrigins.length === 0) return {}
  const every = corsOrigins.includes(ANY)
  const vary: Record<string, string> = every ? {} : { vary: 'Origin' }
  const { origin } = headers
  if (origin === undefined || !isNamed(corsOrigins, origin)) return vary
  const allowed = { ...vary, 'access-control-allow-origin': every ? ANY : origin }
  const methods = access.knowsClients ? [...READING, ...WRITING] : READING
  if (methods.includes(method)) return { ...allowed, 'access-control-expose-headers': EXPOSED }
  if (method !== 'OPTIONS' || headers['access-control-request-method'] === undefined) return vary
  return {
    ...allowed,
    'access-control-allow-methods': methods.join(', '),
    'access-control-allow-headers': `last-event-id, accept, cache-control${
      access.knowsClients ? ', authorization, content-type' : ''
    }`,
    'access-control-max-age': PREFLIGHT_SECONDS,
  }
}

function isTrustedPage(
  { corsOrigins, access }: Settings,
  { origin, authorization = '' }: Headers,
): boolean {
  // The page must send a token. A password is not enough, because browsers add saved passwords to
  // the requests of every page, even a harmful one.
  const isBearer = /^bearer /i.test(authorization)
  return access.knowsClients && isBearer && origin !== undefined && isNamed(corsOrigins, origin)
}

function isNamed(corsOrigins: readonly string[], origin: string): boolean {
  return corsOrigins.includes(ANY) || corsOrigins.includes(origin)
}

export const refuseForeignPages: MiddlewareHandler<Env> = (c, next) => {
  // A page cannot sign a delivery, and senders come by whatever public name leads here.
  if (c.req.path.startsWith('/hooks/')) return next()
  const node = c.get('node')
  const headers = { ...(c.env.incoming.headers as Headers), host: hostOf(c.env.incoming) }
  const { host } = headers
  if (host !== undefined && !isOwnHost(node.allowedHosts, host)) {
    throw new SekaliError(
      'wrong_host',
      'this node does not answer to that host name; ALLOWED_HOSTS can allow it',
      { field: 'host' },
    )
  }
  if (
    !HARMLESS.includes(c.req.method) &&
    comesFromOtherSite(headers) &&
    !isTrustedPage(node, headers)
  ) {
    throw new SekaliError(
      'foreign_origin',
      "a web page of another site may not change anything here. If this is the node's own page behind a proxy, the proxy must pass on the Host header with its port; in nginx: proxy_set_header Host $http_host",
      { field: 'origin' },
    )
  }
  return next()
}

/** If the target of a request is a whole URL, its host counts, and not the header (RFC 9112, 3.2.2). */
function hostOf({ url = '', headers }: IncomingMessage): string | undefined {
  return url.startsWith('/') ? headers.host : new URL(url).host
}

/**
 * False for unknown domains. A harmful site can point its own domain to this node. The browser then
 * thinks that the node belongs to the site, and lets the site read events.
 */
function isOwnHost(hosts: readonly string[], header: string): boolean {
  const host = hostNameOf(header)
  return (
    !host.includes('.') ||
    IPV4.test(host) ||
    host.endsWith('.localhost') ||
    hosts.includes(host) ||
    hosts.includes(ANY)
  )
}

const IPV4 = /^\d{1,3}(\.\d{1,3}){3}$/

function hostNameOf(header: string): string {
  return header.replace(/:\d*$/, '').replace(/\.$/, '').toLowerCase()
}

function comesFromOtherSite({ 'sec-fetch-site': site, origin, host = '' }: Headers): boolean {
  if (site !== undefined) return site === 'cross-site' || site === 'same-site'
  if (origin === undefined) return false
  if (origin === 'null') return true
  const isFromBrowser = /^[a-z][a-z\d+.-]*:\/\//i.test(origin)
  if (!isFromBrowser) return false
  if (!URL.canParse(origin)) return true
  const page = new URL(origin)
  const here = `${page.protocol}//${host}`
  return !URL.canParse(here) || new URL(here).host !== page.host
}
