// Handshakes: they work, and neither echo nor sign a text for a stranger.

import { describe, expect, test } from 'vitest'
import { KINDS } from '../../../../client/contract/files/hook-kinds.ts'
import SAMPLES from '../../../hook-samples/samples.json' with { type: 'json' }
import { hooksOf, inboxOf, mac, SECRET } from './inbox.ts'

const [ZOOM] = KINDS.zoom

describe.each([{ kind: 'zoom' }, ZOOM])("Zoom's handshake (%#)", (fields) => {
  const bodyOf = (plainToken: string) =>
    JSON.stringify({ event: 'endpoint.url_validation', payload: { plainToken } })
  const signed = (body: string, time: string, secret = SECRET) => ({
    'x-zm-request-timestamp': time,
    'x-zm-signature': `v0=${mac(`v0:${time}:${body}`, secret)}`,
  })

  test("gets the response of Zoom's library, with the secret that the caller has used", async () => {
    const { hook, headers, body, reply } = SAMPLES.zoomHandshake
    const { node, post, events, counted } = await inboxOf({
      ...fields,
      secrets: ['old', ...hook.secrets],
    })
    node.clock.wallShiftMs = SAMPLES.seconds * 1_000 - node.clock.wallMs()

    expect((await post(body, headers)).body).toEqual(reply)
    expect([await events(), await counted()]).toEqual([[], ['handshake 1']])
  })

  test('signs nothing without a valid and fresh signature of this very body', async () => {
    const { post, time } = await inboxOf(fields)
    const body = bodyOf('abc')

    for (const headers of [
      {},
      signed(body, time, 'other'),
      signed(body, '1'),
      signed(bodyOf('x'), time),
    ]) {
      const { status, text } = await post(body, headers)
      expect([status, text.includes(mac('abc'))]).toEqual([401, false])
    }
  })

  test('never signs the text of a delivery', async () => {
    const { post, time } = await inboxOf(fields)

    for (const text of [`v0:${time}:{}`, `${time}.{}`, 'a\n', '']) {
      const reply = await post(bodyOf(text), signed(bodyOf(text), time))
      expect([reply.status, reply.text.includes(mac(text))]).toEqual([400, false])
    }
  })
})

describe('HOOKS_FILE', () => {
  test.each([
    { kind: 'github' },
    { kind: 'mailgun', secrets: ['other', SECRET] },
    { kind: 'twilio', url: 'https://a.test/' },
    { signature_header: 's', id: '{hash}' },
    {
      signature_header: 's',
      id: '{hash}',
      secret_encoding: 'base64',
      secrets: [btoa(`${SECRET}\0`)],
    },
  ])("refuses Zoom's key for %j, which would take a signed challenge", (other) => {
    expect(() => hooksOf({ kind: 'zoom' }, other)).toThrow(
      'hooks[1].secrets: must differ from those of a',
    )
    expect(() => hooksOf(other, ZOOM)).toThrow('hooks[0].secrets: must differ from those of b')
  })

  test('lets two hooks for Zoom share a secret', () => {
    expect(hooksOf({ kind: 'zoom' }, { kind: 'zoom' })).toHaveLength(2)
  })

  test.each([
    [{ signed_text: '{time}{body}' }, 'needs a separator'],
    [{ signed_text: 'v0:{time}' }, 'can have {signature} only'],
    [{ challenge: '{query:a}' }, 'can have {signature} only'],
    [{ challenge: '{field:a}{header:a}' }, 'can have {signature} only'],
    [{ challenge_token: '{query:a}', verify_token: 'a' }, 'can have {signature} only'],
  ])('refuses a custom handshake with %j', (change, fault) => {
    expect(() => hooksOf({ ...ZOOM, ...change })).toThrow(fault)
  })
})

test("Meta's GET gets its challenge as plain text, if it has the verify token", async () => {
  const { node, counted } = await inboxOf({ kind: 'meta', verify_token: 'known' })
  const get = (query: string) => node.request(`/hooks/a?hub.challenge=%3Cscript%3E&${query}`)

  const { text, headers } = await get('hub.mode=subscribe&hub.verify_token=known')

  expect([text, headers.get('content-type'), headers.get('x-content-type-options')]).toEqual([
    '<script>',
    'text/plain; charset=utf-8',
    'nosniff',
  ])
  expect([await counted(), node.warnings]).toEqual([['handshake 1'], []])
  for (const token of ['', 'other', SECRET])
    expect((await get(`hub.mode=subscribe&hub.verify_token=${token}`)).status).toBe(401)
  expect((await get('hub.verify_token=known')).status).toBe(400)
  expect(node.warnings.join()).not.toMatch(/known|hidden/)
})

test("Microsoft Graph's POST gets its challenge from a custom hook with a token in the URL", async () => {
  const { post, events } = await inboxOf({
    ...{ token_parameter: 'token', challenge: '{query:validationToken}' },
    ...{ split: 'value', id: '{hash}' },
  })

  expect((await post('', {}, `?token=${SECRET}&validationToken=a%3A+b`)).text).toBe('a: b')
  expect((await post('', {}, '?validationToken=a')).status).toBe(401)
  await post('{"value":[{"a":1}]}', {}, `?token=${SECRET}`)
  expect(await events()).toMatchObject([{ payload: { a: 1 } }])
})
