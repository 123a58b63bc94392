// The HTTP routes of locks. lock-machine.ts decides who gets a lock.

import { Hono } from 'hono'
import {
  type AcquireAnswer,
  acquireAnswerSchema,
  acquireRequestSchema,
  type LocksAnswer,
  locksAnswerSchema,
  locksQuerySchema,
  type ReleaseAnswer,
  type RenewAnswer,
  releaseAnswerSchema,
  releaseRequestSchema,
  renewAnswerSchema,
  renewRequestSchema,
} from '../../../client/contract/api/locks.ts'
import type { Node } from '../../front/api.ts'
import { type Env, onGone } from '../../front/http/env.ts'
import { WRITES } from '../../front/http/openapi/operation.ts'
import { json, query, route } from '../../front/http/route.ts'
import { refuseIfUnreadable, waitForEarlierWrites } from '../../front/http/wait.ts'
import type { LockService } from './lock-service.ts'
import { lockPage, locksPage } from './page.ts'

export function locksRoutes(node: Node, service: LockService) {
  const { machine } = service
  return new Hono<Env>()
    .post(
      '/locks/acquire',
      route('lock', {
        id: 'acquireLock',
        isFenced: true,
        summary: 'Take a lock, or wait in the line for it',
        description:
          'Clients get the lock in the order of their requests. Readers share a lock, but they do not ' +
          'pass a waiting writer. You can safely repeat a request, at any node: you get the same token ' +
          'or keep your place. If a client already reads and asks for the exclusive lock, it goes ' +
          'first. If the connection closes, the wait ends.',
        answer: acquireAnswerSchema,
        problems: [...WRITES, 'locked', 'deadlock', 'limit_reached'],
      }),
      json(acquireRequestSchema, { resource: 'res-A', client_id: 'cli-1', mode: 'exclusive' }),
      async (c) => {
        const { resource, client_id, mode, ttl_ms: ttlMs, wait_ms: waitMs } = c.req.valid('json')
        c.get('caller').need('lock', resource, 'resource')
        const wanted = { resource, client: client_id, mode, ttlMs, waitMs }
        const authorize = () => c.get('caller').needStill('lock', resource, 'resource')
        const held = await service.acquire(wanted, c.get('guard'), onGone(c), authorize)
        return c.json<AcquireAnswer>({
          status: 'ok',
          resource,
          client_id,
          mode: held.mode,
          token: held.token,
          ttl_ms: held.ttlMs,
          deadlocks: [],
          lock_table: { [resource]: held.lock },
        })
      },
    )
    .post(
      '/locks/renew',
      route('lock', {
        id: 'renewLocks',
        summary: 'Renew locks for their ttl_ms',
        description:
          'One call can renew all locks of a process. A lock that has ended cannot be renewed.',
        answer: renewAnswerSchema,
        problems: WRITES,
      }),
      json(renewRequestSchema, { tokens: [1, 99] }),
      async (c) => {
        const { tokens } = c.req.valid('json')
        for (const [index, token] of tokens.entries()) {
          const place = machine.lines.get(token)
          if (place !== undefined)
            c.get('caller').needByToken('lock', place.resource, 'tokens', index)
        }
        return c.json<RenewAnswer>(await service.renew(tokens))
      },
    )
    .get(
      '/locks/state',
      route('lock', {
        id: 'listLocks',
        summary: 'Who holds which lock, and who waits for whom',
        description: 'By the names of the resources; the same on every node.',
        answer: locksAnswerSchema,
        problems: ['no_leader', 'behind', 'rebuilding'],
      }),
      query(locksQuerySchema, { limit: 10 }),
      async (c) => {
        const { resource, after, limit, consistency } = c.req.valid('query')
        c.get('caller').need('lock', resource ?? '**', 'resource')
        if (consistency === 'linearizable') {
          await waitForEarlierWrites(node.backend, node.monotonicMs() + node.publishDeadlineMs)
        } else await refuseIfUnreadable(node)
        return c.json<LocksAnswer>(
          resource === undefined ? locksPage(machine, after, limit) : lockPage(machine, resource),
        )
      },
    )
    .post(
      '/locks/release',
      route('lock', {
        id: 'releaseLock',
        isFenced: true,
        summary: 'Release a lock',
        description:
          'The next client gets the lock at once. Without a token, the client also stops waiting for ' +
          'the lock.',
        answer: releaseAnswerSchema,
        problems: [...WRITES, 'not_held'],
      }),
      json(releaseRequestSchema, { resource: 'res-A', client_id: 'cli-1' }),
      async (c) => {
        const { resource, client_id, token } = c.req.valid('json')
        c.get('caller').need('lock', resource, 'resource')
        const { released, lock } = await service.release(resource, client_id, token, c.get('guard'))
        return c.json<ReleaseAnswer>({ status: 'ok', released, lock_table: { [resource]: lock } })
      },
    )
}
