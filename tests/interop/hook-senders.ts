// Deliveries as each maker sends them, signed by the maker's own library.

import { createHmac } from 'node:crypto'
import { sign as signAsGitHub } from '@octokit/webhooks-methods'
import '@shopify/shopify-api/adapters/web-api'
import { ApiVersion, LogSeverity, shopifyApi } from '@shopify/shopify-api'
import { createSHA256HMAC, HashFormat } from '@shopify/shopify-api/runtime'
import { verifySlackRequest } from '@slack/bolt'
import { Webhook } from 'standardwebhooks'
import Stripe from 'stripe'
import { expect } from 'vitest'

export interface Delivery {
  readonly headers: Record<string, string>
  readonly body: string
}

export interface Sender {
  /** Its settings in HOOKS_FILE. */
  readonly hook: { readonly kind: string } & Record<string, string>
  /** The end of the topic. */
  readonly type: string
  readonly signsTime: boolean
  readonly send: (id: string, secret: string, seconds: number) => Promise<Delivery>
}

/** JSON.parse makes it …500. */
export const LONG = '820982911946154509'

/** Indented, as Stripe's are. */
const bodyOf = (fields: object): string =>
  JSON.stringify({ ...fields, note: 'Grüße 🎉', order: 0 }, null, 2).replace(
    '"order": 0',
    `"order": ${LONG}`,
  )

const standard = (prefix: string): Sender => ({
  ...{ hook: { kind: 'standard' }, type: 'user.created', signsTime: true },
  send: async (id, secret, seconds) => {
    const body = bodyOf({ type: 'user.created' })
    const signature = new Webhook(secret).sign(id, new Date(seconds * 1_000), body)
    const headers = Object.entries({ id, timestamp: String(seconds), signature })
    return {
      body,
      headers: Object.fromEntries(headers.map(([name, value]) => [`${prefix}-${name}`, value])),
    }
  },
})

export async function fromGitHub(
  id: string,
  secret: string,
  event: string,
  json: string,
  isForm = false,
): Promise<Delivery> {
  const body = isForm ? String(new URLSearchParams({ payload: json })) : json
  const headers = {
    'content-type': isForm ? 'application/x-www-form-urlencoded' : 'application/json',
    ...{ 'x-github-delivery': id, 'x-github-event': event },
    'x-hub-signature-256': await signAsGitHub(secret, body),
  }
  return { body, headers }
}

const gitHub = (isForm: boolean): Sender => ({
  ...{ hook: { kind: 'github' }, type: 'issues.opened', signsTime: false },
  send: (id, secret) => fromGitHub(id, secret, 'issues', bodyOf({ action: 'opened' }), isForm),
})

const stripe: Sender = {
  ...{ hook: { kind: 'stripe' }, type: 'invoice.paid', signsTime: true },
  send: async (id, secret, timestamp) => {
    const payload = bodyOf({ id, object: 'event', type: 'invoice.paid' })
    const signature = Stripe.webhooks.generateTestHeaderString({ payload, secret, timestamp })
    const type = 'application/json; charset=utf-8'
    return { body: payload, headers: { 'content-type': type, 'stripe-signature': signature } }
  },
}

const shopify: Sender = {
  ...{ hook: { kind: 'shopify' }, type: 'orders/create', signsTime: false },
  send: async (id, secret) => {
    const body = bodyOf({})
    const headers = {
      'x-shopify-hmac-sha256': await createSHA256HMAC(secret, body, HashFormat.Base64),
      ...{ 'x-shopify-topic': 'orders/create', 'x-shopify-shop-domain': 'a.myshopify.com' },
      ...{ 'x-shopify-event-id': id, 'x-shopify-webhook-id': crypto.randomUUID() },
      'x-shopify-api-version': '2026-01',
    }
    // The library's receiver vouches for the names of the headers.
    const { webhooks } = shopifyApi({
      ...{ apiKey: 'key', apiSecretKey: secret, hostName: 'localhost', isEmbeddedApp: false },
      ...{ apiVersion: ApiVersion.January26, logger: { level: LogSeverity.Error } },
    })
    const rawRequest = new Request('http://localhost', { method: 'POST', headers })
    const validation = await webhooks.validate({ rawBody: body, rawRequest })
    expect(validation).toMatchObject({ valid: true, eventId: id })
    return { body, headers }
  },
}

/** Slack's library for Node.js cannot sign, so its verifier vouches for our signature. */
const slack: Sender = {
  ...{ hook: { kind: 'slack' }, type: 'app_mention', signsTime: true },
  send: async (id, signingSecret, seconds) => {
    const body = bodyOf({ type: 'event_callback', event_id: id, event: { type: 'app_mention' } })
    const mac = createHmac('sha256', signingSecret).update(`v0:${seconds}:${body}`).digest('hex')
    const headers = { 'x-slack-signature': `v0=${mac}`, 'x-slack-request-timestamp': seconds }
    verifySlackRequest({ signingSecret, body, headers, nowMilliseconds: seconds * 1_000 })
    return { body, headers: { ...headers, 'x-slack-request-timestamp': String(seconds) } }
  },
}

/** Many services copy GitHub's scheme under another header. */
const custom: Sender = {
  hook: { kind: 'custom', signature_header: 'X-Signature', id_field: 'id', type_field: 'type' },
  ...{ type: 'build', signsTime: false },
  send: async (id, secret) => {
    const body = bodyOf({ id, type: 'build' })
    return { body, headers: { 'x-signature': await signAsGitHub(secret, body) } }
  },
}

/** By the name of the hook. */
export const SENDERS = {
  ...{ standard: standard('webhook'), svix: standard('svix') },
  ...{ github: gitHub(false), form: gitHub(true) },
  ...{ stripe, shopify, slack, custom },
}
