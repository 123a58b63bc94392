// The routes that clients call thousands of times per second. Their handlers get plain values instead
// of a Hono context. So the same handlers can answer the requests that repeated.ts takes before Hono.

import type { IncomingHttpHeaders, IncomingMessage } from 'node:http'
import type { Handler } from 'hono'
import { routePath } from 'hono/route'
import type { Caller, Need } from '../access/caller.ts'
import type { Node, OnGone } from '../api.ts'
import { codeOf } from '../metrics/request-meter.ts'
import { type Answer, responseOf } from './answer.ts'
import { readBody } from './body.ts'
import { type Env, type Guard, onGone } from './env.ts'
import { refusal } from './problems.ts'
import { onRepeat, type Repeated } from './repeated.ts'
import { callerOf } from './route.ts'

interface Head<Query> {
  readonly headers: IncomingHttpHeaders
  readonly rawHeaders: readonly string[]
  readonly query: Query
  readonly guard: Guard
}

export interface HotRequest<Query = unknown> extends Head<Query> {
  readonly caller: Caller
  /** Reads the whole body, within the limits of this node. */
  readonly body: () => Promise<Uint8Array>
  readonly onGone: OnGone
}

export type HotHandler<Query = unknown> = (request: HotRequest<Query>) => Promise<Answer>

export function hot<Query>(
  handle: HotHandler<Query>,
): Handler<Env, string, { in: { query: unknown }; out: { query: Query } }> {
  return async (c) => {
    const node = c.get('node')
    const { headers, rawHeaders } = c.env.incoming
    const head = { headers, rawHeaders, query: c.req.valid('query'), guard: c.get('guard') }
    onRepeat(
      c.env.incoming,
      answerRepeated(node, c.env.incoming, c.get('need'), routePath(c, -1), head, handle),
    )
    const body = () => readBody(node, c.env)
    return responseOf(await handle({ ...head, caller: c.get('caller'), body, onGone: onGone(c) }))
  }
}

/** Does what the middlewares do for other requests. */
function answerRepeated<Query>(
  node: Node,
  incoming: IncomingMessage,
  need: Need,
  path: string,
  { headers, rawHeaders, query, guard }: Head<Query>,
  handle: HotHandler<Query>,
): (repeated: Repeated) => Promise<Answer> {
  const meter = node.requests.of(path, 'POST')
  return async ({ body, onGone }) => {
    const startMs = node.monotonicMs()
    let answer: Answer
    try {
      // The token can have ended since the first request.
      const caller = callerOf(node, incoming, need)
      answer = await handle({ headers, rawHeaders, query, guard, body, onGone, caller })
    } catch (error) {
      node.requests.problem(codeOf(error))
      answer = refusal(node, error, path)
    }
    meter.observe(answer.status ?? 200, node.monotonicMs() - startMs)
    return answer
  }
}
