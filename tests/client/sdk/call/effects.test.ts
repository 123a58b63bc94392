// What the error of a call says about its effect, after the response to its first attempt was lost.

import { expect, test } from 'vitest'
import type { Sekali } from '../../../../client/index.ts'
import { A, World } from '../world.ts'

const RULE = { topic: 'logs', max_age_sec: 60 }

async function failureOf(call: (client: Sekali) => Promise<unknown>): Promise<unknown> {
  const world = new World()
  world.script(A, 'losesConnection', { code: 'no_leader' })
  return world.failure(call(world.client({ nodes: A, deadlineMs: 1_000 }, () => 0.5)))
}

test.each<[string, (client: Sekali) => Promise<unknown>]>([
  ['changeRule', ({ retention }) => retention.changeRule(RULE)],
  ['setRules', ({ retention }) => retention.setRules([RULE])],
  ['forget', ({ retention }) => retention.forget({ topic: 'logs' })],
  ['cache.set', (client) => client.cache().set('k', 1)],
  ['cache.delete', (client) => client.cache().delete('k')],
  ['lock', (client) => client.lock('l')],
])('%s may have had an effect', async (_, call) => {
  expect(await failureOf(call)).toMatchObject({
    code: 'outcome_unknown',
    message: expect.stringContaining('the call may or may not have taken effect'),
  })
})

test('only a publish speaks of events', async () => {
  expect(await failureOf((client) => client.publish({ topic: 't', event_id: '1' }))).toMatchObject({
    message: expect.stringContaining('the events may or may not be stored'),
  })
})

test.each<[string, (client: Sekali) => Promise<unknown>]>([
  ['a dry run of changeRule', ({ retention }) => retention.changeRule(RULE, { dryRun: true })],
  ['a dry run of setRules', ({ retention }) => retention.setRules([RULE], { dryRun: true })],
  ['rules', ({ retention }) => retention.rules()],
  ['seen', (client) => client.seen([{ topic: 'logs', event_id: '1' }])],
])('%s has had none', async (_, call) => {
  expect(await failureOf(call)).toMatchObject({ code: 'no_leader' })
})
