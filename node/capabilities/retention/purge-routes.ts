// The HTTP route that tells whether erased content has left the files of all members.

import { Hono } from 'hono'
import {
  type PurgeAnswer,
  purgeAnswerSchema,
  purgeRequestSchema,
} from '../../../client/contract/api/purge.ts'
import { SekaliError } from '../../../client/errors.ts'
import type { Node } from '../../front/api.ts'
import type { Env } from '../../front/http/env.ts'
import { WRITES } from '../../front/http/openapi/operation.ts'
import { json, route } from '../../front/http/route.ts'
import { waitForEarlierWrites } from '../../front/http/wait.ts'
import type { PurgeReports } from './purge-reports.ts'
import type { RetentionService } from './retention-service.ts'

export function purgeRoutes(
  node: Node,
  service: RetentionService,
  reports: PurgeReports,
): Hono<Env> {
  const { backend } = node
  return new Hono<Env>().post(
    '/purge',
    route('forget', {
      id: 'purge',
      summary: 'Ask whether erased content has left all files',
      description:
        'Makes all members erase their Raft logs now, and returns how far each has come. ' +
        'Repeat the request with `index` until every member is `done`. It forgets no event.',
      answer: purgeAnswerSchema,
      problems: WRITES,
    }),
    json(purgeRequestSchema, {}),
    async (c) => {
      const { index } = c.req.valid('json')
      const applied = (): number => backend.standing().appliedIndex
      if (index === undefined || index > applied())
        await waitForEarlierWrites(backend, node.monotonicMs() + node.publishDeadlineMs)
      if (index === undefined) await service.hurryRules([])
      if (index !== undefined && index > applied())
        throw new SekaliError('invalid_request', `index: the log ends at ${applied()}`, {
          field: 'index',
        })
      return c.json<PurgeAnswer>(reports.ask(index ?? applied()))
    },
  )
}
