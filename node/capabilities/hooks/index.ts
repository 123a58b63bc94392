// The capability that receives webhooks. It has no replicated state: a delivery becomes an event.

import { Hono } from 'hono'
import { z } from 'zod'
import type { Capability } from '../../front/http/capability.ts'
import type { Env } from '../../front/http/env.ts'
import { jsonOf, WRITES } from '../../front/http/openapi/operation.ts'
import { route } from '../../front/http/route.ts'
import { Deliveries } from './deliveries.ts'
import { Receiver } from './receive.ts'

const responseSchema = z.union([
  z.object({
    topic: z.string(),
    event_id: z.string(),
    outcome: z.enum(['accepted', 'duplicate']),
  }),
  z.object({ challenge: z.string() }).meta({ description: "For Slack's url_verification." }),
  z
    .object({ plainToken: z.string(), encryptedToken: z.string() })
    .meta({ description: "For Zoom's endpoint.url_validation." }),
  z
    .object({ outcome: z.enum(['accepted', 'duplicate']), accepted: z.int(), duplicates: z.int() })
    .meta({ description: 'For a hook that splits its deliveries.' }),
])

const described = route('nothing', {
  id: 'receiveHook',
  isForHooks: true,
  summary: 'Receive a webhook',
  description:
    'HOOKS_FILE gives each name a kind, such as github or custom, and secrets. The kind ' +
    "says which headers carry the signature, which replaces a client's token, and where the id and the type are. " +
    'The body, of any media type, becomes the payload of an event in the topic `hooks.NAME.TYPE`. The example is ' +
    'for a hook of the kind github with the secret `example`.',
  path: { schema: z.object({ name: z.string() }), example: { name: 'code' } },
  // Not refused: the URL is the sender's to decorate.
  query: { schema: z.object({}) },
  headers: {
    schema: z.object({
      'x-hub-signature-256': z.string().optional(),
      'x-github-delivery': z.string().optional(),
      'x-github-event': z.string().optional(),
    }),
    example: {
      'x-hub-signature-256':
        'sha256=66d232ca538dfa45319d53aaac1ec5d2880072cbecdf4d38ffb674a4ef69d7f7',
      'x-github-delivery': 'd-1',
      'x-github-event': 'issues',
    },
  },
  body: jsonOf(z.looseObject({}), { action: 'opened' }),
  answers: {
    200: {
      description:
        'The delivery is committed, now or earlier. A sender that would act on this receipt gets another response.',
      content: jsonOf(responseSchema, {
        topic: 'hooks.code.issues.opened',
        event_id: 'd-1',
        outcome: 'accepted',
      }),
    },
  },
  problems: [
    ...(['bad_signature', 'not_found', 'no_event_id', 'other_shard', 'unavailable'] as const),
    ...(['body_too_large', 'batch_too_large', 'event_too_large', 'request_timeout'] as const),
    ...(['malformed_body', 'unsupported_media_type'] as const),
    ...WRITES,
  ],
})

const handshake = route('nothing', {
  id: 'verifyHook',
  isForHooks: true,
  summary: "Answer a webhook sender's handshake",
  description:
    'Only for a hook with a `verify_token`, such as one of the kind meta. Any other responds with 405.',
  path: { schema: z.object({ name: z.string() }), example: { name: 'chat' } },
  query: {
    schema: z.object({
      'hub.mode': z.string().optional(),
      'hub.verify_token': z.string().optional(),
      'hub.challenge': z.string().optional(),
    }),
    example: { 'hub.mode': 'subscribe', 'hub.verify_token': 'known', 'hub.challenge': '1158' },
  },
  answers: {
    200: {
      description: 'The challenge.',
      content: { 'text/plain': { schema: z.string(), example: '1158' } },
    },
  },
  problems: ['bad_signature'],
})

export const hooks: Capability = {
  tags: { hooks: 'Webhooks of other services.' },
  open(node) {
    const deliveries = new Deliveries(node)
    const receiver = new Receiver(node, deliveries)
    return {
      routes: new Hono<Env>()
        .post('/hooks/:name', described, (c) => receiver.receive(c))
        .get('/hooks/:name', handshake, (c) => receiver.greet(c)),
      metrics: deliveries.metrics(),
    }
  },
}
