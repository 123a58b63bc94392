// A delivery with several events: each is stored once however the sender groups them, and all or none.

import { expect, test, vi } from 'vitest'
import { split } from '../../../../node/capabilities/hooks/split.ts'
import fc from '../../../properties.ts'
import { inboxOf, mac, SECRET } from './inbox.ts'

const HOOK = { token_header: 't', split: 'data.events', id_field: 'id', type_field: 'type' }
const TOKEN = { t: SECRET }
const batchOf = (...events: unknown[]) => JSON.stringify({ data: { events } })
const event = (id: number, more = {}) => ({ id, type: `t${id}`, ...more })

test('regrouped events are stored once, each delivery in one commit', async () => {
  const { node, post, events, counted } = await inboxOf({ ...HOOK, source_field: 'type' })
  const publish = vi.spyOn(node.api.backend, 'publish')

  const replies = []
  for (const ids of [[1, 2], [3, 2, 3], [3, 1], []])
    replies.push((await post(batchOf(...ids.map((id) => event(id))), TOKEN)).body)

  expect(replies).toEqual([
    { outcome: 'accepted', accepted: 2, duplicates: 0 },
    { outcome: 'accepted', accepted: 1, duplicates: 2 },
    { outcome: 'duplicate', accepted: 0, duplicates: 2 },
    { outcome: 'accepted', accepted: 0, duplicates: 0 },
  ])
  expect(await events()).toMatchObject(
    [1, 2, 3].map((id) => ({
      topic: `hooks.a.t${id}`,
      event_id: `${id}`,
      source: `t${id}`,
      payload: event(id),
    })),
  )
  expect(publish).toHaveBeenCalledTimes(3)
  expect([await counted(), node.api.memory.bytes]).toEqual([['accepted 3', 'duplicate 1'], 0])
})

test('an event without an id and a conflict are reported, and the others are stored', async () => {
  const { node, post, events, counted } = await inboxOf(HOOK)

  await post(batchOf(event(1), 'text'), TOKEN)
  await post(batchOf(event(2), event(1, { a: 1 })), TOKEN)

  expect(await events()).toMatchObject(
    [event(1), { body: 'text' }, event(2)].map((payload) => ({ payload })),
  )
  expect(await counted()).toEqual(['conflict 1', 'no_id 1'])
  expect(node.warnings[1]).toContain('"event_id":"1"')
})

test.each([
  '{"other":[1]}',
  '{"data":{"events":[{"id":1},',
  '{"data":{"events":[1,]}}',
  '[1] [2]',
  'text',
  '',
])('the body %j stays whole, and is reported', async (body) => {
  const { post, events, counted } = await inboxOf(HOOK)

  await post(body, TOKEN)

  expect([(await events()).length, await counted()]).toEqual([1, ['no_id 1']])
})

test.each([
  [batchOf(...[1, 2, 3, 4].map((id) => event(id))), 'more than 3 events'],
  [batchOf(event(1), event(2, { a: 'x'.repeat(1_000) })), 'event 1 has more than 1000 bytes'],
  [batchOf(event(1), event(2, { a: 'x'.repeat(950) })), 'event 1 has more than 1000 bytes'],
])('a delivery that is too large stores nothing (%#)', async (body, detail) => {
  const limits = { batchEventsMax: 3, eventBytesMax: 1_000 }
  const { post, events, counted } = await inboxOf(HOOK, { limits })

  const reply = await post(body, TOKEN)

  expect([reply.status, reply.body.detail]).toEqual([413, expect.stringContaining(detail)])
  expect([await events(), await counted()]).toEqual([[], ['too_large 1']])
  const large = [1, 2, 3].map((id) => event(id, { a: 'x'.repeat(700) }))
  expect((await post(batchOf(...large), TOKEN)).body.accepted).toBe(3)
})

test('the copies of an envelope count for the limit', async () => {
  const { post } = await inboxOf({ ...HOOK, split: 'a', keep_envelope: true })

  const { body } = await post(JSON.stringify({ b: 'x'.repeat(1e4), a: Array(900).fill(0) }), TOKEN)

  expect(body).toMatchObject({ code: 'batch_too_large', limit: { value: 8 * 1024 * 1024 } })
})

test("each of Meta's updates keeps its envelope, and is one event in any batch", async () => {
  const { post, events, counted } = await inboxOf({ kind: 'meta', verify_token: 'known' })
  const send = (...entry: object[]) => {
    const body = JSON.stringify({ object: 'o', entry })
    return post(body, { 'x-hub-signature-256': `sha256=${mac(body)}` })
  }
  const change = (value: object) => ({ field: 'messages', value: { metadata: 1, ...value } })
  const [one, two] = ['m1', 'm2'].map((id) => ({ id, type: 'text' }))
  const [sent, read] = ['sent', 'read'].map((status) => ({ id: 'm0', status }))
  const photos = (time: number) => ({ time, changes: [{ field: 'photos' }] })

  await send({ changes: [change({ errors: [1, 2], messages: [one, two], statuses: [sent] })] })
  await send({ changes: [change({ statuses: [sent, read] }), change({ messages: [two] })] })
  await send({ time: 1, messaging: [{ timestamp: 1 }] }, photos(1), photos(2))
  await send({ time: 2, messaging: [{ timestamp: 1 }] }, photos(2), { changes: [] })

  const stored = await events()
  expect(stored.map(({ topic }) => topic.replace('hooks.a.o', ''))).toEqual([
    ...['.messages.text', '.messages.text', '.messages.sent', '.messages.read'],
    ...['', '.photos', '.photos', ''],
  ])
  expect(stored[1].payload).toEqual({
    object: 'o',
    entry: { changes: change({ errors: [1, 2], messages: two }) },
  })
  expect(await counted()).toEqual(['accepted 4'])
})

async function whatsApp() {
  const inbox = await inboxOf({ kind: 'meta', verify_token: 'known' })
  const send = (value: object) => {
    const body = JSON.stringify({ object: 'o', entry: [{ changes: [{ field: 'f', value }] }] })
    return inbox.post(body, { 'x-hub-signature-256': `sha256=${mac(body)}` })
  }
  const contacts = async () =>
    (await inbox.events()).map(({ payload }) => payload.entry.changes.value.contacts)
  return { ...inbox, send, contacts }
}

const [ANA, BEN, CARA] = [{ wa_id: '1' }, { wa_id: '2', user_id: 'B' }, { user_id: 'C' }]
const from = (...senders: string[]) => senders.map((from, id) => ({ id, from }))

test.each([
  ['in another order', { contacts: [BEN, ANA], messages: from('1', '2') }, [[ANA], [BEN]]],
  ['once for each message', { contacts: [ANA, ANA], messages: from('1', '1') }, [[ANA], [ANA]]],
  ['of somebody else', { contacts: [ANA, BEN], messages: from('1') }, [[ANA]]],
  ['missing for one', { contacts: [ANA], messages: from('1', '2') }, [[ANA], []]],
  ['spelled otherwise', { contacts: [ANA, BEN], messages: from('91', '2') }, [[ANA], [BEN]]],
  ['both spelled otherwise', { contacts: [ANA, BEN], messages: from('91', '92') }, [[], []]],
  ['one for two strangers', { contacts: [ANA], messages: from('91', '92') }, [[], []]],
  ['not of a status', { contacts: [ANA], statuses: [{ recipient_id: '88' }] }, [[]]],
  [
    'left over beside a status',
    { contacts: [ANA, BEN], messages: from('2'), statuses: [{ recipient_id: '88' }] },
    [[BEN], []],
  ],
  [
    'of a message or of a status',
    { contacts: [ANA], messages: from('91'), statuses: [{ recipient_id: '88' }] },
    [[], []],
  ],
  ['beside a list that is not split', { contacts: [ANA, BEN], calls: from('1') }, [[ANA, BEN]]],
  [
    'of statuses, and without numbers',
    {
      messages: [{ id: 1, from_user_id: 'C' }],
      statuses: [{ recipient_id: '1' }, { recipient_id: '2', recipient_user_id: 'B' }],
      contacts: [ANA, BEN, CARA],
    },
    [[CARA], [ANA], [BEN]],
  ],
])("no event has a neighbour's contact if WhatsApp's are %s", async (_, value, expected) => {
  const { send, contacts } = await whatsApp()

  await send(value)

  expect(await contacts()).toEqual(expected)
})

test('a thousand messages with a thousand contacts are stored', async () => {
  const { send } = await whatsApp()
  const numbers = Array.from({ length: 1_000 }, (_, place) => `1555${place}`)

  const { body } = await send({
    contacts: numbers.map((wa_id) => ({ wa_id, profile: { name: 'A customer' } })),
    messages: from(...numbers),
  })

  expect(body.accepted).toBe(1_000)
})

const COMMENT = { item: 'comment', comment_id: '5', created_time: 1 }

test.each([
  ['leadgen', { leadgen_id: 444 }, 'duplicate'],
  ['feed', { ...COMMENT, verb: 'add' }, 'duplicate'],
  ['comments', { id: '5', media: { id: '6' } }, 'duplicate'],
  ['feed', { ...COMMENT, verb: 'hide' }, 'accepted'],
  ['feed', { ...COMMENT, verb: 'edited' }, 'accepted'],
  ['feed', { ...COMMENT, item: 'reaction', verb: 'add' }, 'accepted'],
  ['mentions', { media_id: '6' }, 'accepted'],
])("Meta's %s with %j comes again with a new time: %s", async (field, value, outcome) => {
  for (const wrapped of [(change: object) => ({ changes: [change] }), (change: object) => change]) {
    const { post, events } = await inboxOf({ kind: 'meta', verify_token: 'known' })
    const send = async (id: string, time: number, more = {}) => {
      const entry = [{ id, time, ...wrapped({ field, value: { ...value, ...more } }) }]
      const body = JSON.stringify({ object: 'o', entry })
      return (await post(body, { 'x-hub-signature-256': `sha256=${mac(body)}` })).body.outcome
    }

    expect([await send('1', 1), await send('1', 1)]).toEqual(['accepted', 'duplicate'])
    expect(await send('1', 2)).toBe(outcome)
    expect([await send('2', 1), await send('1', 1, { a: 1 })]).toEqual(['accepted', 'accepted'])
    expect((await events())[0].topic).toBe(`hooks.a.o.${field}`)
  }
})

const partsOf = (text: string, path: string) =>
  split(Buffer.from(text), { split: path }, { eventsMax: 1e4, bytesMax: 1e6 }).map(String)

test('the events keep their text, and the name of the list may be escaped', () => {
  const parts = ['{"n": 820982911946154509}', '1.10', '"à],\\\\"']

  expect(partsOf(`\ufeff {"\\u00e9" :\r\n[ ${parts.join(' ,\n')} ]}\n`, 'é')).toEqual(parts)
})

test('any list is split as JSON.parse reads it', async () => {
  const lists = fc.array(fc.jsonValue({ stringUnit: 'binary' }))
  await fc.assert(
    fc.property(lists, fc.nat(2), (list, indent) => {
      const text = JSON.stringify(list, null, indent)
      expect(partsOf(text, '.').map((part) => JSON.parse(part))).toEqual(JSON.parse(text))
    }),
  )
})
