// The table "Retries" of docs/reference/hooks.md: each kind gets a delivery, and then the latest and most
// different retry that its sender can make.

import { createHmac, createSign, generateKeyPairSync, hash } from 'node:crypto'
import { describe, expect, test } from 'vitest'
import { HOOK_KINDS } from '../../../../client/contract/files/hooks-file.ts'
import { drawn } from '../../../volume.ts'
import { inboxOf, mac, SECRET } from './inbox.ts'

type Request = readonly [body: string, headers: Record<string, string>, query?: string]

interface Row {
  readonly hook?: object
  readonly lateHours: number
  /** The sender does not promise to sign again. */
  readonly keepsTime?: true
  readonly response?: RegExp
  /** `attempt` is 0 for the first delivery. */
  readonly request: (time: number, attempt: number, text: string) => Request
}

const json = JSON.stringify
const base64 = (text: string, key: string | Buffer = SECRET, algorithm = 'sha256') =>
  createHmac(algorithm, key).update(text).digest('base64')
const withHeaders = (body: string, headersOf: (body: string) => Request[1]): Request => [
  body,
  headersOf(body),
]
const KEYS = generateKeyPairSync('ec', { namedCurve: 'P-256' })
const STANDARD = { secrets: [`whsec_${btoa(SECRET)}`] }
const standard = (body: string, time: number): Request => [
  body,
  {
    ...{ 'webhook-id': '1', 'webhook-timestamp': `${time}` },
    'webhook-signature': `v1,${base64(`1.${time}.${body}`)}`,
  },
]
const hub = (body: string) => ({ 'x-hub-signature-256': `sha256=${mac(body)}` })
const push = (attempt: number, text: string) =>
  json({ object_kind: 'push', email: attempt ? '[REDACTED]' : 'a@example.com', text })

const ROWS: Record<string, Row> = {
  standard: {
    hook: STANDARD,
    lateHours: 28,
    request: (time, _, text) => standard(json({ text }), time),
  },
  github: {
    lateHours: 72,
    request: (_, __, text) =>
      withHeaders(json({ text }), (body) => ({ ...hub(body), 'x-github-delivery': '1' })),
  },
  gitlab: {
    hook: STANDARD,
    lateHours: 48,
    request: (time, attempt, text) => standard(push(attempt, text), time),
  },
  stripe: {
    lateHours: 72,
    request: (time, attempt, text) =>
      withHeaders(json({ id: 1, pending_webhooks: attempt, text }), (body) => ({
        'stripe-signature': `t=${time},v1=${mac(`${time}.${body}`)}`,
      })),
  },
  paddle: {
    lateHours: 72,
    request: (time, attempt, text) =>
      withHeaders(json({ event_id: 1, notification_id: attempt, text }), (body) => ({
        'paddle-signature': `ts=${time};h1=${mac(`${time}:${body}`)}`,
      })),
  },
  shopify: {
    lateHours: 4,
    request: (_, __, text) =>
      withHeaders(json({ text }), (body) => ({
        'x-shopify-hmac-sha256': base64(body),
        'x-shopify-event-id': '1',
      })),
  },
  slack: {
    lateHours: 24,
    request: (time, attempt, text) =>
      withHeaders(json({ event_id: 1, text }), (body) => ({
        ...{ 'x-slack-request-timestamp': `${time}`, 'x-slack-retry-num': `${attempt}` },
        'x-slack-signature': `v0=${mac(`v0:${time}:${body}`)}`,
      })),
  },
  zoom: {
    ...{ lateHours: 1.5, keepsTime: true },
    request: (time, _, text) =>
      withHeaders(json({ text }), (body) => ({
        'x-zm-request-timestamp': `${time}`,
        'x-zm-signature': `v0=${mac(`v0:${time}:${body}`)}`,
      })),
  },
  meta: {
    ...{ hook: { verify_token: 'known' }, lateHours: 7 * 24 },
    request: (time, _, text) =>
      withHeaders(
        json({ entry: [{ time, changes: [{ value: { messages: [{ id: 1, text }] } }] }] }),
        hub,
      ),
  },
  twilio: {
    ...{ hook: { url: 'https://a.test/a' }, lateHours: 0.01, response: /<Response\/>$/ },
    request: (_, __, text) => [
      `Body=${text}`,
      {
        'x-twilio-signature': base64(`https://a.test/aBody${text}`, SECRET, 'sha1'),
        'i-twilio-idempotency-token': '1',
      },
    ],
  },
  'twilio, Event Streams': {
    ...{ hook: { kind: 'twilio', url: 'https://a.test/a' }, lateHours: 4 },
    response: /<Response\/>$/,
    request: (_, __, text) => {
      const body = json([{ specversion: '1.0', id: 'EZ1', data: { text } }])
      const query = `?bodySHA256=${hash('sha256', body)}`
      const signature = base64(`https://a.test/a${query}`, SECRET, 'sha1')
      return [body, { 'x-twilio-signature': signature }, query]
    },
  },
  mailgun: {
    ...{ lateHours: 8.1, keepsTime: true },
    request: (timestamp, _, text) => {
      const signature = { timestamp, token: 't', signature: mac(`${timestamp}t`) }
      return [json({ signature, 'event-data': { id: 1, timestamp: 1, text } }), {}]
    },
  },
  sendgrid: {
    hook: { secrets: [KEYS.publicKey.export({ type: 'spki', format: 'der' }).toString('base64')] },
    ...{ lateHours: 24, keepsTime: true },
    request: (time, _, text) =>
      withHeaders(json([{ sg_event_id: 1, text }]), (body) => ({
        'x-twilio-email-event-webhook-timestamp': `${time}`,
        'x-twilio-email-event-webhook-signature': createSign('sha256')
          .update(`${time}${body}`)
          .sign(KEYS.privateKey, 'base64'),
      })),
  },
}

const SENDERS = new Set([...HOOK_KINDS.filter((kind) => kind !== 'custom'), ...Object.keys(ROWS)])
const WITH_LARGE_BODY = drawn([...SENDERS], 2)

describe.each([...SENDERS])('%s', (kind) => {
  const { hook, lateHours, keepsTime, response = /"outcome"/, request } = ROWS[kind]!

  test('its last retry is a duplicate, and raises no alert', async () => {
    const { node, post, time, counted } = await inboxOf({ kind, ...hook })
    const lateSeconds = Math.round(lateHours * 3_600)

    const first = await post(...request(Number(time), 0, 'a'))
    node.clock.wallShiftMs = lateSeconds * 1_000
    const retry = await post(...request(Number(time) + (keepsTime ? 0 : lateSeconds), 1, 'a'))

    for (const { text } of [first, retry]) expect(text).toMatch(response)
    expect([await counted(), node.warnings]).toEqual([['accepted 1', 'duplicate 1'], []])
  })

  test.runIf(WITH_LARGE_BODY.includes(kind))('a delivery of 5 MB is stored', async () => {
    const { post, time, counted } = await inboxOf({ kind, ...hook })

    await post(...request(Number(time), 0, 'x'.repeat(5_000_000)))

    expect(await counted()).toEqual(['accepted 1'])
  })
})

test.each([
  ['idempotency-key', 'duplicate', 'id'],
  ['x-gitlab-event-uuid', 'accepted', 'content'],
])('at GitLab, another body with the same %s is %s', async (header, outcome, key_from) => {
  const { node, post, events } = await inboxOf({ kind: 'gitlab' })
  const headers = { 'x-gitlab-token': SECRET, [header]: '1' }
  await post(push(0, 'a'), headers)

  const { body } = await post(push(1, 'a'), headers)

  expect([body.outcome, node.warnings]).toEqual([outcome, []])
  expect((await events())[0].key_from).toBe(key_from)
})

test('in one delivery, each id has its own meaning of another body', async () => {
  const id = [{ id: '{field:a}', on_conflict: 'ignore' }, '{field:b}']
  const { node, post } = await inboxOf({ token_header: 't', split: '.', id })

  for (const n of [1, 2])
    await post(
      json([
        { a: 'one', n },
        { b: 'two', n },
      ]),
      { t: SECRET },
    )

  expect(node.warnings).toEqual([expect.stringContaining('"event_id":"two"')])
})
