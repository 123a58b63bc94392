// POST /hooks/NAME without a socket: what is stored, what is refused, and when. The makers' own
// libraries sign in tests/interop/hooks.slow.test.ts.

import { createHmac, hash } from 'node:crypto'
import { gzipSync, zstdCompressSync } from 'node:zlib'
import { describe, expect, test, vi } from 'vitest'
import { readClients } from '../../../../client/contract/files/clients-file.ts'
import { readHooks } from '../../../../client/contract/files/hooks-file.ts'
import { SekaliError } from '../../../../client/errors.ts'
import { type NodeOptions, startNode, turnsUntil } from '../../harness.ts'
import { forget } from '../retention/tools.ts'

type Body = string | Buffer
type Headers = Record<string, string>

const secrets = ['b2xk', 'bmV3']
const HOOKS = readHooks(
  JSON.stringify({
    hooks: [
      ...['standard', 'github', 'stripe', 'shopify', 'slack'].map((kind) => ({ name: kind, kind })),
      { name: 'custom', kind: 'custom', signature_header: 'X-Sig', id_field: 'data.id' },
      {
        ...{ name: 'token', kind: 'custom', topic: 'ci', token_header: 'Authorization' },
        ...{ id_header: 'X-Id', type_field: 'kind' },
      },
    ].map((hook) => ({ ...hook, secrets })),
  }),
)

const mac = (key: Body, prefix: string, body: Body, encoding: 'hex' | 'base64' = 'hex') =>
  createHmac('sha256', key).update(prefix).update(body).digest(encoding)

const SIGNERS = {
  standard: (body, secret, time) => ({
    ...{ 'webhook-id': 'e1', 'webhook-timestamp': time },
    'webhook-signature': `v1a,AA v1,${mac(Buffer.from(secret, 'base64'), `e1.${time}.`, body, 'base64')}`,
  }),
  github: (body, secret) => ({
    ...{ 'x-github-delivery': 'e1', 'x-github-event': 'issues' },
    'x-hub-signature-256': `sha256=${mac(secret, '', body)}`,
  }),
  stripe: (body, secret, time) => ({
    'stripe-signature': `t=${time},v1=00,v1=${mac(secret, `${time}.`, body)},v0=00`,
  }),
  shopify: (body, secret) => ({
    ...{ 'x-shopify-event-id': 'e1', 'x-shopify-webhook-id': 'w1' },
    'x-shopify-hmac-sha256': mac(secret, '', body, 'base64'),
  }),
  slack: (body, secret, time) => ({
    'x-slack-request-timestamp': time,
    'x-slack-signature': `v0=${mac(secret, `v0:${time}:`, body)}`,
  }),
  custom: (body, secret) => ({ 'x-sig': mac(secret, '', body) }),
  token: (_, secret) => ({ authorization: `Bearer ${secret}`, 'x-id': 'e1' }),
} satisfies Record<string, (body: Body, secret: string, time: string) => Headers>
type Name = keyof typeof SIGNERS
const NAMES = Object.keys(SIGNERS) as Name[]

/** Has an id for every hook. */
const BODY = '{"id":"e1","event_id":"e1","data":{"id":"e1"}}'

async function start(options: NodeOptions = {}) {
  const node = await startNode({ hooks: HOOKS, ...options })
  const post = (name: string, body: Body, headers: Headers) =>
    node.request(`/hooks/${name}`, { method: 'POST', headers, body: body as string })
  const sign = (name: Name, body: Body, secret = 'bmV3', skewSeconds = 0): Headers =>
    SIGNERS[name](body, secret, String(Math.floor(node.clock.wallMs() / 1_000) + skewSeconds))
  return {
    node,
    post,
    sign,
    deliver: (name: Name, body: Body = BODY, more: Headers = {}) =>
      post(name, body, { ...sign(name, body), ...more }),
    events: async () => (await node.request('/events')).body.events,
    /** The outcomes that occurred, as `HOOK OUTCOME COUNT`. */
    counted: async () => {
      const lines = /^sekali_hook_deliveries_total\{hook="(\w*)",outcome="(\w+)"\} ([1-9]\d*)$/gm
      const { text } = await node.request('/metrics')
      return [...text.matchAll(lines)].map((found) => found.slice(1).join(' '))
    },
  }
}

describe('signatures', () => {
  test.each(NAMES)('%s takes both secrets, and no other', async (name) => {
    const { post, sign, events, counted } = await start()

    const statuses: number[] = []
    for (const secret of ['b3RoZXI=', ...secrets]) {
      statuses.push((await post(name, BODY, sign(name, BODY, secret))).status)
    }
    const unsigned = await post(name, BODY, {})

    expect(statuses).toEqual([401, 200, 200])
    expect(unsigned.body).toMatchObject({ status: 401, code: 'bad_signature' })
    expect(await events()).toMatchObject([{ event_id: 'e1', payload: JSON.parse(BODY) }])
    expect(await counted()).toEqual(
      ['accepted 1', 'duplicate 1', 'bad_signature 2'].map((count) => `${name} ${count}`),
    )
  })

  test.each(['standard', 'stripe', 'slack'] as const)('%s allows 5 minutes', async (name) => {
    const { post, sign, counted } = await start()

    const statuses: number[] = []
    for (const skew of [-301, 301, Number.NaN, -300, 300]) {
      statuses.push((await post(name, BODY, sign(name, BODY, 'bmV3', skew))).status)
    }

    expect(statuses).toEqual([401, 401, 401, 200, 200])
    expect(await counted()).toContain(`${name} stale 3`)
  })

  test('a second id cannot ride on a signed one', async () => {
    const { post, sign, events } = await start()
    const signed = sign('standard', BODY)
    const asSvix = Object.entries(signed).map(([name, value]) => [
      name.replace('webhook', 'svix'),
      value,
    ])

    const swapped = await post('standard', BODY, {
      ...Object.fromEntries(asSvix),
      'webhook-id': 'e2',
    })
    await post('standard', BODY, { ...signed, 'svix-id': 'e3' })

    expect(swapped.status).toBe(401)
    expect(await events()).toMatchObject([{ event_id: 'e1' }])
  })

  test('a custom signature may be hex or base64, with sha256= or without', async () => {
    const { post } = await start()
    const hex = mac('bmV3', '', BODY)

    for (const value of [`sha256=${hex}`, hex.toUpperCase(), mac('bmV3', '', BODY, 'base64')]) {
      expect((await post('custom', BODY, { 'x-sig': value })).status).toBe(200)
    }
    expect((await post('custom', BODY, { 'x-sig': 'bmV3' })).status).toBe(401)
  })

  test('the signature replaces token and ALLOWED_HOSTS, and an unsigned query is ignored', async () => {
    const { node, post, sign } = await start()
    node.api.access.replace(readClients('{"clients":[]}'))
    const headers = { ...sign('github', BODY), host: 'hooks.example.com' }

    expect((await post('github?attempt=2', BODY, headers)).status).toBe(200)
    expect((await node.request('/events', { headers })).status).toBe(421)
  })
})

describe('the event', () => {
  const deep = `${'{"a":'.repeat(70)}1${'}'.repeat(70)}`

  test.each<[string, Body, string]>([
    ['an object', '{"n":820982911946154509,"f":1.10}', '{"n":820982911946154509,"f":1.10}'],
    ['a byte order mark and CRLF', '\ufeff{"a":\r\n1}\r\n', '{"a":  1}'],
    ['an array', '[820982911946154509]', '{"body":[820982911946154509]}'],
    ['null', 'null', '{"body":null}'],
    ['text', '{},"topic":"x"', '{"body":"{},\\"topic\\":\\"x\\""}'],
    ['nothing', '', '{"body":""}'],
    ['a form', `payload=${encodeURIComponent('{"a":"ü+')}+%22%7D`, '{"a":"ü+ "}'],
    ['Latin-1', Buffer.from([0x61, 0xfc]), '{"body":"Yfw=","encoding":"base64","text":"a\ufffd"}'],
    ['zeros', Buffer.from([0, 0xfc]), '{"body":"APw=","encoding":"base64"}'],
    [
      'half a surrogate pair',
      '{"a":"\\ud83d"}',
      JSON.stringify({ body: '{"a":"\\ud83d"}', text: '{"a":"\ufffd"}' }),
    ],
    ['70 levels', deep, JSON.stringify({ body: deep })],
    ['100 kB, on the reading thread', 'x'.repeat(1e5), `{"body":"${'x'.repeat(1e5)}"}`],
  ])('a body with %s is stored', async (_, body, payload) => {
    const { node, deliver } = await start()

    const { status } = await deliver('github', body)

    expect(status).toBe(200)
    expect((await node.request('/events')).text).toContain(`"payload":${payload}`)
  })

  const LARGE = 5 * 1024 * 1024

  test.each<[string, () => Body, (payload: Record<string, string>) => Body]>([
    ['JSON', () => JSON.stringify({ a: 'x'.repeat(LARGE - 8) }), JSON.stringify],
    ['text', () => 'x'.repeat(LARGE), ({ body }) => body!],
    ['quotes', () => '"'.repeat(LARGE), ({ body }) => Buffer.from(body!, 'base64')],
    ['bytes', () => Buffer.alloc(LARGE, 0xfc), ({ body }) => Buffer.from(body!, 'base64')],
  ])('5 MiB of %s are stored', async (_, bodyOf, sentOf) => {
    const { deliver, events } = await start()

    expect((await deliver('github', bodyOf())).status).toBe(200)

    const [{ payload }] = await events()
    expect(hash('sha256', sentOf(payload))).toBe(hash('sha256', bodyOf()))
  })

  test.each<[Body, string]>([
    ['user=Andr%C3%A9+K&tag=a&tag=b', 'where=fields.user:André+K'],
    [`data=${encodeURIComponent('{"user":"Andr\\u00e9"}')}`, 'where=fields.data.user:André'],
    [Buffer.from('{"user":"M\xfcller","status":502}', 'latin1'), 'where=fields.status:502'],
    [Buffer.from('timeout for M\xfcller', 'latin1'), 'contains=timeout'],
  ])('the text in %s is found, and is no conflict with its wrapper alone', async (body, query) => {
    const { node, deliver } = await start()
    await deliver('token', body)

    const [{ topic, event_id, payload }] = (await node.request(`/events?${query}`)).body.events
    const { fields: _, text: __, ...wrapper } = payload
    const old = await node.publish({ topic, event_id, payload: wrapper })

    expect(old.body.results).toEqual([{ topic, event_id, outcome: 'duplicate', position: 1 }])
  })

  test.each<[Name, object, string]>([
    ['stripe', { type: 'invoice.paid' }, 'hooks.stripe.invoice.paid'],
    ['stripe', { type: 'a..b' }, 'hooks.stripe'],
    ['stripe', { type: '**' }, 'hooks.stripe'],
    ['stripe', { type: 'x'.repeat(250) }, 'hooks.stripe'],
    ['stripe', { type: {} }, 'hooks.stripe'],
    ['github', { action: 'opened' }, 'hooks.github.issues.opened'],
    ['github', { action: '>' }, 'hooks.github.issues'],
    ['slack', { type: 'event_callback', event: { type: 'message' } }, 'hooks.slack.message'],
    ['token', { kind: 'build' }, 'ci.build'],
  ])('%s with %j goes to %s', async (name, fields, topic) => {
    const { deliver } = await start()

    const { body } = await deliver(name, JSON.stringify({ ...JSON.parse(BODY), ...fields }))

    expect(body).toEqual({ topic, event_id: 'e1', outcome: 'accepted' })
  })

  test("Shopify's Events deliveries have headers without x-, and count by their own id", async () => {
    const { post, events } = await start()
    const deliver = (id: string, secret: string) =>
      post('shopify', BODY, {
        'shopify-hmac-sha256': mac(secret, '', BODY, 'base64'),
        ...{ 'shopify-topic': 'Product', 'shopify-action': 'update', 'shopify-shop-domain': 'a' },
        ...{ 'shopify-event-id': 'e1', 'shopify-webhook-id': id },
      })

    for (const id of ['w1', 'w2', 'w1']) expect((await deliver(id, 'bmV3')).status).toBe(200)

    expect((await deliver('w3', 'other')).status).toBe(401)
    const event = { topic: 'hooks.shopify.Product.update', source: 'a' }
    expect(await events()).toMatchObject(['w1', 'w2'].map((event_id) => ({ ...event, event_id })))
  })

  test('ids that differ in their last digit stay two, and a form has fields, too', async () => {
    const { deliver, events } = await start()

    for (const digit of [8, 9]) {
      await deliver('custom', `{"s":"1\\"2\\\\","data":{"id":82098291194615450${digit}}}`)
    }
    await deliver('custom', 'data.id=f%2F1')

    const ids = ['820982911946154508', '820982911946154509', 'f/1']
    expect(await events()).toMatchObject(ids.map((event_id) => ({ event_id })))
  })

  test.each(['github', 'shopify'] as const)(
    'of %s, another body with the same id is another event',
    async (name) => {
      const { deliver, events, counted } = await start()

      const replies = []
      for (const a of [1, 2, 3, 2, 1]) replies.push((await deliver(name, `{"a":${a}}`)).body)

      const ids = replies.map(({ event_id }) => event_id)
      expect(ids).toEqual(['e1', expect.stringMatching(/^e1~[0-9a-f]{32}$/), ids[2], ids[1], 'e1'])
      expect(await events()).toMatchObject(
        [1, 2, 3].map((a) => ({ event_id: ids[a - 1], payload: { a } })),
      )
      expect(await counted()).toEqual([`${name} accepted 3`, `${name} duplicate 2`])
    },
  )

  test('two such bodies are both stored if they come at once, after the first is forgotten, with the longest id', async () => {
    const { node, deliver, events } = await start()
    const id = { 'x-github-delivery': 'x'.repeat(255) }
    await deliver('github', '{"a":1}', id)
    await forget(node, { topic: 'hooks.**' })

    await Promise.all([1, 2, 3, 2].map((a) => deliver('github', `{"a":${a}}`, id)))

    expect(await events()).toMatchObject([{ payload: { a: 2 } }, { payload: { a: 3 } }])
  })

  test('of other senders, the first body stays, and the conflict is counted and logged', async () => {
    const { node, deliver, events, counted } = await start()
    await deliver('standard', '{"a":1}')

    const { status, body } = await deliver('standard', '{"a":2}')

    expect([status, body.outcome]).toEqual([200, 'duplicate'])
    expect(await events()).toMatchObject([{ payload: { a: 1 } }])
    expect(await counted()).toContain('standard conflict 1')
    expect(node.warnings).toEqual([expect.stringContaining('"hooks.standard","event_id":"e1"')])
  })

  test.each([
    ['Latin-1 JSON', (id) => Buffer.from(`{"data":{"id":"M${id}ller"}}`, 'latin1')],
    ['a Latin-1 form', (id) => `data.id=M${escape(id)}ller`],
    ['half a surrogate pair', (id) => `{"data":{"id":"\\ud8${id.charCodeAt(0).toString(16)}"}}`],
    ['300 characters', (id) => `{"data":{"id":"${'x'.repeat(300)}${id}"}}`],
  ])('different ids in %s stay different', async (_, bodyOf) => {
    const { deliver, counted } = await start()

    for (const id of 'üöü') await deliver('custom', bodyOf(id))

    expect(await counted()).toEqual(['custom accepted 2', 'custom duplicate 1'])
  })

  test('an id in UTF-8 keeps its text in a body that is not', async () => {
    const { deliver } = await start()
    const body = Buffer.concat([
      Buffer.from('{"data":{"id":"ü\ufffd"},"a":"'),
      Buffer.from('ü"}', 'latin1'),
    ])

    expect((await deliver('custom', body)).body.event_id).toBe('ü\ufffd')
  })

  test('a delivery without its id is stored under the hash of its body, and reported', async () => {
    const { node, deliver, events, counted } = await start()
    const multipart = '--b\r\ncontent-disposition: form-data; name="data.id"\r\n\r\n7\r\n--b--\r\n'

    for (const _ of [1, 2]) expect((await deliver('custom', multipart)).status).toBe(200)

    expect(await events()).toMatchObject([
      { event_id: hash('sha256', multipart), payload: { body: multipart } },
    ])
    expect([await counted(), node.warnings.length]).toEqual([['custom no_id 2'], 2])
  })

  test.each([
    ['{"type":"app_rate_limited","minute_rate_limited":1}', 'hooks.slack.app_rate_limited'],
    [`payload=${encodeURIComponent('{"type":"block_actions"}')}`, 'hooks.slack.block_actions'],
    [`payload=${encodeURIComponent('{"type":"view_submission"}')}`, 'hooks.slack.view_submission'],
    ['command=%2Fdeploy&trigger_id=1.2', 'hooks.slack'],
  ])(
    "Slack's %s has no id by design, and is stored once, and gets no text",
    async (body, topic) => {
      const { deliver, events, counted } = await start()

      const replies = [await deliver('slack', body), await deliver('slack', body)]

      expect(replies).toMatchObject([1, 2].map(() => ({ status: 200, text: '' })))
      expect(await events()).toMatchObject([{ topic }])
      expect(await counted()).toEqual(['slack accepted 1', 'slack duplicate 1'])
    },
  )

  test("Slack's ssl_check needs no signature, stores nothing, and raises no alert", async () => {
    const { node, post, deliver, events, counted } = await start()

    const probe = await post('slack', 'ssl_check=1&token=t&payload=%7B%7D', {})

    expect([probe.status, probe.text, await events(), node.warnings]).toEqual([200, '', [], []])
    expect(await counted()).toEqual(['slack handshake 1'])
    expect((await post('github', 'ssl_check=1', {})).status).toBe(401)
    const quoting = await deliver('slack', '{"event_id":"e1","text":"a&ssl_check=1&b"}')
    expect(quoting.body.outcome).toBe('accepted')
  })

  test("Slack's url_verification gets its challenge if it is signed, and is not stored", async () => {
    const { deliver, post, events } = await start()
    const body = '{"type":"url_verification","challenge":"<b>"}'

    expect((await deliver('slack', body)).body).toEqual({ challenge: '<b>' })
    expect((await post('slack', body, {})).status).toBe(401)
    expect(await events()).toEqual([])
  })
})

describe('a compressed delivery', () => {
  const GZIP = { 'content-encoding': 'gzip' }

  test.each([10, 100_000])(
    'of %i bytes may be signed before or after its compression',
    async (bytes) => {
      const { node, post, sign, events, counted } = await start()
      const text = JSON.stringify({ a: 'x'.repeat(bytes) })

      await post('github', gzipSync(text), { ...sign('github', text), ...GZIP })
      await post('github', gzipSync(text), { ...sign('github', gzipSync(text)), ...GZIP })
      await post('github', zstdCompressSync(text), {
        ...sign('github', text),
        'content-encoding': 'zstd',
      })
      // A proxy has unpacked it, and left the header.
      await post('github', text, { ...sign('github', text), ...GZIP })
      await post('github', gzipSync(text), { ...sign('github', `${text} `), ...GZIP })

      expect(await events()).toMatchObject([{ payload: JSON.parse(text) }])
      expect(await counted()).toEqual(
        ['accepted 1', 'duplicate 3', 'bad_signature 1'].map((count) => `github ${count}`),
      )
      expect(node.api.memory.bytes).toBe(0)
    },
  )

  test('without a signature holds what it has sent, and crowds out no other', async () => {
    const { node, post, sign, deliver } = await start()
    const packed = gzipSync(Buffer.alloc(3_000_000))
    const thread = Promise.withResolvers()
    const elsewhere = vi.spyOn(node.api.reading, 'readElsewhere').mockReturnValue(thread.promise)
    const unsigned = Array.from({ length: 129 }, () => post('github', packed, GZIP))

    expect((await Promise.race(unsigned)).status).toBe(503)

    expect(node.api.memory.bytes).toBe(128 * packed.length)
    expect(elsewhere).toHaveBeenCalledOnce()
    expect((await deliver('github', `"${'x'.repeat(25_000)}"`)).status).toBe(200)
    expect(
      (await post('stripe', gzipSync(BODY), { ...sign('stripe', BODY), ...GZIP })).status,
    ).toBe(200)
    thread.reject(new SekaliError('bad_signature', 'no'))
    await Promise.all(unsigned)
    expect(node.api.memory.bytes).toBe(0)
  })
})

describe('refusals', () => {
  test('each has its status and is counted, and nothing is stored', async () => {
    const limits = { eventBytesMax: 1_000 }
    const { node, deliver, post, events, counted } = await start({ limits })

    const replies = [
      await post('constructor', BODY, {}),
      await deliver('github', 'x'.repeat(1_000)),
      await post('github', 'x'.repeat(3_001), {}),
    ]

    expect(replies.map(({ status }) => status)).toEqual([404, 413, 413])
    expect(await counted()).toEqual(['github too_large 2', ' unknown_hook 1'])
    expect([await events(), node.api.memory.bytes, node.faults]).toEqual([[], 0, []])
  })

  test('a hook of another shard is refused', async () => {
    const shard = { number: 0, of: 2, places: { hooks: 1, ci: 0 } }
    const { deliver } = await start({ shard })

    expect((await deliver('github')).body).toMatchObject({ code: 'other_shard', shard: 1 })
    expect((await deliver('token')).status).toBe(200)
  })

  test('a full disk is 503, not 429', async () => {
    const { node, deliver, counted } = await start()
    node.replica.diskLow = true

    const { status, headers } = await deliver('github')

    expect([status, headers.get('retry-after')]).toEqual([503, '1'])
    expect(await counted()).toEqual(['github unavailable 1'])
    expect((await node.request('/metrics')).text).toContain('{code="disk_full"} 1')
  })

  test.each([
    ['slack', 3_000],
    ['shopify', 5_000],
    ['github', 10_000],
  ] as const)('%s gets 503 within %i ms, also behind a publish', async (name, patienceMs) => {
    const { node, deliver, events } = await start()
    node.sequencer.stall()
    const publish = node.publish({ topic: 'a', event_id: '1' })
    await turnsUntil(() => node.admission.pending === 1)
    const delivery = deliver(name)
    await turnsUntil(() => node.admission.pending === 2)

    node.clock.advance(0.85 * patienceMs)

    expect((await delivery).status).toBe(503)
    node.sequencer.heal()
    await publish
    expect((await deliver(name)).status).toBe(200)
    expect(await events()).toHaveLength(2)
  })

  test('a body that arrives after the deadline is still stored', async () => {
    const { node, sign } = await start()
    const { readable: body, writable } = new TransformStream()
    const init = { method: 'POST', headers: sign('github', BODY), body, duplex: 'half' } as const
    const reply = node.request('/hooks/github', init)
    await turnsUntil(() => node.admission.requests === 1)
    node.clock.advance(9_000)
    node.sequencer.stall()

    await new Blob([BODY]).stream().pipeTo(writable)
    await turnsUntil(() => node.admission.pending === 1)
    node.clock.advance(100)
    node.sequencer.heal()

    expect((await reply).body.outcome).toBe('accepted')
  })

  test('six deliveries of 5 MiB that take two seconds to arrive together are stored', async () => {
    const { node, sign } = await start()
    const text = JSON.stringify({ text: 'x'.repeat(5 * 1024 * 1024 - 11) })
    const bytes = Buffer.from(text)
    const uploads = Array.from({ length: 6 }, (_, id) => {
      const { readable: body, writable } = new TransformStream()
      const headers = { ...sign('github', text), 'x-github-delivery': `d-${id}` }
      const reply = node.request('/hooks/github', { method: 'POST', headers, body, duplex: 'half' })
      return { reply, writer: writable.getWriter() }
    })

    for (const { writer } of uploads) void writer.write(bytes.subarray(0, bytes.length / 2))
    await turnsUntil(() => node.api.memory.bytes === 3 * bytes.length)
    node.clock.advance(2_000)
    for (const { writer } of uploads) {
      void writer.write(bytes.subarray(bytes.length / 2))
      void writer.close()
    }

    for (const { reply } of uploads) expect((await reply).body.outcome).toBe('accepted')
  })

  test('unsigned bodies cannot take the memory of /publish', async () => {
    const limits = { eventBytesMax: 300 }
    const { node, deliver } = await start({ limits, pendingBytesMax: 2_000 })
    const ends: (() => void)[] = []
    const stalled = Array.from({ length: 8 }, () => {
      const body = new ReadableStream({
        start: (stream) => {
          stream.enqueue(new Uint8Array(500))
          ends.push(() => stream.close())
        },
      })
      return node.request('/hooks/github', { method: 'POST', body, duplex: 'half' })
    })
    await Promise.all(stalled.slice(2))

    expect(node.api.memory.bytes).toBe(1_000)
    expect((await deliver('github')).body).toMatchObject({ status: 503, code: 'unavailable' })
    expect((await node.publish({ topic: 'a', event_id: '1' })).status).toBe(200)
    for (const end of ends) end()
    await Promise.all(stalled)
    expect(node.api.memory.bytes).toBe(0)
  })
})

test('a retry of Stripe with another pending_webhooks is a duplicate', async () => {
  const { deliver, counted } = await start()

  for (const pending_webhooks of [2, 1])
    await deliver('stripe', JSON.stringify({ id: 'e1', pending_webhooks }))

  expect(await counted()).toEqual(['stripe accepted 1', 'stripe duplicate 1'])
})

describe('source_field', () => {
  const hooksWith = (source_field) =>
    readHooks(JSON.stringify({ hooks: HOOKS.map((hook) => ({ ...hook, source_field })) }))

  test('takes the first path with a text or a number, and hashes a long value', async () => {
    const { deliver, events } = await start({ hooks: hooksWith(['data.customer', 'data.id']) })
    const all = [
      { customer: 'cus_é', id: 'in_1' },
      { customer: null, id: 7 },
      {},
      { id: 'x'.repeat(256) },
    ]

    for (const [id, data] of all.entries()) await deliver('stripe', JSON.stringify({ id, data }))

    expect((await events()).map(({ source }) => source)).toEqual([
      'cus_é',
      '7',
      '',
      expect.stringMatching(/^[0-9a-f]{64}$/),
    ])
    expect(() => hooksWith('data..id')).toThrow('source_field')
  })

  test('a redelivery is a duplicate of its event that was imported from text', async () => {
    const old = await start({ hooks: hooksWith('user') })
    const { node, deliver } = await start({ hooks: hooksWith('user') })
    await old.deliver('github', '{"user":"ayu"}')
    const [{ topic, event_id, source, payload }] = await old.events()
    await node.publish({ topic, event_id, source, payload })

    expect((await deliver('github', '{"user":"ayu"}')).body.outcome).toBe('duplicate')
    expect((await deliver('github', '{"user":"budi"}')).body.outcome).toBe('accepted')
  })

  test.each([
    ['on', undefined, 'data.id'],
    ['off', 'data.id', undefined],
  ])('is switched %s without a conflict', async (_, before, after) => {
    const hooks = hooksWith(before)
    const { node, deliver, events } = await start({ hooks })
    const shop = { 'x-shopify-shop-domain': 'shop.test' }
    for (const name of NAMES) await deliver(name, BODY, shop)

    for (const hook of hooks) hook.source_field = after
    for (const name of NAMES)
      expect((await deliver(name, BODY, shop)).body.outcome).toBe('duplicate')

    expect(await events()).toHaveLength(NAMES.length)
    expect((await node.request('/stats')).body.conflicts).toBe(0)
  })
})
