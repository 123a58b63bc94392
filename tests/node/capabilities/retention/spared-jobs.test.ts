// Rules and consumer groups on one node, through the routes.

import { beforeEach, expect, test } from 'vitest'
import { startNode, type TestNode } from '../../harness.ts'
import {
  changeRule,
  idsIn,
  MINUTE_MS,
  pass,
  publish,
  purge,
  rulesOf,
  send,
  setRules,
  useNewestFormat,
} from './tools.ts'

const MIB = 1024 * 1024
const HOUR_SEC = 3_600
let node: TestNode

beforeEach(async () => {
  node = await startNode()
  await useNewestFormat([node])
})

async function queue(route: string, body: object = {}, method = 'POST') {
  const reply = await send(node, method, `/queue/${route}`, { topic: 'mails', ...body })
  expect(reply.status, reply.text).toBe(200)
  return reply.body
}
const setUp = (settings = {}) => queue('groups', settings, 'PUT')
const take = (max = 1) => queue('consume', { max, visibility_timeout_sec: HOUR_SEC })
const finish = async (max: number) => queue('ack', { token: (await take(max)).token })
const fail = async (how: object) => queue('nack', { token: (await take()).token, ...how })
const mails = () => idsIn(node, '?topic=mails')

/** While a lease runs, a node is not ready right after a jump of time. */
async function minutes(count: number): Promise<void> {
  await pass([node], count * MINUTE_MS)
  await pass([node], 400)
}

async function logs(...ids: string[]): Promise<void> {
  for (const event_id of ids)
    await node.publish({ topic: 'logs', event_id, payload: { text: 'x'.repeat(400_000) } })
}

const STATES = {
  unread: async () => {},
  waiting: async () => fail({ mode: 'release' }),
  held: () => take(),
  retrying: () => fail({ delay_sec: HOUR_SEC }),
}

test.for(Object.keys(STATES))('an age limit stops before a job that is %s', async (state) => {
  await setUp()
  await publish(node, 'mails', 'done')
  await finish(1)
  await publish(node, 'mails', 'open')
  await publish(node, 'logs', 'line')
  await STATES[state]()

  await changeRule(node, { topic: '**', max_age_sec: 60, max_id_age_sec: 60 })
  await minutes(3)
  await purge(node)

  expect(await idsIn(node)).toEqual(['open'])
  expect((await node.request('/queue/groups')).body.groups).toMatchObject([{ forgotten: 0 }])
})

test('a batch is cut between its finished and its parked jobs, and the rest goes when it is done', async () => {
  await setUp({ fair: true })
  await publish(node, 'mails', '1', '2', '3', '4', '5')
  await finish(2)
  await changeRule(node, { topic: 'mails', max_age_sec: 60, max_id_age_sec: 60 })
  const [{ kept_bytes }] = await rulesOf(node)
  await minutes(3)
  await purge(node)
  expect(await mails()).toEqual(['3', '4', '5'])
  expect((await rulesOf(node))[0].spared_bytes).toBe((3 / 5) * kept_bytes)
  expect((await publish(node, 'mails', '2', '3')).body.results).toMatchObject([
    { outcome: 'accepted' },
    { outcome: 'duplicate' },
  ])

  await finish(3)
  await pass([node], 40_000)
  await purge(node)

  expect(await mails()).toEqual(['2'])
  expect(await node.machine.maintenance.scrub()).toBe(true)
})

test('a scheduled job stays although the group has passed it, but no new one may be due after the age limit', async () => {
  const later = { topic: 'mails', event_id: 'later', delay_sec: HOUR_SEC }
  await setUp()
  await node.publish(later)
  await changeRule(node, { topic: 'mails', max_age_sec: 60 })
  expect((await node.publish({ ...later, event_id: 'new' })).body.detail).toContain('too late')
  await publish(node, 'mails', 'now')
  await finish(1)

  await minutes(3)
  expect(await mails()).toEqual(['later', 'now'])
  await queue('discard', { positions: [1] })
  await minutes(1)
  expect(await mails()).toEqual([])
})

test('a size limit spares a dead letter and takes no more of other topics; an age limit takes it', async () => {
  await setUp()
  await node.publish({ topic: 'mails', event_id: 'dead', payload: { text: 'x'.repeat(900_000) } })
  await fail({ mode: 'dead' })
  await logs('1', '2', '3', '4')
  await changeRule(node, { topic: '**', max_bytes: MIB, max_age_sec: 600 })

  await minutes(3)
  expect(await idsIn(node)).toEqual(['dead', '3', '4'])
  const [{ waits_for, spared_bytes, kept_bytes, forgotten_to, due_to }] = await rulesOf(node)
  expect([forgotten_to, due_to]).toEqual([0, 3])
  expect(waits_for).toEqual([{ topic: 'mails', group: 'default', position: 1 }])
  expect([Math.floor(spared_bytes / 1e5), Math.floor(kept_bytes / 1e5)]).toEqual([9, 17])

  await minutes(10)
  expect(await idsIn(node)).toEqual([])
})

test('a rule names the group that it waits for, writes nothing meanwhile, and goes on when that is removed', async () => {
  const waiting = 'sekali_retention_rules_waiting{rule="**",topic="mails",group="default"} 1'
  await setUp()
  await setUp({ topic: 'idle.*' })
  await publish(node, 'mails', 'open')
  await publish(node, 'logs', 'line')
  await changeRule(node, { topic: '**', max_age_sec: 60 })
  await minutes(3)
  const { appliedIndex } = node.machine

  await minutes(3)
  expect(node.machine.appliedIndex).toBe(appliedIndex)
  expect((await rulesOf(node))[0].waits_for).toEqual([
    { topic: 'mails', group: 'default', position: 1 },
  ])
  expect((await node.request('/metrics')).text).toContain(waiting)

  await node.request('/queue/groups?topic=mails', { method: 'DELETE' })
  expect((await node.request('/metrics')).text).not.toContain(waiting)
  await minutes(1)
  expect(await rulesOf(node)).toMatchObject([{ forgotten_to: 2, kept_bytes: 0 }])
})

test('a rule that is made longer does not delete what it had only waited for', async () => {
  await setUp()
  await publish(node, 'mails', 'open')
  await changeRule(node, { topic: 'mails', max_age_sec: 60 })
  await minutes(3)

  await changeRule(node, { topic: 'mails', max_age_sec: HOUR_SEC })
  await finish(1)
  await minutes(3)

  expect(await mails()).toEqual(['open'])
})

test('also_unfinished deletes jobs, and a list of rules without the field keeps it', async () => {
  await setUp()
  await publish(node, 'mails', 'open')
  await changeRule(node, { topic: 'mails', max_age_sec: 90, also_unfinished: true })
  await setRules(node, { topic: 'mails', max_age_sec: 60 })

  await minutes(3)

  expect(await mails()).toEqual([])
  const { before, after } = (await changeRule(node, { topic: 'mails', also_unfinished: false }))
    .body
  expect([before.also_unfinished, after.also_unfinished]).toEqual([true, undefined])
})

test('a preview counts the dead letters, and leaves out what is spared', async () => {
  await setUp()
  await publish(node, 'mails', 'done', 'dead', 'open')
  await finish(1)
  await fail({ mode: 'dead' })
  await node.publish({ topic: 'mails', event_id: 'later', delay_sec: HOUR_SEC })
  await publish(node, 'logs', 'line')
  await minutes(3)
  const preview = async (more = {}) =>
    (await changeRule(node, { topic: '**', max_age_sec: 60, ...more }, '?dry_run=1')).body.after

  const sparing = await preview()
  const ruthless = await preview({ also_unfinished: true })

  expect(sparing.waits_for).toEqual([{ topic: 'mails', group: 'default', position: 3 }])
  expect(sparing.would_forget).toMatchObject({ events: 3, dead: 1, more: false })
  expect(Object.keys(sparing.would_forget)).not.toContain('scheduled')
  expect(Object.keys(sparing.would_forget)).not.toContain('unfinished')
  expect(ruthless.waits_for).toBeUndefined()
  expect(ruthless.would_forget).toMatchObject({ events: 5, dead: 1, unfinished: 2, scheduled: 1 })
})
