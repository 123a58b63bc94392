// What the command `forget` and imports need of a node: counts, ids with positions, and which ids are forgotten.

import { beforeEach, expect, test } from 'vitest'
import { startNode, type TestNode } from '../../harness.ts'
import {
  changeRule,
  forget,
  idsIn,
  publish,
  purge,
  untilIdsExpired,
  useNewestFormat,
} from './tools.ts'

let node: TestNode
beforeEach(async () => {
  node = await startNode()
  await useNewestFormat([node])
})

const preview = async (topic: string, after = '') =>
  (await node.request(`/forget/preview?topic=${encodeURIComponent(topic)}${after}`)).body

async function expireIds(topic: string, position: number): Promise<void> {
  await changeRule(node, { topic, max_age_sec: 60, max_id_age_sec: 60 })
  await untilIdsExpired(node, position)
  await changeRule(node, { topic, remove: true })
  await purge(node)
}

test('a preview has the topics of the erasure and those below, and no namesakes', async () => {
  for (const topic of ['c', 'c.1', 'c.1.a', 'c/1/b', 'c.10', 'c.10.a', 'cc.1.a', '/c/1/a'])
    await publish(node, topic, 'x', 'y')
  const two = (...topics: string[]) => topics.map((topic) => ({ topic, events: 2 }))

  expect(await preview('c.1')).toEqual({
    topics: two('c.1'),
    below: two('c.1.a', 'c/1/b'),
    next: null,
  })
  expect(await preview('c.1.**')).toMatchObject({ topics: two('c.1', 'c.1.a', 'c/1/b'), below: [] })
  expect(await preview('*.1')).toMatchObject({
    topics: two('c.1'),
    below: two('/c/1/a', 'c.1.a', 'c/1/b', 'cc.1.a'),
  })
  expect(await preview('/c/1')).toMatchObject({ topics: [], below: two('/c/1/a') })
  expect(await preview('c.2')).toEqual({ topics: [], below: [], next: null })
})

test('a preview leaves out what is forgotten in any way, before and after the purge', async () => {
  await publish(node, 'c', 'a', 'b')
  await publish(node, 'c.x', 'a')
  await forget(node, { ids: [{ topic: 'c', event_id: 'a' }] })
  await forget(node, { topic: 'c.**' })
  await publish(node, 'c', 'd', 'e', 'f')
  await forget(node, { ids: [{ topic: 'c', event_id: 'e' }] })
  const left = { topics: [{ topic: 'c', events: 2 }], below: [], next: null }

  expect(await preview('c')).toEqual(left)
  await purge(node)
  expect(await preview('c')).toEqual(left)
  await expireIds('c', 6)
  expect((await preview('c')).topics).toEqual([{ topic: 'c', events: 0 }])
})

test('the pages of a preview have each topic once', async () => {
  const names = Array.from({ length: 1_001 }, (_, number) => `c.${1_000 + number}`)
  for (const part of [names.slice(0, 500), names.slice(500)])
    await node.publish(part.map((topic) => ({ topic, event_id: 'a' })))

  const first = await preview('c.*')
  const second = await preview('c.*', `&after=${first.next}`)

  expect([...first.topics, ...second.topics].map(({ topic }) => topic)).toEqual(names)
  expect(second.next).toBeNull()
})

test('an id with a position erases only the event that has both, and can be repeated', async () => {
  await publish(node, 't', 'a', 'b', 'c')
  const ids = [
    { topic: 't', event_id: 'a', position: 1 },
    { topic: 't', event_id: 'c' },
    { topic: 't', event_id: 'a', position: 2 },
    { topic: 'other', event_id: 'b', position: 2 },
    { topic: 't', event_id: 'b', position: 9 },
  ]
  const positions = async () =>
    (await forget(node, { ids })).body.results.map(({ position }) => position)

  expect(await positions()).toEqual([1, 3, null, null, null])
  await purge(node)
  expect(await positions()).toEqual([1, 3, null, null, null])
  expect(await idsIn(node)).toEqual(['b'])
})

test('an id with its old position spares the event that has taken the id after it expired', async () => {
  await publish(node, 't', 'a')
  await expireIds('t', 1)
  await publish(node, 't', 'a')

  await forget(node, { ids: [{ topic: 't', event_id: 'a', position: 1 }] })

  expect(await idsIn(node)).toEqual(['a'])
})

test('/publish and /seen say which ids are forgotten, but only to a client that asks', async () => {
  const ids = [
    { topic: 'one', event_id: 'a' },
    { topic: 'one', event_id: 'b' },
    { topic: 'all', event_id: 'a' },
  ]
  await node.publish(ids)
  await forget(node, { ids: [ids[1]] })
  await forget(node, { topic: 'all' })
  async function told(path: string, body: object, prefer: string) {
    const headers = { 'content-type': 'application/json', prefer }
    const reply = await node.request(path, { method: 'POST', headers, body: JSON.stringify(body) })
    return reply.body.results.map(({ forgotten }) => forgotten)
  }

  for (const round of ['before the purge', 'after it']) {
    const all = [{ topic: 'all', event_id: round }, ...ids]
    const wanted = [undefined, undefined, true, true]
    expect(await told('/seen', { ids: all }, 'wait=1, tell-forgotten'), round).toEqual(wanted)
    expect(await told('/publish', all, 'tell-forgotten'), round).toEqual(wanted)
    expect(await told('/publish', all, 'wait=1'), round).not.toContain(true)
    expect(await told('/seen', { ids: all }, 'wait=1'), round).not.toContain(true)
    await purge(node)
  }
})
