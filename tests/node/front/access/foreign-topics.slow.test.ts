// A response depends only on what its caller may read: two stores that differ in the names and the
// content of forbidden topics, but not in their positions, give the same responses.

import { expect, test } from 'vitest'
import { readClients } from '../../../../client/contract/files/clients-file.ts'
import { cursorText } from '../../../../client/contract/query/time-cursor.mjs'
import { hashToken } from '../../../../node/front/access/access.ts'
import fc from '../../../properties.ts'
import { send } from '../../capabilities/retention/tools.ts'
import { openNode } from '../../harness.ts'
import { OPERATIONS } from '../http/openapi/world.ts'

const VALUES = ['a', 'b', 'c', 'd']
const RANGE = 'since=2026-01-01T00:00:00Z&until=2026-01-01T00:00:04Z'
/** Two blocks with a summary, and some events without one. */
const BATCHES = 21
/** It claims that an unfinished scan has found three events, which are of another topic. */
const FORGED_CURSOR = cursorText({
  after: null,
  scan: { reached: 100 * BATCHES, upTo: null, found: [1, 2, 3] },
})

const value = fc.constantFrom(...VALUES)
const content = fc.record({ level: value, source: value, email: value, second: fc.nat(3) })
const foreign = fc.record({ content, padBytes: fc.constantFrom(0, 200) })
const eventOf = (first, event_id, { level, source, email, second }, pad = '') => ({
  ...{ topic: `${first}.${level}`, event_id, source, payload: { email, pad } },
  timestamp: `2026-01-01T00:00:0${second}Z`,
})

/** `own`: by batch, the shop's event in it. */
async function store(own, { content, padBytes }) {
  const node = await openNode()
  for (let batch = 0; batch < BATCHES; batch += 1) {
    const events = Array.from({ length: 100 }, (_, place) =>
      eventOf('clinic', `${content.email}${batch}-${place}`, content, 'x'.repeat(padBytes)),
    )
    if (batch in own) events[50] = eventOf('shop', `${batch}`, own[batch])
    await node.publish(events)
  }
  while (await node.machine.maintenance.pack());
  const topic = `clinic.${content.level}`
  const tokens = [
    (await send(node, 'POST', '/queue/consume', { topic })).body.token,
    (await send(node, 'POST', '/locks/acquire', { resource: topic, client_id: 'c' })).body.token,
  ]
  await send(node, 'POST', '/queue/consume', { topic: 'shop.jobs' })
  await send(node, 'POST', '/retention/change', { topic, max_age_sec: 86_400 })
  const rights = { read: ['shop.**'], work: ['shop.**'], lock: ['shop.**'] }
  const clients = [{ name: 'shop', tokens: [{ sha256: hashToken('t') }], ...rights }]
  node.api.access.replace(readClients(JSON.stringify({ clients })))
  return { node, tokens }
}

/** Every GET without parameters, searches with each filter, and the calls that take a token. */
async function responsesOf({ node, tokens }) {
  const filters = VALUES.flatMap((one) => [
    `topic=shop.**&where=email:${one}`,
    `topic=shop.**&source=${one}`,
    `topic=shop.**&contains=${one}`,
    `topic=shop.**&q=email:${one}+OR+host:${one}`,
    `topic=shop.${one}`,
    `topic=shop.${one}.**`,
  ])
  const narrowed = ['', '&q=-email:a', '&q=topic:cl*+OR+email:a', '&topic=*.b'].map(
    (filter) => `readable=true${filter}`,
  )
  const paths = [
    ...Object.keys(OPERATIONS).flatMap((route) => /^GET ([^:]+)$/.exec(route)?.[1] ?? []),
    `/events?readable=true&sort=time&after=${FORGED_CURSOR}`,
    ...[...filters, ...narrowed].flatMap((filter) => [
      ...['asc', 'desc'].map((order) => `/events?${filter}&order=${order}&limit=1`),
      `/events?${filter}&since=2026-01-01T00:00:02Z&limit=1`,
      ...['asc', 'desc'].map((order) => `/events?${filter}&sort=time&order=${order}&limit=1`),
      `/histogram?${filter}&${RANGE}&by=level`,
      `/histogram?${filter}&${RANGE}&by=email&mask=true`,
      `/metrics/search?${filter}&by=topic`,
      `/fields?${filter}`,
    ]),
  ].filter((path) => !/^\/(openapi|docs|problems)/.test(path))
  const posts = [
    ['/queue/extend', { token: tokens[0], visibility_timeout_sec: 60 }],
    ['/locks/renew', { tokens: [tokens[1]] }],
    ...VALUES.flatMap((one) =>
      ['ack', 'nack'].map((verb) => [
        `/queue/${verb}`,
        { topic: 'shop.jobs', id: `${one}0-0`, token: tokens[0] },
      ]),
    ),
  ]
  const headers = { authorization: 'Bearer t', 'content-type': 'application/json' }
  const responses = {}
  for (const path of paths) responses[path] = (await node.request(path, { headers })).text
  for (const [path, body] of posts) {
    const init = { method: 'POST', headers, body: JSON.stringify(body) }
    responses[`${path} ${body.id}`] = (await node.request(path, init)).text
  }
  await node.close()
  return responses
}

test('a token for shop.** opens the explorer, and learns no name or value of other topics', async () => {
  const own = fc.dictionary(fc.constantFrom('0', '10', '20'), content, { minKeys: 1 })

  await fc.assert(
    fc.property(own, foreign, foreign, async (own, one, other) => {
      const responses = await responsesOf(await store(own, one))

      expect(await responsesOf(await store(own, other))).toEqual(responses)
      expect(JSON.stringify(responses)).not.toContain('clinic')
      expect(JSON.parse(responses['/fields?readable=true']).matches).toBe(Object.keys(own).length)
      expect(responses[`/events?readable=true&sort=time&after=${FORGED_CURSOR}`]).toMatch(
        /^\{"events"/,
      )
      expect(responses['/explore']).toContain('<!doctype html>')
    }),
    { numRuns: 4, endOnFailure: true },
  )
})
