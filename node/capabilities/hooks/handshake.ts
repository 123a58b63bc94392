// A sender's test of a new URL, which wants its challenge back. The caller is authenticated first,
// except for a probe, which gets nothing.
//
// Zoom wants the challenge signed, with the key that also signs deliveries. HOOKS_FILE allows that only
// if the caller's own signature covers the challenge, and if every hook with that key signs texts
// with a separator. So a challenge with a separator is never signed.

import {
  listOf,
  type Sender,
  SIGNABLE_CHALLENGE,
} from '../../../client/contract/files/hook-sender.ts'
import { filled, placeholdersOf, templateOf } from '../../../client/contract/files/hook-template.ts'
import { type Hook, sendersOf } from '../../../client/contract/files/hooks-file.ts'
import { SekaliError } from '../../../client/errors.ts'
import { contentOf } from './content.ts'
import { type Head, type LookUp, valuesOf } from './head.ts'
import { macOf } from './signature.ts'
import { type Authentic, matching } from './verify.ts'

/** Anybody can send one, and it is parsed. */
const PROBE_BYTES_MAX = 1_024

/** The response: plain text, or the members of a JSON object. */
export interface Handshake {
  readonly reply: string | Readonly<Record<string, string>>
}

/** Null unless the request is the sender's unsigned check of the connection. */
export function handshakeOfProbe(hook: Hook, head: Head, body: Buffer): Handshake | null {
  const isProbe = ({ probe_if }: Sender) =>
    probe_if !== undefined && holds(probe_if, valuesOf(head, contentOf(body).field))
  return body.length <= PROBE_BYTES_MAX && sendersOf(hook).some(isProbe) ? { reply: '' } : null
}

/** Null if the request is a delivery. */
export function handshakeOfPost({ sender, secret }: Authentic, lookUp: LookUp): Handshake | null {
  const challenge = sender.challenge_token === undefined ? challengeOf(sender, lookUp) : undefined
  if (challenge === undefined) return null
  return replyOf(sender, challenge, () => {
    if (SIGNABLE_CHALLENGE.test(challenge))
      return macOf(sender, secret, [challenge]).toString(sender.encoding ?? 'hex')
    throw new SekaliError('malformed_body', 'a challenge to sign must be in the alphabet of base64')
  })
}

/** Null if this hook takes no GET. */
export function handshakeOfGet(hook: Hook, head: Head): Handshake | null {
  const sender = sendersOf(hook).find(({ challenge_token }) => challenge_token !== undefined)
  if (sender === undefined) return null
  const lookUp = valuesOf(head)
  const token = templateOf(sender.challenge_token!)
  const place = { noun: 'token', name: placeholdersOf(token)[0]!.names[0]! }
  const why = 'it is not the verify_token of this hook'
  matching([hook.verify_token!], place, listOf(filled(token, lookUp)), why)

  const challenge = challengeOf(sender, lookUp)
  if (!challenge)
    throw new SekaliError('bad_parameter', 'this GET is no handshake with a challenge')
  return replyOf(sender, challenge, () => '')
}

function challengeOf({ challenge, challenge_if }: Sender, lookUp: LookUp): string | undefined {
  if (challenge === undefined) return undefined
  if (challenge_if === undefined) return filled(templateOf(challenge), lookUp)
  return holds(challenge_if, lookUp) ? (filled(templateOf(challenge), lookUp) ?? '') : undefined
}

/** `condition` is TEMPLATE=VALUE. */
function holds(condition: string, lookUp: LookUp): boolean {
  const end = condition.lastIndexOf('}') + 1
  return filled(templateOf(condition.slice(0, end)), lookUp) === condition.slice(end + '='.length)
}

function replyOf({ challenge_reply }: Sender, challenge: string, sign: () => string): Handshake {
  if (challenge_reply === undefined) return { reply: challenge }
  const members = Object.entries(challenge_reply).map(([name, value]) => [
    name,
    value === '{signature}' ? sign() : challenge,
  ])
  return { reply: Object.fromEntries(members) }
}
