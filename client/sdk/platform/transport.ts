// Sends one request to a node, once. A transport does not retry, and it does not understand the
// answers. But it knows whether a failed request may have reached the node.

export interface HttpRequest {
  readonly method: 'GET' | 'POST' | 'PUT' | 'DELETE'
  /** The path with its query. */
  readonly path: string
  /** JSON text. */
  readonly body: string | null
  /** In place of the token of the transport. */
  readonly token?: string | undefined
  /** True if the answer may take long, so that no other request waits for this connection. */
  readonly waits?: boolean
  /**
   * If it returns false for the head of an answer, the body may stay unread, and the connection is
   * closed. Not in browsers.
   */
  readonly isWanted?: ((head: Omit<HttpAnswer, 'text'>) => boolean) | undefined
  /** Called before the first byte is sent. A transport that cannot know this calls it at once. */
  readonly onSend?: (() => void) | undefined
  /** Aborts the request and closes its connection. */
  readonly signal: AbortSignal
}

export interface HttpAnswer {
  readonly status: number
  /** The value of a header, by its name in lower case. Null if it is missing. */
  header(name: string): string | null
  /** The body. Empty if there is a `stream`. */
  readonly text: string
  /** The body of an answer with Server-Sent Events, which has no end. */
  readonly stream?: ByteStream
}

export interface ByteStream {
  /** The next piece of the answer. Rejects if the connection is lost. */
  next(): Promise<IteratorResult<Uint8Array, unknown>>
  /** Closes the connection. */
  close(): void
}

export interface Transport {
  /**
   * `url`: that of the node. Rejects only if no complete answer came. If the signal ended the
   * request, it rejects with the reason of the signal.
   */
  request(url: string, request: HttpRequest): Promise<HttpAnswer>
  /** Closes all connections. */
  close(): void
}

export interface TransportOptions {
  /** The token is sent with every request. So ask only nodes that may know it. */
  readonly token?: string | undefined
  /** Certificates in PEM. They replace those that the runtime trusts. Not in browsers. */
  readonly ca?: string | undefined
  /** How many requests one node gets at the same time. Not in browsers. */
  readonly connectionsPerNode?: number | undefined
  /** Sends all requests, in place of the transport's own connections. Not in browsers. */
  readonly dispatcher?: HttpDispatcher | undefined
  /** The connect timeout excludes the first name lookup: for callers that neither retry nor fail over. */
  readonly waitsForLookup?: boolean
  /** @internal The header `Prefer` of every request. Not in browsers. */
  readonly prefer?: string | undefined
}

/** A Dispatcher of undici. Its own type would need the types of Node.js in every project. */
export interface HttpDispatcher {
  dispatch(options: never, handler: never): boolean
}

export function headersOf(body: string | null, token: string | undefined): Record<string, string> {
  return {
    ...(token !== undefined && { authorization: `Bearer ${token}` }),
    ...(body !== null && { 'content-type': 'application/json' }),
  }
}

/** `url`: that of a node. If it has a path, the path of the API is added to it. */
export function addressOf(url: string, path: string): string {
  return url.replace(/(?<!\/)\/+$/, '') + path
}

/** The server's chain leads to no CA that this process trusts. */
const UNKNOWN_ISSUER: ReadonlySet<unknown> = new Set([
  'DEPTH_ZERO_SELF_SIGNED_CERT',
  'SELF_SIGNED_CERT_IN_CHAIN',
  'UNABLE_TO_GET_ISSUER_CERT',
  'UNABLE_TO_GET_ISSUER_CERT_LOCALLY',
  'UNABLE_TO_VERIFY_LEAF_SIGNATURE',
])

const CERTIFICATE_FAULTS: readonly unknown[] = [
  ...UNKNOWN_ISSUER,
  'CERT_CHAIN_TOO_LONG',
  'CERT_HAS_EXPIRED',
  'CERT_NOT_YET_VALID',
  'CERT_REJECTED',
  'CERT_REVOKED',
  'CERT_SIGNATURE_FAILURE',
  'CERT_UNTRUSTED',
  'ERR_TLS_CERT_ALTNAME_INVALID',
  'INVALID_CA',
  'INVALID_PURPOSE',
  'PATH_LENGTH_EXCEEDED',
]

/** Errors with these codes come before any byte of the request is sent. */
const BEFORE_SENDING: ReadonlySet<unknown> = new Set([
  'ECONNREFUSED',
  'ENOTFOUND',
  'EAI_AGAIN',
  'EHOSTUNREACH',
  'ENETUNREACH',
  'UND_ERR_CONNECT_TIMEOUT',
  ...CERTIFICATE_FAULTS,
])

/** True if the node has certainly received nothing. False if it may have received something. */
export function wasNeverSent(error: unknown): boolean {
  // If a name has several addresses, each was tried and has its own error.
  if (error instanceof AggregateError) return error.errors.every(wasNeverSent)
  return BEFORE_SENDING.has((error as { code?: unknown } | null)?.code)
}

/** Says in a few words why no answer came. */
export function failureText(error: unknown): string {
  if (!(error instanceof Error)) return String(error)
  if (error.name === 'TimeoutError') return 'no answer in time'
  const code = (error as { code?: unknown }).code
  if (code === 'ECONNREFUSED') return 'connection refused'
  if (code === 'ECONNRESET' || code === 'UND_ERR_SOCKET') return 'connection lost'
  if (UNKNOWN_ISSUER.has(code)) {
    return `its certificate is not trusted (${code}): trust the root CA, as with NODE_EXTRA_CA_CERTS, and let the server send its intermediate CAs`
  }
  if (code === 'ERR_SSL_WRONG_VERSION_NUMBER' || code === 'ERR_SSL_PACKET_LENGTH_TOO_LONG') {
    return 'it does not speak TLS; should its URL begin with http://?'
  }
  return error.message === '' ? String(code) : error.message
}
