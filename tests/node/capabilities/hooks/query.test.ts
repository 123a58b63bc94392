// Which part of a delivery's query a worker sees, and when it makes the delivery another event.

import { createHmac, hash } from 'node:crypto'
import { expect, test } from 'vitest'
import { inboxOf, mac, SECRET } from './inbox.ts'

const BY_PARAMETER = { token_parameter: 'token', id_header: 'x-id' }
const URL = 'https://hooks.test/a'

async function twilio() {
  const inbox = await inboxOf({ kind: 'twilio', url: URL })
  const send = (query: string, signed = query, headers = {}) => {
    const signature = createHmac('sha1', SECRET).update(`${URL}${signed}Bodyhi`).digest('base64')
    return inbox.post('Body=hi', { 'x-twilio-signature': signature, ...headers }, query)
  }
  return { ...inbox, send }
}

test.each([
  ['{"n":820982911946154509} ', '{"n":820982911946154509,"_query":{"a":"1"}}'],
  ['{ }', '{ "_query":{"a":"1"}}'],
  ['[1]', '{"body":[1],"_query":{"a":"1"}}'],
  ['b=2', '{"body":"b=2","fields":{"b":"2"},"_query":{"a":"1"}}'],
  ['{"_query":7}', '{"body":{"_query":7},"_query":{"a":"1"}}'],
])('the body %s gets the query, and keeps all of its own', async (body, payload) => {
  const { node, post } = await inboxOf(BY_PARAMETER)

  await post(body, {}, `?token=${SECRET}&a=1`)

  expect((await node.request('/events?where=_query.a:1')).text).toContain(`"payload":${payload}`)
})

test.each([{ id_header: 'x-id' }, { id: '{hash}' }, { id: '{hash}', split: '.' }])(
  'with %j, calls differ by their query, but not by its spelling or their token',
  async (fields) => {
    const { post, events } = await inboxOf({
      ...{ token_parameter: 'token', secrets: ['old', 'new'] },
      ...fields,
    })

    for (const query of [
      'token=old&a=x+y&b=1&b=2',
      'b=1&%61=x%20y&b=2&token=new&token=other&copy=old',
      'token=old&a=%FC',
      'token=old&a=%F6',
      'token=old',
    ])
      expect((await post('{}', {}, `?${query}`)).status).toBe(200)

    const stored = await events()
    expect(stored.map(({ payload }) => payload._query)).toEqual([
      { a: 'x y', b: ['1', '2'] },
      { a: 'ü' },
      { a: 'ö' },
      undefined,
    ])
    expect(stored[3].event_id).toBe(hash('sha256', '{}'))
  },
)

const TOKEN = 'k3+Zq/8w=='
const escaped = encodeURIComponent

test.each([
  `auth=Bearer%20${escaped(TOKEN)}`,
  `copy=${TOKEN}`,
  `copy=1&copy=${TOKEN}`,
  TOKEN,
  `x-${escaped(TOKEN)}=1`,
  `next=${escaped(`${URL}?off=5%&token=${escaped(TOKEN)}`)}`,
  `next=${escaped(escaped(escaped(TOKEN)))}`,
  'old=half%2541',
  'old=half%41',
])('the secret in ?%s is not stored', async (query) => {
  const secrets = [TOKEN, 'half%41']
  const { post, events } = await inboxOf({ token_header: 't', id: '{hash}', secrets })

  await post('{}', { t: TOKEN }, `?a=k3&${query}`)

  expect((await events()).map(({ payload }) => payload._query)).toEqual([{ a: 'k3' }])
})

test('an event with an id is a duplicate whatever its query, and no conflict', async () => {
  const { node, post, counted } = await inboxOf({ token_header: 't', id_field: 'id' })

  for (const query of ['', '?a=1', '?a=2']) await post('{"id":1}', { t: SECRET }, query)

  expect(await counted()).toEqual(['accepted 1', 'duplicate 2'])
  expect((await node.request('/stats')).body.conflicts).toBe(0)
})

test("Twilio's query is signed, and no other spelling of it makes a captured call new", async () => {
  const { send, events } = await twilio()

  await send('?order=A%201')
  await send('?order=A+1', '?order=A%201')
  await send('?order=%EF%BF%BD')
  const lossy = await send('?order=%FC', '?order=%EF%BF%BD')
  await send('?order=B', '?order=B', { 'i-twilio-idempotency-token': 't-1' })

  expect(lossy.status).toBe(401)
  expect((await events()).map(({ payload }) => payload._query.order)).toEqual([
    'A 1',
    '\ufffd',
    'B',
  ])
})

test.each([
  ['{body}', '{}', {}],
  ['{query:site|s}:{body}', 'shop:{}', { _query: { site: 'shop' } }],
])('a signature of %s lets in no other parameter', async (signed_text, text, payload) => {
  const { post, events } = await inboxOf({ signature_header: 's', signed_text, id: '{hash}' })

  for (const query of ['?site=shop', '?site=shop&site=blog&a=1', '?s=shop'])
    expect((await post('{}', { s: mac(text) }, query)).status).toBe(200)

  expect((await events()).map((event) => event.payload)).toEqual([payload])
})

test('a signed time in the query does not make a retry new', async () => {
  const { post, time, events } = await inboxOf({
    ...{ signature_header: 's', signed_text: '{url}:{time}', time: '{query:t}' },
    ...{ url: URL, id: '{hash}' },
  })

  for (const sent of [time, Number(time) + 1]) {
    const query = `?a=1&t=${sent}`
    expect((await post('{}', { s: mac(`${URL}${query}:${sent}`) }, query)).status).toBe(200)
  }

  expect((await events()).map(({ payload }) => payload)).toEqual([{ _query: { a: '1' } }])
})
