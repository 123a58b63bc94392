// The formats of senders: those that their makers' libraries have recorded, and those of `custom`.

import { createHmac, generateKeyPairSync, hash } from 'node:crypto'
import { gzipSync } from 'node:zlib'
import { describe, expect, test } from 'vitest'
import { KINDS } from '../../../../client/contract/files/hook-kinds.ts'
import RECORDED from '../../../hook-samples/samples.json' with { type: 'json' }
import { hooksOf, inboxOf, mac, SECRET } from './inbox.ts'

const { seconds, ...SAMPLES } = RECORDED
const HASH = expect.stringMatching(/^[0-9a-f]{64}$/)
const SMS = [['received', 't-1']]
/** The type and the id of each event. */
const EVENTS = {
  gitlab: [['merge_request.open', 'f5e5f430']],
  paddle: [['customer.created', 'evt_1']],
  zoom: [['meeting.started', HASH]],
  meta: [['whatsapp_business_account.messages.text', 'wamid.1']],
  ...{ twilio: SMS, twilioWithPort: SMS, twilioSha256: SMS },
  twilioJson: [['com.twilio.messaging.message.sent', HASH]],
  mailgun: [['delivered', 'CPgfbmQM@1521472262.908181']],
  sendgrid: [
    ['processed', 'a'],
    ['bounce', 'b'],
  ],
}
const NAMES = Object.keys(EVENTS)
const OTHER_SECRETS = {
  gitlab: 'whsec_b3RoZXI=',
  sendgrid: generateKeyPairSync('ec', { namedCurve: 'P-256' })
    .publicKey.export({ type: 'spki', format: 'der' })
    .toString('base64'),
}
const otherSecret = (name: string) => OTHER_SECRETS[name] ?? 'other'

/** With the clock at the time of the recording, plus `lateSeconds`. */
async function inboxFor(name: string, more = {}, lateSeconds = 0) {
  const { hook, headers, body, query } = SAMPLES[name]
  const inbox = await inboxOf({ ...hook, ...more })
  inbox.node.clock.wallShiftMs = (seconds + lateSeconds) * 1_000 - inbox.node.clock.wallMs()
  return { ...inbox, send: (text = body, head = headers) => inbox.post(text, head, query) }
}

describe("a delivery from the maker's library", () => {
  test.each(NAMES)('of %s is stored once, also with the second of two secrets', async (name) => {
    const secrets = [otherSecret(name), ...SAMPLES[name].hook.secrets]
    const { send, events, counted } = await inboxFor(name, { secrets })
    const { body, headers } = SAMPLES[name]

    await send()
    await send(gzipSync(body), { ...headers, 'content-encoding': 'gzip' })

    expect(await counted()).toEqual(['accepted 1', 'duplicate 1'])
    expect(await events()).toMatchObject(
      EVENTS[name].map(([type, event_id]) => ({ topic: `hooks.a.${type}`, event_id })),
    )
    expect(JSON.stringify(await events())).toContain('Grüße')
  })

  test.each(NAMES)('of %s is refused as missing, malformed or wrong', async (name) => {
    const { body, headers } = SAMPLES[name]
    const { send, events } = await inboxFor(name, { secrets: [otherSecret(name)] })
    const withSignature = (value: string) =>
      send(
        body.replace(/"signature":"\w+"/, `"signature":"${value}"`),
        Object.fromEntries(
          Object.entries(headers).map(([key, old]) => [key, /signature/.test(key) ? value : old]),
        ),
      )

    const replies = [await withSignature(''), await withSignature('?'), await send()]

    expect(replies.map((reply) => `${reply.status} ${reply.body.detail}`)).toEqual(
      ['missing', 'malformed', 'wrong'].map((cause) =>
        expect.stringMatching(`^401 .* is ${cause}`),
      ),
    )
    expect(await events()).toEqual([])
  })

  test.each(NAMES.filter((name) => name !== 'mailgun'))('of %s signs its body', async (name) => {
    const { send } = await inboxFor(name)

    for (const body of [SAMPLES[name].body.replace('Gr', 'Kr'), '', '&'])
      expect((await send(body)).status).toBe(401)
  })

  test.each([
    ['gitlab', 300],
    ['paddle', 300],
    ['zoom', 7_200],
    ['mailgun', 32_400],
    ['sendgrid', 90_000],
  ])('of %s is valid for %i seconds, unless the hook says otherwise', async (name, limit) => {
    const inboxes = [
      await inboxFor(name, {}, limit),
      await inboxFor(name, {}, limit + 1),
      await inboxFor(name, { time_skew_sec: limit + 1 }, limit + 1),
    ]

    for (const { send } of inboxes) await send()

    const counts = await Promise.all(inboxes.map(({ counted }) => counted()))
    expect(counts.flat()).toEqual(['accepted 1', 'stale 1', 'accepted 1'])
  })

  test.each([
    ['gitlab', 0],
    ['paddle', 0],
    ['zoom', 0],
    ['meta', 0],
    ['twilio', 3],
    ['mailgun', 0],
    ['sendgrid', 0],
  ])(
    'of %s gives the same events to a custom hook with the fields of its kind',
    async (name, row) => {
      const builtIn = await inboxFor(name)
      const custom = await inboxFor(name, { kind: 'custom', ...KINDS[name][row] })

      for (const { send } of [builtIn, custom]) expect((await send()).status).toBe(200)

      expect(await custom.events()).toEqual(await builtIn.events())
    },
  )
})

test('every row of every kind is a valid custom hook', () => {
  for (const [kind, rows] of Object.entries(KINDS)) {
    const { hook = { secrets: ['whsec_b2xk'] } } = SAMPLES[kind] ?? {}
    for (const row of rows) expect(hooksOf({ ...hook, ...row, kind: 'custom' })).toHaveLength(1)
  }
})

test('Twilio gets empty TwiML, and signs the public URL with its query', async () => {
  const { body, headers, reply } = SAMPLES.twilio
  const { send, post } = await inboxFor('twilio', { url: 'https://hooks.example.com/sms#rc=3' })
  const elsewhere = await inboxFor('twilio', { url: 'http://hooks.example.com/sms' })

  const { text, headers: got } = await send()

  expect([text, got.get('content-type')]).toEqual([reply, 'text/xml'])
  expect((await post(body, headers, '?a=1')).status).toBe(401)
  expect((await elsewhere.send()).body.detail).toContain('its url is not the public one')
  expect((await send('a=&'.repeat(1_000))).body.detail).toContain('at most 1000 fields')
})

test("an event of Twilio's Event Streams is known by its id, and other JSON by its text", async () => {
  const url = 'https://hooks.test/a'
  const { post, events, counted } = await inboxOf({ kind: 'twilio', url })

  for (const body of [
    '[{"specversion":"1.0","id":"EZ1","type":"t"}]',
    '[{"type":"t", "id":"EZ1", "specversion":"1.0"}]',
    '{"id":"customer-7","reply":"yes"}',
    '{"id":"customer-7","reply":"no"}',
  ]) {
    const query = `?bodySHA256=${hash('sha256', body)}`
    const signature = createHmac('sha1', SECRET).update(`${url}${query}`).digest('base64')
    await post(body, { 'x-twilio-signature': signature }, query)
  }

  expect(await events()).toMatchObject([{ topic: 'hooks.a.t', event_id: 'EZ1' }, {}, {}])
  expect(await counted()).toEqual(['accepted 3', 'duplicate 1'])
})

test("Mailgun's signature fits any body, so it is never stored", async () => {
  const { send, events } = await inboxFor('mailgun')
  const { signature, ...rest } = JSON.parse(SAMPLES.mailgun.body)
  const ofSubaccount = { ...signature, signature: mac(''), 'parent-signature': signature.signature }

  expect((await send(JSON.stringify({ signature, a: 1 }))).body.code).toBe('malformed_body')
  expect((await send(JSON.stringify({ ...rest, signature: ofSubaccount }))).status).toBe(200)

  expect((await events()).map(({ payload }) => payload)).toEqual([rest['event-data']])
})

test("GitLab's secret token is a token, and no key that base64 would leave empty", async () => {
  const { post, time, events } = await inboxOf({ kind: 'gitlab', secrets: ['!?!'] })
  const signature = createHmac('sha256', '').update(`1.${time}.{}`).digest('base64')
  const signed = {
    'webhook-id': '1',
    'webhook-timestamp': time,
    'webhook-signature': `v1,${signature}`,
  }

  expect((await post('{}', signed)).status).toBe(401)
  await post('{"object_kind":"push"}', { 'x-gitlab-token': '!?!', 'idempotency-key': '2' })
  // During a migration, GitLab sends both.
  await post('{}', { ...signed, 'x-gitlab-token': '!?!' })

  expect(await events()).toMatchObject([
    { topic: 'hooks.a.push', event_id: '2' },
    { event_id: '1' },
  ])
})

describe('a custom hook', () => {
  test("that lacks Paddle's format does not blame the secret, and names the kind", async () => {
    const { send } = await inboxFor('paddle', {
      kind: 'custom',
      signature_header: 'Paddle-Signature',
      id_field: 'event_id',
    })

    expect((await send()).body.detail).toBe(
      'the header paddle-signature is malformed: expected an HMAC-SHA256 in hex or base64; the request has a header of the kind paddle',
    )
  })

  test.each([
    (ms: number) => String(ms),
    (ms: number) => (ms / 1_000).toFixed(3),
    (ms: number) => new Date(ms).toISOString(),
    (ms: number) => new Date(ms).toISOString().replace('T', ' '),
  ])('takes another algorithm, key and format of the time (%#)', async (format) => {
    const { post, node } = await inboxOf({
      ...{
        signature_header: 'X-Sig',
        signed_text: '{header:X-Id}|{time}|{body}',
        time: '{header:X-Time}',
      },
      ...{
        algorithm: 'hmac-sha512',
        secret_encoding: 'hex',
        secrets: ['00ff'],
        id: '{header:X-Id}-{field:n}',
      },
    })
    const send = (time: string) => {
      const signer = createHmac('sha512', Buffer.from([0, 255])).update(`7|${time}|{"n":1}`)
      return post('{"n":1}', { 'x-id': '7', 'x-time': time, 'x-sig': signer.digest('base64url') })
    }

    expect((await send(format(node.clock.wallMs()))).body.event_id).toBe('7-1')
    expect((await send(format(node.clock.wallMs() - 301_000))).status).toBe(401)
    expect((await send('today')).body.detail).toContain('the signed time is malformed')
  })

  test('keeps field names that look like templates', async () => {
    const { post } = await inboxOf({ token_header: 't', id_field: 'a|{b}' })

    expect((await post('{"a":1,"a|{b}":2}', { t: SECRET })).body.event_id).toBe('2')
  })

  test.each([
    { basic_user: 'ci' },
    { token_header: 'Authorization', secrets: [`Basic ${btoa(`ci:${SECRET}`)}`] },
  ])('asks for a password without an alert: %j', async (fields) => {
    const { post, counted, node, events } = await inboxOf({ ...fields, id: '{hash}' })
    const as = (pair: string) => post('{}', { authorization: `Basic ${btoa(pair)}` })

    const { status, headers } = await post('{}')
    await as(`ci:${SECRET}`)

    expect([status, headers.get('www-authenticate')]).toEqual([
      401,
      expect.stringMatching(/^Basic /),
    ])
    expect([await counted(), node.warnings]).toEqual([['accepted 1', 'handshake 1'], []])
    for (const pair of ['ci:other', `other:${SECRET}`, SECRET]) await as(pair)
    expect(await counted()).toContain('bad_signature 3')
    expect(await events()).toMatchObject([{ event_id: hash('sha256', '{}') }])
  })

  const signed = { signature_header: 's', id_field: 'id' }
  test.each([
    [
      { ...signed, signed_text: '{bdy}' },
      'signed_text: must have one or more of these placeholders',
    ],
    [{ ...signed, signed_text: '{body}{time' }, 'signed_text: has a brace without its partner'],
    [{ token_header: 't', id: '{if:a}{hash}' }, 'is not {if:PATH=VALUE}'],
    [{ token_header: 't', id: '{if:a=1}' }, 'must have one or more of these placeholders'],
    [{ ...signed, time: '{header:t}' }, 'time: and the placeholder {time}'],
    [{ ...signed, signed_text: '{url}' }, 'url: is missing'],
    [
      { ...signed, split: '.', id_field: undefined, id_header: 'i' },
      'split: needs an id from the body',
    ],
    [{ ...signed, split: '.', on_conflict: 'store' }, 'split: excludes'],
    [
      { token_header: 't', split: '.', id: [{ id: '{hash}', on_conflict: 'store' }] },
      'split: excludes',
    ],
    [{ token_header: 't', id: [{ id: '{hash}' }] }, 'objects with id and on_conflict'],
    [{ token_parameter: 't', id: [{ id: '{query:t}', on_conflict: 'warn' }] }, 'id: must differ'],
    [{ ...signed, envelope_match: { 'a.b': 'c' } }, 'envelope_match: needs keep_envelope'],
    [{ ...signed, envelope_match: { a: 'c' } }, 'must be an object such as'],
    [{ token_header: 't', id: '{hash}', encoding: 'hex' }, 'encoding: needs signature_header'],
    [{ token_parameter: 't', id: '{query:a|t}' }, 'id: must differ from token_parameter'],
    [{ basic_user: 'a', id: '{hash}', source: '{header:Authorization}' }, 'source: must differ'],
    [{ ...KINDS.mailgun[0], keep_envelope: true }, 'the signature would be stored'],
    [{ ...KINDS.mailgun[0], split: undefined }, 'the signature would be stored'],
    [{ kind: 'sendgrid' }, "secrets[0]: must be the sender's public key"],
    [{ kind: 'twilio', url: 'hooks.example.com' }, 'url: must be a URL'],
    [{ kind: 'meta' }, 'verify_token: is missing'],
    [{ kind: 'meta', verify_token: SECRET }, 'verify_token: must differ'],
    [{ kind: 'github', time_skew_sec: 1 }, 'time_skew_sec: is only for a sender that signs a time'],
  ])('%j is refused', (hook, fault) => {
    expect(() => hooksOf(hook)).toThrow(fault)
  })
})
