// Two query parameters with which a client limits where and when a request may take effect.

import { z } from 'zod'

export const IF_IDENTITY = 'if_identity'
export const SESSION = 'session'

/** The writes that need `session`; all others are idempotent. GET /cache/get and POST /publish take it, too. */
export const FENCED_WRITES =
  /^(?!GET)\w+ \/(cache|members|retention|forget|locks\/(acquire|release)|queue\/(consume|ack|groups|redrive|discard|replay))\b/

export const ifIdentitySchema = z
  .string()
  .regex(/^[\w-]{1,64}$/)
  .meta({
    description:
      'The header `sekali-identity` of an earlier response. A node of another cluster refuses the request, which then has no effect.',
  })

export const sessionSchema = z
  .string()
  .regex(/^[\w-]{1,32}(\.\d{1,15}){2}$/)
  .meta({
    description:
      '`ID.GENERATION.EPOCH`, at first a random id, 0 and 0. Raise the epoch whenever you give up an attempt: your next ' +
      'request then fences it. If the present value is refused, take a new id, the `generation` of the error, and epoch 0.',
  })
