// An HTTP endpoint that receives webhooks: its URL, headers and secrets, and one signed request to it
// (https://www.standardwebhooks.com).
//
// The URL, header values and secrets are credentials, so no error names them.

import { hmac } from '@noble/hashes/hmac.js'
import { sha256 } from '@noble/hashes/sha2.js'
import {
  PUSH_BODY_MS_MAX,
  PUSH_RESPONSE_BYTES_MAX,
  PUSH_SECRET_BYTES_MIN,
  PUSH_SECRETS_MAX,
} from '../../contract/api/push.ts'
import type { Clock } from '../call/ports.ts'
import { fetchOverHttp1 } from '../platform/http-1.ts'
import { failureText } from '../platform/transport.ts'
import type { PushOptions } from './push-options.ts'

export interface Webhook {
  readonly id: string
  readonly body: string
  /** The time of this attempt, which receivers check against replays. */
  readonly wallMs: number
}

export interface Reply {
  readonly status: number
  readonly retryAfter: string | null
  /** The start of the body, in one line. */
  readonly text: string
}

/** The signature's own, and those that belong to the connection. */
const RESERVED_HEADERS =
  /^(webhook-(id|timestamp|signature)|content-length|transfer-encoding|host|connection|keep-alive|upgrade|expect)$/i
const HEADER_NAME = /^[\w!#$%&'*+.^`|~-]+$/
const HEADER_VALUE = /^[\t\x20-\x7e]*$/

/** Shorter words of a URL or header, such as `Bearer` or `webhooks`, help to understand a failure. */
const CREDENTIAL_LENGTH_MIN = 12

const encoder = new TextEncoder()

export class Endpoint {
  readonly #url: string
  readonly #headers: Readonly<Record<string, string>>
  readonly #keys: readonly Uint8Array[]
  readonly #credentials: readonly string[]
  readonly #fetch: NonNullable<PushOptions['fetch']>

  /** Throws a RangeError that names the wrong option. */
  constructor(options: Pick<PushOptions, 'url' | 'secret' | 'headers' | 'fetch'>) {
    this.#url = urlOf(options.url)
    this.#keys = keysOf(options.secret)
    this.#headers = headersOf(options.headers ?? {})
    this.#credentials = credentialsOf(new URL(this.#url), this.#headers)
    this.#fetch = options.fetch ?? fetchOverHttp1
  }

  /** Rejects if no status came. */
  async post({ id, body, wallMs }: Webhook, signal: AbortSignal, clock: Clock): Promise<Reply> {
    const timestamp = String(Math.floor(wallMs / 1_000))
    const signed = encoder.encode(`${id}.${timestamp}.${body}`)
    const signatures = this.#keys.map(
      (key) => `v1,${btoa(String.fromCharCode(...hmac(sha256, key, signed)))}`,
    )
    const headers = {
      ...this.#headers,
      'webhook-id': id,
      'webhook-timestamp': timestamp,
      'webhook-signature': signatures.join(' '),
    }
    // Not as a method: a browser's fetch refuses another `this`.
    const send = this.#fetch
    const request = { method: 'POST', headers, body, redirect: 'manual', signal } as const
    const response = await send(this.#url, request)
    const retryAfter = response.headers.get('retry-after')
    // Error pages repeat the path or a header, and a reason goes into the log and its backups.
    let text = oneLine(await startOf(response, clock))
    for (const credential of this.#credentials) text = text.replaceAll(credential, '[redacted]')
    return { status: response.status, retryAfter, text }
  }
}

/** Why post() has rejected. fetch() has the reason in `cause`. */
export function networkFailure(error: unknown): string {
  return oneLine(failureText((error as Error | null)?.cause ?? error))
}

/** A body that is read to its end leaves the connection usable. One that breaks off changes no status. */
async function startOf({ body }: Response, clock: Clock): Promise<string> {
  if (body === null) return ''
  const reader = body.getReader()
  const decoder = new TextDecoder()
  const cancel = (): void => void reader.cancel().catch(() => {})
  const cancelTimer = clock.after(PUSH_BODY_MS_MAX, cancel)
  let text = ''
  for (let left = PUSH_RESPONSE_BYTES_MAX; left > 0;) {
    const { value } = await reader.read().catch(() => ({ value: undefined }))
    if (value === undefined) break
    text += decoder.decode(value.subarray(0, left), { stream: true })
    left -= value.length
  }
  cancelTimer()
  cancel()
  return text
}

/** The text goes to terminals, so it keeps no control characters. */
const oneLine = (text: string): string => text.replaceAll(/[\s\p{Cc}\p{Cf}]+/gu, ' ').trim()

/** The longest first, since one may contain another. */
function credentialsOf(url: URL, headers: Readonly<Record<string, string>>): string[] {
  const { 'content-type': _, ...others } = headers
  const rawQueryValues = url.search.split('&').map((pair) => pair.slice(pair.indexOf('=') + 1))
  const words = Object.values(others).flatMap((value) => value.split(/\s/))
  return [...url.pathname.split('/'), ...rawQueryValues, ...url.searchParams.values(), ...words]
    .filter(({ length }) => length >= CREDENTIAL_LENGTH_MIN)
    .sort((one, other) => other.length - one.length)
}

function urlOf(given: string | URL | undefined): string {
  const url = URL.canParse(String(given)) ? new URL(String(given)) : null
  if (url === null || !/^https?:$/.test(url.protocol)) {
    throw new RangeError('url must be a URL that begins with http:// or https://')
  }
  if (url.username !== '' || url.password !== '') {
    throw new RangeError('url must not hold credentials; send them in an Authorization header')
  }
  return url.href
}

function keysOf(given: PushOptions['secret'] | undefined): Uint8Array[] {
  const secrets = [given ?? []].flat()
  if (secrets.length === 0 || secrets.length > PUSH_SECRETS_MAX) {
    throw new RangeError(
      `secret must be one secret, or two during a rotation, not ${secrets.length}`,
    )
  }
  return secrets.map((secret) => {
    const key = typeof secret === 'string' ? fromBase64(secret.trim().replace(/^whsec_/, '')) : null
    if (key !== null && key.length >= PUSH_SECRET_BYTES_MIN) return key
    throw new RangeError(
      `secret must be whsec_ and at least ${PUSH_SECRET_BYTES_MIN} bytes in base64. To make one: echo whsec_$(openssl rand -base64 32)`,
    )
  })
}

function fromBase64(text: string): Uint8Array | null {
  // atob() would skip spaces, and so join two secrets in one line.
  if (/\s/.test(text)) return null
  try {
    return Uint8Array.from(atob(text), (character) => character.charCodeAt(0))
  } catch {
    return null
  }
}

function headersOf(given: Readonly<Record<string, string>>): Record<string, string> {
  const headers = new Map([
    ['content-type', 'application/json'],
    ['user-agent', 'sekali-push'],
  ])
  for (const [name, value] of Object.entries(given)) {
    if (!HEADER_NAME.test(name)) {
      throw new RangeError('header names must be tokens without spaces, such as X-Api-Key')
    }
    if (RESERVED_HEADERS.test(name)) throw new RangeError(`header ${name} cannot be set`)
    if (typeof value !== 'string' || !HEADER_VALUE.test(value)) {
      throw new RangeError(`header ${name} must be one line of ASCII text`)
    }
    headers.set(name.toLowerCase(), value)
  }
  return Object.fromEntries(headers)
}
