// Turns what a handler has thrown into the reason of a failure: its type, code, message and root cause.

import { REASON_LENGTH_MAX } from '../../contract/api/queue.ts'
import { issueText } from '../base/schema.ts'

/** Causes can form a cycle. */
const DEPTH_MAX = 8

type Thrown = Readonly<Record<string, unknown>>

export function reasonOf(error: unknown): string {
  try {
    const own = described(error)
    const root = described(rootOf(error))
    if (cutReason(own).includes(root) || own === root) return cutReason(own)
    const cause = `; caused by ${root}`
    // A long message leaves half of the room to its cause.
    const room = Math.max(REASON_LENGTH_MAX / 2, REASON_LENGTH_MAX - cause.length)
    return cutReason(own.split('\n', 1)[0]!.slice(0, room) + cause)
  } catch {
    return 'the handler threw a value that cannot be printed'
  }
}

/** Nodes refuse the half of a surrogate pair. */
export function cutReason(text: string): string {
  return text.slice(0, REASON_LENGTH_MAX).replaceAll(/\p{Cs}/gu, '')
}

function rootOf(error: unknown): unknown {
  let root = error
  for (let depth = 0; depth < DEPTH_MAX; depth += 1) {
    const { cause, errors } = Object(root) as Thrown
    root = cause ?? (Array.isArray(errors) ? errors[0] : null) ?? root
  }
  return root
}

/** Dead messages are grouped by the first line of their reason, so that line must tell failures apart. */
export function textOf({ issues, message, error: detail }: Thrown): string {
  if (Array.isArray(issues) && typeof issues[0]?.message === 'string') return issueText(issues[0])
  const text = ([message, detail].find((value) => typeof value === 'string') ?? '').trim()
  const isHeading = /[:[{(]$/.test(text.split('\n', 1)[0]!.trimEnd())
  return isHeading ? text.replaceAll(/\s+/g, ' ') : text
}

/** Other fields are left out, because they often hold a request with its credentials. */
function described(error: unknown): string {
  if (typeof error !== 'object' || error === null) return String(error) || 'an empty string'
  const { name, code, status, statusCode } = error as Thrown
  const text = textOf(error as Thrown)
  const type = [name, error.constructor?.name].find(
    (value) => value && value !== 'Error' && value !== 'Object',
  )
  // The numeric code of a DOMException only repeats its name.
  const label = [type, error instanceof DOMException ? null : (code ?? status ?? statusCode)]
    .filter((value) => typeof value === 'string' || typeof value === 'number')
    .filter((value) => !text.slice(0, REASON_LENGTH_MAX / 2).includes(String(value)))
    .join(' ')
  if (label !== '' && text !== '') return `${label}: ${text}`
  const bare = error instanceof Error ? 'Error' : `{ ${Object.keys(error).join(', ')} }`
  return label || text || bare
}
