// The HTTP route that counts what the erasure of a topic would cover. It reads no content, so the right
// to forget is enough.

import { Hono } from 'hono'
import {
  type ForgetPreviewPage,
  forgetPreviewQuerySchema,
  forgetPreviewSchema,
} from '../../../client/contract/api/retention.ts'
import type { Node } from '../../front/api.ts'
import type { Env } from '../../front/http/env.ts'
import { query, route } from '../../front/http/route.ts'
import { waitUntilFresh } from '../../front/http/wait.ts'
import { levelsOf, TopicPattern } from '../../util/topic-pattern.ts'

const PREVIEW_TOPICS_MAX = 1_000

export function forgetPreviewRoutes(node: Node): Hono<Env> {
  return new Hono<Env>().get(
    '/forget/preview',
    route('forget', {
      id: 'previewForget',
      summary: 'Count the events that the erasure of a topic would forget',
      description:
        'Changes nothing, and sees all that was stored before the request. It also lists the topics below, as far as ' +
        'the client may forget or read them. Send `next` as `after` until it is null.',
      answer: forgetPreviewSchema,
      problems: ['no_leader', 'behind', 'rebuilding', 'other_shard'],
    }),
    query(forgetPreviewQuerySchema, { topic: 'customers.4711' }),
    async (c) => {
      const { topic, after = null } = c.req.valid('query')
      const caller = c.get('caller')
      caller.need('forget', topic, 'topic')
      const maySee = (name: string): boolean =>
        caller.may('forget', name) || caller.may('read', name)
      const erased = new TopicPattern(topic)
      await waitUntilFresh(node, { consistency: 'linearizable' })
      const found = await node.backend.events.keptTopics({
        prefix: prefixOf(erased),
        after,
        limit: PREVIEW_TOPICS_MAX,
        isWanted: (name) => erased.matches(name) || (isBelow(name, erased) && maySee(name)),
      })
      return c.json<ForgetPreviewPage>({
        topics: found.filter((one) => erased.matches(one.topic)),
        below: found.filter((one) => !erased.matches(one.topic) && one.events > 0),
        next: found.length === PREVIEW_TOPICS_MAX ? found.at(-1)!.topic : null,
      })
    },
  )
}

/** Only the first level is a prefix of all names, because either `.` or `/` may follow it. */
function prefixOf({ text, fixed: [first = '*'] }: TopicPattern): string {
  if (first === '*') return ''
  return text.startsWith('/') ? `/${first}` : first
}

/** For a name with the prefix of the pattern. */
function isBelow(name: string, { fixed, text }: TopicPattern): boolean {
  if (text.startsWith('/') && !name.startsWith('/')) return false
  const levels = levelsOf(name)
  return levels.length > fixed.length && fixed.every((one, at) => one === '*' || one === levels[at])
}
