// The built-in kinds of hooks. A kind has one row for each format of its sender, and the first row
// that authenticates a delivery reads it. docs/reference/hooks.md names the source of each format,
// and what each sender does in a retry.

import type { Sender } from './hook-sender.ts'

const STANDARD: Sender = {
  signature_header: ['webhook-signature', 'svix-signature'],
  signature_separator: ' ',
  signature_prefix: 'v1,',
  signed_text: '{header:webhook-id|svix-id}.{time}.{body}',
  encoding: 'base64',
  secret_encoding: 'base64',
  time: '{header:webhook-timestamp|svix-timestamp}',
  id: '{header:webhook-id|svix-id}',
}

const HUB: Sender = {
  signature_header: 'x-hub-signature-256',
  signature_prefix: 'sha256=',
  encoding: 'hex',
}

const V0: Sender = {
  signature_prefix: 'v0=',
  signed_text: 'v0:{time}:{body}',
  encoding: 'hex',
  timeout_ms: 3_000,
}

const GITLAB: Sender = {
  type: ['{field:object_kind|event_name}', '{field:object_attributes.action}'],
  // A resend takes its body from GitLab's log, in which mail addresses are redacted.
  on_conflict: 'ignore',
  timeout_ms: 10_000,
}

const TWILIO_BODIES: readonly Sender[] = [
  {
    signed_text: '{url}',
    body_hash: '{query:bodySHA256}',
    split: '.',
    // Event Streams sends CloudEvents. In other JSON, `id` could name a customer.
    id: ['{if:specversion=1.0}{field:id}', '{hash}'],
    type: '{field:type}',
  },
  {
    signed_text: '{url}{form}',
    // A message or a call has one SID in all its callbacks.
    id: ['{header:i-twilio-idempotency-token}', '{hash}'],
    type: '{field:MessageStatus|SmsStatus|CallStatus|EventType}',
    on_conflict: 'store',
  },
]

const WHATSAPP = 'entry.changes.value'

/** With Instagram Login, the entry is the change. */
const ifChange = (...conditions: string[]): string =>
  `{if:${conditions.flatMap((one) => [`entry.changes.${one}`, `entry.${one}`]).join('|')}}`

/** A lead or a comment is created only once. It can be hidden twice, with the same `created_time`. */
const CREATIONS = [
  ifChange('field=leadgen', 'field=comments', 'field=live_comments'),
  ifChange('value.item=comment') + ifChange('value.verb=add'),
]

export const KINDS = {
  standard: [{ ...STANDARD, type: '{field:type}', timeout_ms: 15_000 }],
  github: [
    {
      ...HUB,
      form_field: 'payload',
      id: '{header:x-github-delivery}',
      type: ['{header:x-github-event}', '{field:action}'],
      on_conflict: 'store',
      timeout_ms: 10_000,
    },
  ],
  gitlab: [
    { ...STANDARD, ...GITLAB },
    {
      ...GITLAB,
      token_header: 'x-gitlab-token',
      id: [
        '{header:webhook-id|idempotency-key}',
        // Recursive webhooks share it.
        { id: '{header:x-gitlab-event-uuid}', on_conflict: 'store' },
      ],
    },
  ],
  stripe: [
    {
      signature_header: 'stripe-signature',
      signature_separator: ',',
      signature_prefix: 'v1=',
      signed_text: '{time}.{body}',
      encoding: 'hex',
      time: '{item:t}',
      id: '{field:id}',
      type: '{field:type}',
      on_conflict: 'ignore',
      timeout_ms: 10_000,
    },
  ],
  paddle: [
    {
      signature_header: 'paddle-signature',
      signature_separator: ';',
      signature_prefix: 'h1=',
      signed_text: '{time}:{body}',
      encoding: 'hex',
      time: '{item:ts}',
      id: '{field:event_id}',
      type: '{field:event_type}',
      // Each notification of an event has a `notification_id` of its own.
      on_conflict: 'ignore',
    },
  ],
  shopify: [
    {
      signature_header: 'shopify-hmac-sha256',
      encoding: 'base64',
      id: '{header:shopify-webhook-id}',
      type: ['{header:shopify-topic}', '{header:shopify-action}'],
      source: '{header:shopify-shop-domain}',
      on_conflict: 'store',
    },
    {
      signature_header: 'x-shopify-hmac-sha256',
      encoding: 'base64',
      // Shopify's library takes the event's id as optional, and the delivery's as required.
      id: '{header:x-shopify-event-id|x-shopify-webhook-id}',
      type: '{header:x-shopify-topic}',
      // An app has one secret for all shops, and most bodies do not name theirs.
      source: '{header:x-shopify-shop-domain}',
      on_conflict: 'store',
    },
  ],
  slack: [
    {
      ...V0,
      signature_header: 'x-slack-signature',
      time: '{header:x-slack-request-timestamp}',
      form_field: 'payload',
      id: '{field:event_id}',
      type: '{field:event.type}',
      // `app_rate_limited`, slash commands and interactions.
      type_without_id: '{field:type}',
      // Slack shows any other response to a command, and takes it for the failure of a form.
      reply_without_id: '',
      probe_if: '{field:ssl_check}=1',
      challenge: '{field:challenge}',
      challenge_if: '{field:type}=url_verification',
      challenge_reply: { challenge: '{challenge}' },
    },
  ],
  zoom: [
    {
      ...V0,
      signature_header: 'x-zm-signature',
      time: '{header:x-zm-request-timestamp}',
      // Zoom retries for 85 minutes, and does not promise to sign again.
      time_skew_sec: 2 * 3_600,
      id: '{hash}',
      type: '{field:event}',
      challenge: '{field:payload.plainToken}',
      challenge_if: '{field:event}=endpoint.url_validation',
      challenge_reply: { plainToken: '{challenge}', encryptedToken: '{signature}' },
    },
  ],
  meta: [
    {
      ...HUB,
      split: [`${WHATSAPP}.messages`, `${WHATSAPP}.statuses`, 'entry.messaging', 'entry.standby'],
      keep_envelope: true,
      // A customer with a username can lack a phone number. The sender's field comes first.
      envelope_match: {
        'contacts.wa_id': ['from', 'recipient_id'],
        'contacts.user_id': ['from_user_id', 'recipient_user_id'],
      },
      // A status has the id of its message. `entry.time` is that of the delivery, so it is hashed
      // only where nothing else tells two changes apart.
      id: [
        `{field:${WHATSAPP}.messages.id}`,
        `{hash:${WHATSAPP}.statuses|entry.messaging|entry.standby}`,
        ...CREATIONS.map((when) => `${when}{field:entry.id}:{hash:entry.changes|entry.value}`),
        '{hash}',
      ],
      type: [
        '{field:object}',
        '{field:entry.changes.field|entry.field}',
        `{field:${WHATSAPP}.messages.type|${WHATSAPP}.statuses.status}`,
      ],
      // The envelope depends on the batch.
      on_conflict: 'ignore',
      challenge: '{query:hub.challenge}',
      challenge_if: '{query:hub.mode}=subscribe',
      challenge_token: '{query:hub.verify_token}',
    },
  ],
  twilio: TWILIO_BODIES.flatMap((body) =>
    (['hmac-sha256', 'hmac-sha1'] as const).map((algorithm) => ({
      ...body,
      signature_header: 'x-twilio-signature',
      algorithm,
      encoding: 'base64',
      // Twilio reads the response as instructions, and this one has none.
      reply_xml: '<?xml version="1.0" encoding="UTF-8"?><Response/>',
      timeout_ms: 15_000,
    })),
  ),
  mailgun: [
    {
      signature_field: ['signature.signature', 'signature.parent-signature'],
      signed_text: '{time}{field:signature.token}',
      encoding: 'hex',
      time: '{field:signature.timestamp}',
      // Mailgun retries for 8 hours, and does not promise to sign again. A captured signature
      // fits any body for this long.
      time_skew_sec: 9 * 3_600,
      split: 'event-data',
      // Its ids are unique only within a day.
      id: ['{field:id}@{field:timestamp}', '{field:id}'],
      type: '{field:event}',
    },
  ],
  sendgrid: [
    {
      signature_header: 'x-twilio-email-event-webhook-signature',
      signed_text: '{time}{body}',
      algorithm: 'ecdsa-p256-sha256',
      encoding: 'base64',
      time: '{header:x-twilio-email-event-webhook-timestamp}',
      // SendGrid retries for a day, and does not promise to sign again.
      time_skew_sec: 25 * 3_600,
      split: '.',
      id: ['{field:sg_event_id}', '{hash}'],
      type: '{field:event}',
    },
  ],
} satisfies Record<string, readonly Sender[]>
