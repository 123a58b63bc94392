// Audit lines: one for each request that has deleted something or may have, and none for others.
// Those of members are tested with their routes.

import { expect, test, vi } from 'vitest'
import { SekaliError } from '../../../../client/errors.ts'
import { AUDIT_LIST_BYTES_MAX } from '../../../../node/front/access/audit.ts'
import { useNewestFormat } from '../../capabilities/retention/tools.ts'
import { PUBLISH_DEADLINE_MS, startNode, turnsUntil } from '../../harness.ts'
import { admit } from './clients.ts'

const ALL = ['**']
const JOBS = { topic: 'jobs', group: 'default' }
const RULE = { topic: 'jobs', max_age_sec: 3_600 }

/** The group has a dead message at position 1, a held one at 2, and a waiting one at 3. */
async function start() {
  const node = await startNode()
  await useNewestFormat([node])
  const clients = admit(node, {
    ana: { publish: ALL, read: ALL, work: ALL, forget: ['jobs', 'long.**'] },
    stranger: { work: ['other'], forget: ['other'] },
  })
  const { ana } = clients
  const events = ['a', 'b', 'c'].map((id) => ({ topic: 'jobs', event_id: id, payload: { id } }))
  await ana('POST /publish', events)
  await ana('PUT /queue/groups', { ...JOBS, max_deliveries: 1 })
  const { token } = (await ana('POST /queue/consume', JOBS)).body
  await ana('POST /queue/nack', { ...JOBS, token })
  await ana('POST /queue/consume', JOBS)
  return { node, ...clients }
}

const byId = (event_id: string, topic = 'jobs') => ({ topic, event_id })

const REQUESTS = [
  ['POST /forget', { topic: 'jobs' }, { audit: 'erase', topic: 'jobs', forgotten_to: 3 }],
  [
    'POST /forget',
    { ids: [byId('b'), byId('none', 'long.1')] },
    { audit: 'erase', ids: 2, topics: ['jobs'], positions: [2] },
  ],
  ['POST /retention/change', RULE, { audit: 'change_rule', ...RULE }],
  [
    'PUT /retention',
    { rules: [RULE] },
    { audit: 'set_rules', rules: [RULE], within: ['jobs', 'long.**'] },
  ],
  ['POST /queue/discard', { ...JOBS, id: 'c' }, { audit: 'discard', ...JOBS, positions: [3] }],
  [
    'POST /queue/ack',
    { ...JOBS, positions: [1, 2] },
    { audit: 'discard', ...JOBS, positions: [1] },
  ],
  ['DELETE /queue/groups?topic=jobs', undefined, { audit: 'remove_group', ...JOBS }],
] as const

test.each(REQUESTS)('%s %j leaves one line, unless it is refused', async (route, body, line) => {
  const { node, ana, stranger } = await start()

  expect((await stranger(route, body)).status).toBe(403)
  vi.spyOn(node.backend, 'request').mockRejectedValueOnce(new SekaliError('no_leader', 'none'))
  expect((await ana(route, body)).body.code).toBe('no_leader')
  vi.restoreAllMocks()
  expect((await ana(route, body)).status).toBe(200)

  expect(node.audits).toEqual([{ client: 'ana', outcome: 'done', ...line }])
})

test.each(REQUESTS)('%s %j says so if its outcome is unknown', async (route, body, { audit }) => {
  const { node, ana } = await start()
  node.sequencer.stall()

  const reply = ana(route, body)
  await turnsUntil(() => node.sequencer.pending > 0)
  node.clock.advance(PUBLISH_DEADLINE_MS)

  expect((await reply).body.code).toBe('outcome_unknown')
  expect(node.audits).toMatchObject([{ audit, client: 'ana', outcome: 'unknown' }])
})

test('previews, ordinary acks and the removal of no group leave no line', async () => {
  const { node, ana } = await start()

  const replies = [
    await ana('POST /retention/change?dry_run=1', RULE),
    await ana('PUT /retention?dry_run=1', { rules: [RULE] }),
    await ana('POST /queue/ack', { ...JOBS, id: 'b' }),
    await ana('DELETE /queue/groups?topic=jobs&group=none'),
  ]

  expect(replies.map(({ status }) => status)).toEqual([200, 200, 200, 200])
  expect(node.audits).toEqual([])
})

test('an erasure that is refused half way is no refusal, and its lists stay short', async () => {
  const { node, ana } = await start()
  const ids = Array.from({ length: 600 }, (_, at) => byId('a', `long.${at}.${'x'.repeat(240)}`))
  await ana('POST /publish', ids)
  const request = node.backend.request.bind(node.backend)
  vi.spyOn(node.backend, 'request')
    .mockImplementationOnce(request)
    .mockRejectedValueOnce(new SekaliError('no_leader', 'it had no effect'))

  const { body } = await ana('POST /forget', { ids })

  expect(body.code).toBe('outcome_unknown')
  expect((await ana(`GET /events/${ids[0]!.topic}/a`)).status).toBe(410)
  expect((await ana(`GET /events/${ids.at(-1)!.topic}/a`)).status).toBe(200)
  expect(node.audits).toMatchObject([{ audit: 'erase', outcome: 'unknown', ids: 600 }])
  const { topics, topics_left_out } = node.audits[0] as { topics: []; topics_left_out: number }
  expect(topics.length + topics_left_out).toBe(600)
  expect(JSON.stringify(topics).length).toBeLessThanOrEqual(AUDIT_LIST_BYTES_MAX + 1)
})
