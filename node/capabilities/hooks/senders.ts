// What differs between the kinds of hooks: what a sender signs, where it puts the signature, the id
// and the type, and how long it waits for the response.

import type { Hook, HookKind } from '../../../client/contract/files/hooks-file.ts'

/** The value of a header, by its lower-case name. */
export type Header = (name: string) => string | undefined

/** A header, or a field of the body by its dotted path. */
export type Place = { readonly header: string } | { readonly field: string }

/** What a request offers as proof of its origin. */
export interface Proof {
  /** The header to blame. */
  readonly header: string
  /** One valid candidate suffices: a sender signs with each of its secrets during a rotation. */
  readonly candidates: readonly string[]
  /** Of the HMAC-SHA256. Empty: the candidates are the secret itself. */
  readonly encodings: readonly ('hex' | 'base64')[]
  /** Signed in front of the body. */
  readonly prefix?: string
  /** The signed time, in seconds since the epoch. */
  readonly time?: string
  readonly keyOf?: (secret: string) => Uint8Array
}

interface Sender {
  readonly patienceMs: number
  readonly proof: (header: Header) => Proof
  /** The first that the delivery has is its id. */
  readonly ids: readonly Place[]
  /** Each adds levels to the topic, if those before it did. */
  readonly types: readonly Place[]
  readonly source?: Place
  /** Several deliveries can have one id, but a retry has the same body. So another body is another delivery. */
  readonly sharesIds?: true
  /** An id names one event, whose body changes from retry to retry. So another body is no loss. */
  readonly rewritesRetries?: true
  /** Its JSON can come as the field `payload` of a form. */
  readonly wrapsInForm?: true
  /** Some of its requests have no id by design. Their type is here. */
  readonly typesWithoutId?: readonly Place[]
}

/** A request with one of these was meant for a hook, whatever its path. */
export const SIGNATURE_HEADERS = [
  ...['webhook-signature', 'svix-signature', 'x-hub-signature-256', 'stripe-signature'],
  ...['x-shopify-hmac-sha256', 'shopify-hmac-sha256', 'x-slack-signature'],
]

const SENDERS: Readonly<Record<Exclude<HookKind, 'custom'>, Sender>> = {
  standard: {
    patienceMs: 15_000,
    proof: (header) => {
      const own = (name: string) => header(`webhook-${name}`) ?? header(`svix-${name}`) ?? ''
      return {
        header: 'webhook-signature',
        candidates: valuesAfter('v1,', own('signature').split(' ')),
        encodings: ['base64'],
        prefix: `${own('id')}.${own('timestamp')}.`,
        time: own('timestamp'),
        keyOf: (secret) => Buffer.from(secret.replace(/^whsec_/, ''), 'base64'),
      }
    },
    // In the same order as in the proof, so the id that is stored is the one that was signed.
    ids: [{ header: 'webhook-id' }, { header: 'svix-id' }],
    types: [{ field: 'type' }],
  },
  github: {
    patienceMs: 10_000,
    proof: (header) => ({
      header: 'x-hub-signature-256',
      candidates: valuesAfter('sha256=', [header('x-hub-signature-256') ?? '']),
      encodings: ['hex'],
    }),
    ids: [{ header: 'x-github-delivery' }],
    types: [{ header: 'x-github-event' }, { field: 'action' }],
    sharesIds: true,
    wrapsInForm: true,
  },
  stripe: {
    patienceMs: 10_000,
    proof: (header) => {
      const items = (header('stripe-signature') ?? '').split(',')
      const [time = ''] = valuesAfter('t=', items)
      return {
        header: 'stripe-signature',
        candidates: valuesAfter('v1=', items),
        encodings: ['hex'],
        prefix: `${time}.`,
        time,
      }
    },
    ids: [{ field: 'id' }],
    types: [{ field: 'type' }],
    rewritesRetries: true,
  },
  shopify: {
    patienceMs: 5_000,
    proof: shopifyProof('x-shopify-hmac-sha256'),
    // Shopify's library takes the event's id as optional, and the delivery's as required.
    ids: [{ header: 'x-shopify-event-id' }, { header: 'x-shopify-webhook-id' }],
    types: [{ header: 'x-shopify-topic' }],
    // An app has one secret for all shops, and most bodies do not name theirs.
    source: { header: 'x-shopify-shop-domain' },
    sharesIds: true,
  },
  slack: {
    patienceMs: 3_000,
    proof: (header) => {
      const time = header('x-slack-request-timestamp') ?? ''
      return {
        header: 'x-slack-signature',
        candidates: valuesAfter('v0=', [header('x-slack-signature') ?? '']),
        encodings: ['hex'],
        prefix: `v0:${time}:`,
        time,
      }
    },
    ids: [{ field: 'event_id' }],
    types: [{ field: 'event.type' }],
    // `app_rate_limited`, slash commands and interactions.
    typesWithoutId: [{ field: 'type' }],
    wrapsInForm: true,
  },
}

/** Shopify's Events subscriptions, whose headers have no `x-`. */
const SHOPIFY_EVENTS: Sender = {
  patienceMs: SENDERS.shopify.patienceMs,
  proof: shopifyProof('shopify-hmac-sha256'),
  ids: [{ header: 'shopify-webhook-id' }],
  types: [{ header: 'shopify-topic' }, { header: 'shopify-action' }],
  source: { header: 'shopify-shop-domain' },
  sharesIds: true,
}

function shopifyProof(name: string): Sender['proof'] {
  return (header) => ({
    header: name,
    candidates: valuesAfter('', [header(name) ?? '']),
    encodings: ['base64'],
  })
}

export function senderOf(hook: Hook, header?: Header): Sender {
  if (hook.kind === 'shopify' && header?.('shopify-hmac-sha256')) return SHOPIFY_EVENTS
  if (hook.kind !== 'custom') return SENDERS[hook.kind]
  const isToken = hook.token_header !== undefined
  const name = hook.token_header ?? hook.signature_header!
  return {
    patienceMs: 5_000,
    proof: (header) => {
      const value = header(name) ?? ''
      const bare = value.replace(isToken ? /^bearer +/i : /^sha256=/i, '')
      return {
        header: name,
        candidates: value === '' ? [] : [value, bare],
        encodings: isToken ? [] : ['hex', 'base64'],
      }
    },
    ids: placesOf(hook.id_header, hook.id_field),
    types: placesOf(hook.type_header, hook.type_field),
  }
}

function placesOf(header: string | undefined, field: string | undefined): Place[] {
  if (header !== undefined) return [{ header }]
  return field === undefined ? [] : [{ field }]
}

function valuesAfter(label: string, items: readonly string[]): string[] {
  return items
    .map((item) => item.trim())
    .filter((item) => item.length > label.length && item.startsWith(label))
    .map((item) => item.slice(label.length))
}
