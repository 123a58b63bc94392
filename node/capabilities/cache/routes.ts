// The HTTP routes of the cache. They check each request and pass it to cache-service.ts.

import { Hono } from 'hono'
import {
  type CacheInvalidateAnswer,
  type CacheSetAnswer,
  type CacheWatchAnswer,
  cacheGetAnswerSchema,
  cacheGetQuerySchema,
  cacheInvalidateAnswerSchema,
  cacheInvalidateRequestSchema,
  cacheSetAnswerSchema,
  cacheSetQuerySchema,
  cacheSetRequestSchema,
  cacheWatchAnswerSchema,
  cacheWatchRequestSchema,
} from '../../../client/contract/api/cache.ts'
import { answerJson } from '../../front/http/answer.ts'
import { type Env, onGone } from '../../front/http/env.ts'
import { WRITES } from '../../front/http/openapi/operation.ts'
import { badParameter } from '../../front/http/query.ts'
import { json, query, route } from '../../front/http/route.ts'
import { mustHold } from '../locks/index.ts'
import { SET_READER } from './bodies.ts'
import type { CacheService } from './cache-service.ts'
import type { Found } from './ops.ts'

export function cacheRoutes(service: CacheService) {
  return new Hono<Env>()
    .post(
      '/cache/set',
      route('cache', {
        id: 'setCached',
        isFenced: true,
        summary: 'Write a value',
        description:
          'After the answer, no client reads an older value, at any node. With `if_version`, the value ' +
          'is written only if nobody else has written it in the meantime. A full cache deletes the ' +
          'values whose last write is the oldest.',
        answer: cacheSetAnswerSchema,
        problems: [
          ...WRITES,
          ...(['value_too_large', 'version_conflict', 'not_held'] as const),
          ...(['limit_reached', 'overloaded'] as const),
        ],
      }),
      query(cacheSetQuerySchema),
      json(cacheSetRequestSchema, { key: 'flags', value: { dark: true } }, SET_READER),
      async (c) => {
        const caller = c.get('caller')
        const guard = [...c.get('guard'), ...mustHold(c.req.valid('query').if_held, caller)]
        const asked = c.req.valid('json')
        const { key, text, client_id: client } = asked
        caller.need('cache', key, 'key')
        const ifVersion = asked.if_version ?? null
        const attempt = asked.attempt_id ?? null
        const wanted = { key, text, client, ttlMs: asked.ttl_ms ?? null, ifVersion, attempt }
        const { version, state } = await service.write(wanted, guard)
        return c.json<CacheSetAnswer>({ status: 'ok', key, version, state })
      },
    )
    .get(
      '/cache/get',
      route('cache', {
        id: 'getCached',
        isFenced: true,
        summary: 'Read a value, or get the right to write it',
        description:
          'If there is no value, the status is also 200. With `fill_ms`, one client in the whole ' +
          'cluster then gets the state E. It writes the value, with the `version` of this answer as ' +
          '`if_version`. All others wait for it.',
        answer: cacheGetAnswerSchema,
        problems: [
          'no_leader',
          'behind',
          'stopping',
          'rebuilding',
          'outcome_unknown',
          'limit_reached',
        ],
      }),
      query(cacheGetQuerySchema, { key: 'flags' }),
      async (c) => {
        const asked = c.req.valid('query')
        const { key, client_id: client, fill_ms: fillMs, wait_ms: waitMs, consistency } = asked
        const guard = c.get('guard')
        c.get('caller').need('cache', key, 'key')
        const isLocal = consistency === 'local'
        if (fillMs !== undefined && isLocal) {
          throw badParameter('fill_ms', 'cannot be used with consistency=local')
        }
        if (waitMs !== undefined && fillMs === undefined) {
          throw badParameter('wait_ms', 'needs fill_ms')
        }
        if (isLocal) return answerFound(key, await service.readLocal(key, client), service.nowMs)
        if (fillMs === undefined)
          return answerFound(key, await service.read(key, client, guard), service.nowMs)
        if (client === undefined) {
          throw badParameter(
            'fill_ms',
            'needs client_id, so that the node knows who may fill the key',
          )
        }
        const found = await service.readOrFill({ key, client, fillMs, waitMs }, guard, onGone(c))
        return answerFound(key, found, service.nowMs)
      },
    )
    .post(
      '/cache/invalidate',
      route('cache', {
        id: 'invalidateCached',
        isFenced: true,
        summary: 'Give up a copy, or delete the value',
        description:
          'The next read of that client, or at that node, gets the value from the cluster again.',
        answer: cacheInvalidateAnswerSchema,
        problems: [...WRITES, 'overloaded'],
      }),
      json(cacheInvalidateRequestSchema, { key: 'flags' }),
      async (c) => {
        const { key, client_id: client, everywhere } = c.req.valid('json')
        c.get('caller').need('cache', key, 'key')
        if (everywhere) await service.delete(key, client, c.get('guard'))
        else await service.drop(key, client, c.get('guard'))
        return c.json<CacheInvalidateAnswer>({ status: 'ok', key, state: 'I' })
      },
    )
    .post(
      '/cache/watch',
      route('cache', {
        id: 'watchCached',
        isFenced: true,
        summary: 'Keep copies in the memory of a client',
        description:
          'A client that calls this again and again has a lease. It may keep the values of `GET ' +
          '/cache/get` with its client_id in its own memory, until an answer here lists them in ' +
          '`drop`, or until 90 % of the lease are over. Writes wait for this, so nobody reads an old ' +
          'value after a new one. The client library does all of this.',
        answer: cacheWatchAnswerSchema,
        problems: WRITES,
      }),
      json(cacheWatchRequestSchema, {
        client_id: 'cli-1',
        dropped: [{ key: 'flags', version: 1 }],
        wait_ms: 0,
      }),
      async (c) => {
        const { client_id, dropped, wait_ms, leaves } = c.req.valid('json')
        for (const [index, { key }] of dropped.entries()) {
          c.get('caller').need('cache', key, 'dropped', index)
        }
        const guard = c.get('guard')
        const { drop, leaseMs } = await service.watch(client_id, dropped, wait_ms, leaves, guard)
        return c.json<CacheWatchAnswer>({ drop, lease_ms: leaseMs })
      },
    )
}

/** The stored text of the value goes into the answer as it is. */
function answerFound(key: string, found: Found, nowMs: number): Response {
  const { text: valueAsJson, version, state, expiresAt } = found
  const status = valueAsJson === null ? 'miss' : 'hit'
  const expiresInMs = expiresAt === null ? null : Math.max(0, expiresAt - nowMs)
  const head = JSON.stringify({ status, key }).slice(0, -1)
  const tail = JSON.stringify({ version, state, expires_in_ms: expiresInMs }).slice(1)
  return answerJson(`${head},"value":${valueAsJson},${tail}`)
}
