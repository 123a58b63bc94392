// Serves the web pages: the cluster at GET /, the event explorer at GET /explore, the jobs at GET /jobs, and their
// files. Their headers forbid the browser to run other scripts. All but the first are the same for
// everybody, so any token opens them: the routes that they call check the rights.
//
// A proxy may serve the node under a path. So all links are relative, and all pages are at the top level.

import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { serveStatic } from '@hono/node-server/serve-static'
import { Hono, type MiddlewareHandler } from 'hono'
import { etag } from 'hono/etag'
import { z } from 'zod'
import type { Node } from '../../front/api.ts'
import type { Capability } from '../../front/http/capability.ts'
import type { Env } from '../../front/http/env.ts'
import { pageHeaders } from '../../front/http/pages/html.ts'
import { route, unreadQuery } from '../../front/http/route.ts'
import { serveByName } from './files.ts'

const FOLDER = fileURLToPath(new URL('./', import.meta.url))
const CONTRACT = fileURLToPath(new URL('../../../client/contract', import.meta.url))

const policy = (hosts: string): string =>
  [
    "default-src 'none'",
    "script-src 'self'",
    "style-src 'self'",
    "img-src 'self'",
    `connect-src ${hosts}`,
    "base-uri 'none'",
    "form-action 'none'",
    "frame-ancestors 'none'",
    "require-trusted-types-for 'script'",
    "trusted-types 'none'",
  ].join('; ')

const HTML = {
  200: { description: 'The page.', content: { 'text/html': { schema: z.string() } } },
}

/** From nodes up to 0.4, which need the right `observe` for the explorer and its files. */
const OLD_PROBLEMS = ['forbidden'] as const

const JAVASCRIPT = { 'text/javascript': { schema: z.string() } }

const parameter = (description: string) => z.string().optional().meta({ description })

/** The page reads these itself, and explains a wrong value. It ignores others, which mail and chat programs add. */
const explorerQuerySchema = z.object({
  q: parameter('The search field: a query, or pasted text.'),
  topic: parameter('A topic or a pattern.'),
  source: parameter('Only events from this source.'),
  since: parameter('An age such as 15m, all, or an RFC 3339 time. By default 1h.'),
  until: parameter('An RFC 3339 time.'),
  live: parameter('If present, the page follows new events.'),
  order: parameter('With asc, the oldest events come first.'),
  context: parameter('The position of an event whose neighbours are shown.'),
  pattern: parameter('FIELD:PATTERN. Only events whose field has this pattern.'),
  by: parameter('The field that splits the chart.'),
  mask: parameter('Whether `by` groups by pattern. By default, only if it has too many values.'),
  of: parameter('The numeric field whose percentiles the chart shows.'),
  tab: parameter('With patterns, the page lists patterns instead of events.'),
})

const jobsQuerySchema = z.object({
  id: parameter('Shows the state of this event in each group.'),
  position: parameter('With id and topic: the position of that event.'),
  topic: parameter('Without id: the topic or pattern of a group, whose messages are listed.'),
  group: parameter('The name of that group.'),
  state: parameter('The state of the listed messages.'),
  source: parameter('Only the messages of this source.'),
  reason: parameter('With the state dead: the pattern of their reason.'),
  after: parameter('Where the page of messages begins.'),
})

export const page: Capability = {
  tags: { page: 'The cluster in a browser.' },
  open: (node) => ({ routes: pageRoutes(node).route('/', fileRoutes()), metrics: {} }),
}

function pageRoutes({ controlUrl }: Pick<Node, 'controlUrl'>) {
  const hosts = controlUrl === null ? "'self'" : `'self' ${new URL(controlUrl).origin}`
  return new Hono<Env>()
    .get(
      '/',
      route('observe', {
        id: 'getPage',
        summary: 'A page that shows the cluster',
        answers: HTML,
      }),
      etag(),
      headers(policy(hosts)),
      serveStatic({ path: join(FOLDER, 'status', 'index.html') }),
    )
    .get(
      '/explore',
      route('token', {
        id: 'getExplorer',
        problems: OLD_PROBLEMS,
        summary: 'A page that searches the events',
        answers: HTML,
      }),
      unreadQuery(explorerQuerySchema),
      etag(),
      headers(policy("'self'")),
      serveStatic({ path: join(FOLDER, 'explorer', 'explore.html') }),
    )
    .get(
      '/jobs',
      route('token', {
        id: 'getJobsPage',
        summary: 'A page that shows and steers the queue',
        answers: HTML,
      }),
      unreadQuery(jobsQuerySchema),
      etag(),
      headers(policy("'self'")),
      serveStatic({ path: join(FOLDER, 'jobs', 'jobs.html') }),
    )
}

function fileRoutes(): Hono<Env> {
  return new Hono<Env>()
    .get(
      // Where the import of an asset leads, which names the file by its place in the repository.
      '/client/contract/:file',
      route('token', {
        id: 'getContractModule',
        summary: 'The modules that the pages share with the client',
        path: { schema: z.object({ file: z.string() }), example: { file: 'query.mjs' } },
        answers: { 200: { description: 'The module.', content: JAVASCRIPT } },
        problems: ['not_found'],
      }),
      etag(),
      headers(policy("'self'")),
      serveByName(CONTRACT, ['api', 'logs', 'query']),
    )
    .get('/assets/index.html', (c) => c.notFound()) // it is only at `/`
    .get('/assets/explore.html', (c) => c.notFound())
    .get(
      '/assets/:file',
      route('token', {
        id: 'getPageFile',
        summary: 'The files of these pages',
        path: { schema: z.object({ file: z.string() }), example: { file: 'page.css' } },
        answers: {
          200: {
            description: 'A module, a style sheet, or its icon.',
            content: {
              ...JAVASCRIPT,
              'text/css': { schema: z.string() },
              'image/svg+xml': { schema: z.string() },
            },
          },
        },
        problems: ['not_found', ...OLD_PROBLEMS],
      }),
      etag(),
      headers(policy("'self'")),
      serveByName(FOLDER, ['common', 'explorer', 'jobs', 'status']),
    )
}

function headers(contentSecurityPolicy: string): MiddlewareHandler<Env> {
  // After an upgrade, a browser must not mix old and new files.
  const all = { ...pageHeaders(contentSecurityPolicy), 'cache-control': 'no-cache' }
  return (c, next) => {
    for (const [name, value] of Object.entries(all)) c.header(name, value)
    return next()
  }
}
