// The HTTP API of a node: a Hono app with the routes of all capabilities, such as events and locks.
// What concerns every request is a middleware here.

import { type Context, Hono, type MiddlewareHandler } from 'hono'
import { methodNotAllowed } from 'hono/method-not-allowed'
import { routePath } from 'hono/route'
import { MEMBERS_HEADER } from '../../../client/contract/api/headers.ts'
import { SekaliError } from '../../../client/errors.ts'
import type { Node } from '../api.ts'
import { aboutRoutes, TAGS } from './about.ts'
import { standingHeaders } from './answer.ts'
import type { Capability } from './capability.ts'
import type { Env } from './env.ts'
import { corsHeaders, refuseForeignPages } from './foreign-pages.ts'
import { rawPath, refuseMalformed } from './incoming.ts'
import type { Described } from './openapi/document.ts'
import { problem } from './problems.ts'
import { operationsOf } from './route.ts'

export interface HttpApi {
  readonly app: Hono<Env>
  /** What OPS_PORT answers. */
  readonly ops: Hono<Env>
  /** What HOOKS_PORT serves. */
  readonly hooks: Hono<Env>
  readonly described: readonly Described[]
  close(): void
}

export function openHttpApi(
  node: Node,
  capabilities: Readonly<Record<string, Capability>>,
): HttpApi {
  const opened = Object.values(capabilities).map(({ tags, open }) => ({ tags, ...open(node) }))
  const metrics = Object.assign(
    node.requests.metrics(node.access),
    ...opened.map((capability) => capability.metrics),
  )
  const about = { tags: TAGS, routes: aboutRoutes((): readonly Described[] => described, metrics) }
  const all = [...opened, about]
  const described: readonly Described[] = all.map(({ tags, routes }) => ({
    tags,
    operations: operationsOf(routes),
  }))
  const app = appOf(node)
  const ops = appOf(node)
  const hooks = appOf({ ...node, isPublic: true })
  for (const { routes } of all) {
    app.route('/', routes)
    const operations = operationsOf(routes)
    for (const { method, path, handler } of routes.routes) {
      const operation = operations[`${method} ${path}`]
      if (operation?.isForOps) ops.on(method, path, handler)
      if (operation?.isForHooks) hooks.on(method, path, handler)
    }
  }
  return {
    app,
    ops,
    hooks,
    described,
    close: () => {
      for (const capability of opened) capability.close?.()
    },
  }
}

function appOf(node: Node): Hono<Env> {
  const app = new Hono<Env>({ getPath: rawPath })
  app.use(headersOf(node), measured, methodNotAllowed({ app, onMethodNotAllowed }))
  app.use(refuseMalformed, refuseForeignPages)
  app.onError((error, c) => problem(c, error))
  app.notFound((c) => problem(c, new SekaliError('not_found', 'there is nothing here')))
  return app
}

/**
 * Sets the headers of every answer. They go to `outgoing`, because a change of `c.res` would make
 * the answer five times slower.
 */
function headersOf(node: Node): MiddlewareHandler<Env> {
  return async (c, next) => {
    const { incoming, outgoing } = c.env
    c.set('node', node)
    const cors = corsHeaders(node, incoming)
    for (const name in cors) outgoing.setHeader(name, cors[name]!)
    await next()
    if (outgoing.headersSent) return
    const standing = standingHeaders(node)
    for (const name in standing) outgoing.setHeader(name, standing[name]!)
    const { text } = node.memberNews
    const isKnown = c.get('caller') !== undefined && c.get('need') !== 'nothing'
    if (text !== null && isKnown && !node.isPublic) outgoing.setHeader(MEMBERS_HEADER, text)
  }
}

/** The label is the pattern of a route. Text from clients could fill the memory. */
const measured: MiddlewareHandler<Env> = async (c, next) => {
  const { requests, monotonicMs } = c.get('node')
  const startMs = monotonicMs()
  await next()
  const problem = c.get('problem')
  if (problem !== undefined) {
    const { method, path } = c.req
    const { headers } = c.env.incoming
    requests.refused({ method, path, headers, status: c.res.status, error: problem.error })
  }
  const ms = monotonicMs() - startMs
  const path = routePath(c, -1)
  if (path === '/*') requests.of('none', 'other').observe(c.res.status, ms)
  else requests.of(path, c.req.method).observe(c.res.status, ms)
}

function onMethodNotAllowed(c: Context<Env>, methods: readonly string[]): Response {
  const allow = [...new Set([...methods, 'OPTIONS'])].join(', ')
  if (c.req.method !== 'OPTIONS') {
    const error = new SekaliError('method_not_allowed', `this path takes ${allow}`)
    return problem(c, error, { allow })
  }
  c.set('problem', undefined)
  return new Response(null, { status: 204, headers: { allow } })
}
