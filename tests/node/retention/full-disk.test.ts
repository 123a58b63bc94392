// A node whose disk is too full for log entries learns what is forgotten from the leader's reports.

import { beforeEach, expect, test } from 'vitest'
import { startNodes, type TestNode } from '../harness.ts'
import {
  changeRule,
  forget,
  idsIn,
  MINUTE_MS,
  pass,
  publish,
  purge,
  rulesOf,
  send,
  useNewestFormat,
} from './tools.ts'

let leader: TestNode
let other: TestNode
let full: TestNode

beforeEach(async () => {
  ;[leader, other, full] = (await startNodes(3)) as [TestNode, TestNode, TestNode]
  await useNewestFormat([leader, other, full])
  await publish(leader, 'logs', 'old')
  await publish(leader, 'orders', 'order')
  await send(leader, 'PUT', '/queue/groups', { topic: 'orders' })
  await full.replica.settle()
  full.replica.diskLow = true
  full.replica.pauseApply()
  await publish(leader, 'logs', 'missed')
})

async function exchangeReports(from = leader, name = 'n1') {
  for (let time = 0; time < 3; time += 1) {
    await pass([leader, other], 1_000)
    from.view.hear('n3', full.told.at(-1)!)
    full.view.hear(name, from.told.at(-1)!)
  }
}

async function contentOf({ machine }: TestNode): Promise<string> {
  return Buffer.from((await machine.readChunk(machine.offer(), 0, 1_000_000)).data).toString()
}

test('a rule hides and purges there, and the node is equal to the others afterwards', async () => {
  await changeRule(leader, { topic: 'logs', max_age_sec: 60 })
  await pass([leader, other], 2 * MINUTE_MS)
  await exchangeReports()
  await purge(full)

  expect(await idsIn(full)).toEqual(['order'])
  expect(await rulesOf(full)).toMatchObject([{ topic: 'logs', forgotten_to: 2 }])
  expect(await contentOf(full)).not.toContain('about old')
  full.machine.cuts.borrowed.clear() // as after a restart
  expect([await full.machine.scrub(), await idsIn(full)]).toEqual([true, ['order']])

  full.replica.resumeApply()
  await full.replica.settle()
  const digests = [leader, full].map(({ machine }) => machine.digestsAt(machine.appliedIndex))
  expect(digests[1]).toEqual(digests[0])
})

test('an erased topic makes room there; until it has the erasure, the node shows no events', async () => {
  await forget(leader, { topic: 'logs' })
  await exchangeReports()
  await purge(full)

  expect(await contentOf(full)).not.toContain('about old')
  expect((await full.request('/events/orders/order')).body).toMatchObject({
    status: 503,
    code: 'behind',
  })
  expect((await full.request('/metrics')).status).toBe(200)

  full.replica.resumeApply()
  await full.replica.settle()
  expect(await idsIn(full)).toEqual(['order'])
})

test('it takes the word of no node but its leader', async () => {
  await forget(leader, { topic: 'logs' })
  await exchangeReports(leader, 'n2')

  expect(await idsIn(full)).toEqual(['old', 'order'])
})

test('it also learns what a rule has forgotten before its exceptions changed', async () => {
  await changeRule(leader, { topic: '**', max_age_sec: 60, add_except: ['orders'] })
  await pass([leader, other], 2 * MINUTE_MS)
  await changeRule(leader, { topic: '**', add_except: ['logs'] })
  await exchangeReports()

  expect(await idsIn(full)).toEqual(['order'])
})
