// The middlewares that routes are made of. They read what a client sends, check it, and describe
// the route: the OpenAPI document comes from these descriptions.

import type { Context, Hono, MiddlewareHandler } from 'hono'
import { matchedRoutes } from 'hono/route'
import { z } from 'zod'
import type { Caller, Need } from '../access/caller.ts'
import type { Reader } from '../admission/reading.ts'
import type { Node } from '../api.ts'
import { readBody, readJsonBody } from './body.ts'
import type { Env, Guard } from './env.ts'
import { nameOf, SCHEMA_READER } from './json.ts'
import { jsonOf, type Operation, type Operations, READS_JSON } from './openapi/operation.ts'
import { guardOf, takePreconditions } from './preconditions.ts'
import { queryReader } from './query.ts'
import { certificateOf } from './secure-server.ts'

/** All routes of a capability. */
export type Routes = Pick<Hono<Env>, 'routes'>

type About = Pick<Operation, 'id' | 'summary'> &
  Partial<Operation> & {
    /** What the route answers as JSON, with the status 200. */
    readonly answer?: z.ZodType
  }

const refuseQuery = queryReader(z.object({}))

const NO_GUARD: Guard = []

const descriptions = new WeakMap<object, Partial<Operation>>()

function describes<Middleware extends object>(
  middleware: Middleware,
  about: Partial<Operation>,
): Middleware {
  descriptions.set(middleware, about)
  return middleware
}

/**
 * Refuses clients without the right `need`. A client may have this right for only some names of
 * topics, locks or cache keys. So the handler must also check the name with `caller.need`.
 */
export function route(need: Need, { answer, ...about }: About): MiddlewareHandler<Env> {
  const identify: MiddlewareHandler<Env> = (c, next) => {
    c.set('need', need)
    c.set('caller', callerOf(c.get('node'), c.env.incoming, need))
    c.set('guard', NO_GUARD)
    return c.env.incoming.url!.includes('?') ? readQuery(c, next) : next()
  }
  const readQuery: MiddlewareHandler<Env> = async (c, next) => {
    const { incoming } = c.env
    const preconditions = about.isForHooks
      ? undefined
      : takePreconditions(incoming, about.isFenced === true)
    const takesQuery = () =>
      matchedRoutes(c).some(({ handler }) => descriptions.get(handler)?.query !== undefined)
    if (incoming.url!.includes('?') && !takesQuery()) refuseQuery(incoming.url!)
    if (preconditions) c.set('guard', await guardOf(c.get('node'), preconditions))
    await next()
  }
  const answers = answer && { 200: { description: 'The answer.', content: jsonOf(answer) } }
  return describes(identify, { needs: need, ...(answers && { answers }), ...about })
}

export function jsonBody<Result, Options>(
  c: Context<Env>,
  reader: Reader<Options, Result>,
  options: Options,
): Promise<Result> {
  const node = c.get('node')
  const { headers } = c.env.incoming
  return readJsonBody(node, { headers, body: () => readBody(node, c.env) }, reader, options)
}

/** `c.req.valid('json')` is the body. The example stands in the API description. */
export function json<Schema extends z.ZodType, Value = z.output<Schema>>(
  schema: Schema,
  example: z.input<Schema>,
  reader?: Reader<undefined, Value>,
): MiddlewareHandler<Env, string, { in: { json: z.input<Schema> }; out: { json: Value } }> {
  const name = reader === undefined ? nameOf(schema) : ''
  return describes(
    async (c, next) => {
      const value = await (reader === undefined
        ? jsonBody(c, SCHEMA_READER, name)
        : jsonBody(c, reader, undefined))
      c.req.addValidatedData('json', value as object)
      await next()
    },
    {
      body: jsonOf(schema, example),
      problems: [...READS_JSON, 'invalid_request'],
    },
  )
}

/** `c.req.valid('query')` has the parameters. A misspelt one is refused, not ignored. */
export function query<Schema extends z.ZodObject>(
  schema: Schema,
  example?: z.input<Schema>,
): MiddlewareHandler<
  Env,
  string,
  { in: { query: z.input<Schema> }; out: { query: z.output<Schema> } }
> {
  const read = queryReader(schema)
  return describes(
    (c, next) => {
      c.req.addValidatedData('query', read(c.env.incoming.url!))
      return next()
    },
    { query: { schema, example } },
  )
}

/** Describes parameters that only a page's script reads. Any query passes. */
export function unreadQuery(schema: z.ZodObject): MiddlewareHandler<Env> {
  return describes((_, next) => next(), { query: { schema, example: undefined } })
}

export function callerOf(
  { access }: Pick<Node, 'access'>,
  { headers: { authorization }, socket }: Env['Bindings']['incoming'],
  need: Need,
): Caller {
  if (need === 'nothing') return access.nobody
  const certificate = authorization === undefined ? certificateOf(socket) : null
  const caller = access.identify({ authorization, certificate })
  caller.needRoute(need)
  return caller
}

/** By method and path. A route consists of several middlewares, and each knows a part. */
export function operationsOf({ routes }: Routes): Operations {
  const operations: Record<string, Partial<Operation>> = {}
  for (const { method, path, handler } of routes) {
    const about = descriptions.get(handler)
    if (about === undefined) continue
    const before = operations[`${method} ${path}`]
    const problems = [...(before?.problems ?? []), ...(about.problems ?? [])]
    operations[`${method} ${path}`] = { ...before, ...about, problems }
  }
  return operations as Operations
}
