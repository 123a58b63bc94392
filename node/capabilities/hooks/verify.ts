// Authenticates a delivery by its raw bytes. No comparison takes a time that depends on a secret.

import { createHmac, hash, timingSafeEqual } from 'node:crypto'
import { SekaliError } from '../../../client/errors.ts'
import type { Proof } from './senders.ts'

/** How far a signed time may be from this node's clock, in either direction. */
const HOOK_SKEW_SECONDS_MAX = 300
/** Each costs a hash, and an anonymous sender chooses their number. */
const HOOK_SIGNATURES_MAX = 16

/**
 * Throws `bad_signature`. It has a `limit` if the signature is valid and only its time is not.
 * `bodies`: what the sender may have signed.
 */
export function verify(
  proof: Proof,
  secrets: readonly string[],
  bodies: readonly Uint8Array[],
  nowMs: number,
): void {
  const { header: field, candidates, time } = proof
  if (candidates.length === 0) {
    throw new SekaliError('bad_signature', `the header ${field} is missing or malformed`, { field })
  }
  const expected = secrets
    .flatMap((secret) => bodies.flatMap((body) => validValues(proof, secret, body)))
    .map(digestOf)
  const offered = candidates.slice(0, HOOK_SIGNATURES_MAX).map(digestOf)
  if (!offered.some((one) => expected.some((other) => timingSafeEqual(one, other)))) {
    throw new SekaliError('bad_signature', `${field} matches no secret of this hook`, { field })
  }
  if (time === undefined) return
  const skewSeconds = /^\d+$/.test(time) ? Math.abs(nowMs / 1_000 - Number(time)) : Infinity
  if (skewSeconds <= HOOK_SKEW_SECONDS_MAX) return
  throw new SekaliError(
    'bad_signature',
    `the signed time is more than ${HOOK_SKEW_SECONDS_MAX} seconds from this node's clock`,
    { field, limit: { name: 'hookSkewSecondsMax', value: HOOK_SKEW_SECONDS_MAX } },
  )
}

/** As header values, which Node.js decodes as Latin-1. */
function validValues(proof: Proof, secret: string, body: Uint8Array): string[] {
  const { encodings, prefix = '', keyOf = Buffer.from } = proof
  if (encodings.length === 0) return [Buffer.from(secret).toString('latin1')]
  const mac = createHmac('sha256', keyOf(secret)).update(prefix, 'latin1').update(body).digest()
  const texts = encodings.map((encoding) => mac.toString(encoding))
  return encodings.includes('hex') ? [...texts, mac.toString('hex').toUpperCase()] : texts
}

/** Gives both sides of a comparison the same length. */
const digestOf = (text: string): Buffer => hash('sha256', text, 'buffer')
