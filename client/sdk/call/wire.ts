// Sends one request as this client: with its token, the identity of its cluster, and its session.

import { IF_IDENTITY, SESSION } from '../../contract/api/preconditions.ts'
import type { SekaliError } from '../../errors.ts'
import type { HttpAnswer, HttpRequest } from '../platform/transport.ts'
import { mayBeFromNode } from './failures.ts'
import { hostOf } from './host.ts'
import { Identity } from './identity.ts'
import type { Ports } from './ports.ts'
import type { KnownNode } from './roster.ts'
import { Session } from './session.ts'
import { Span } from './span.ts'
import { Token, type TokenSource } from './token.ts'

/** Programs often abort their waits here, and each new epoch would cut off a long redrive. */
const OWN_SESSIONS = ['/locks/', '/cache/']

export interface WireOptions {
  /** It gets a predicate, such as "works again". */
  readonly warn: (text: string) => void
  readonly token?: TokenSource | undefined
  /** Ends what the client asks in the background. */
  readonly closing: AbortSignal
}

/** `send` notes here what a request has carried. */
export interface Sent {
  token?: string | undefined
  session?: string
}

export class Wire {
  readonly identity: Identity
  readonly token: Token
  readonly #ports: Ports
  readonly #sessions = new Map<string | undefined, Session>()
  readonly #closing: AbortSignal

  constructor(ports: Ports, { token, closing, warn }: WireOptions) {
    this.#ports = ports
    this.#closing = closing
    this.token = new Token(token, ports, warn)
    this.identity = new Identity(hostOf(ports), warn)
  }

  moveTo(identity: string | null): void {
    this.#sessions.clear()
    this.identity.moveTo(identity)
  }

  send(
    node: KnownNode,
    request: HttpRequest,
    isFenced = false,
    sent: Sent = {},
  ): Promise<HttpAnswer> {
    const send = (): Promise<HttpAnswer> => {
      const { name } = this.identity
      let path = name === null ? request.path : withParameter(request.path, IF_IDENTITY, name)
      if (isFenced) {
        sent.session = this.#sessionOf(request.path).text
        path = withParameter(path, SESSION, sent.session)
      }
      sent.token = this.token.value
      // Behind a TCP balancer, only a new connection gets past a proxy that responds by itself.
      const whole = { ...request, path, token: sent.token, isWanted: mayBeFromNode }
      return this.#ports.transport.request(node.url, whole)
    }
    if (this.token.isDue) return this.token.renew(request.signal).then(send)
    this.token.replaceStandIn()
    return send()
  }

  /** The request may still arrive. It then has no effect after the next fenced one. */
  abandon({ session }: Sent): void {
    if (session !== undefined) for (const one of this.#sessions.values()) one.abandon(session)
  }

  /** Abandons all requests so far. */
  fence(): void {
    for (const one of this.#sessions.values()) one.abandon(one.text)
  }

  /** True if a node of this cluster has refused only the identity or session. The next request has others. */
  wasOutdated({ session }: Sent, { facts }: SekaliError): boolean {
    if (facts.field === IF_IDENTITY) return true
    if (facts.field !== SESSION || session === undefined) return false
    for (const one of this.#sessions.values()) one.noteRefusal(session, facts.generation)
    return true
  }

  /** Sends GET /cluster, once. Resolves with null unless a node of this cluster responds in time. */
  async askCluster(
    node: KnownNode,
    ms: number,
    span = new Span(this.#ports, undefined, [this.#closing]),
  ): Promise<HttpAnswer | null> {
    const ask = (signal: AbortSignal) =>
      this.send(node, { method: 'GET', path: '/cluster', body: null, signal })
    const answer = await span.within(ms, ask).catch(() => null)
    return answer === null || this.identity.isForeign(answer) ? null : answer
  }

  #sessionOf(path: string): Session {
    const family = OWN_SESSIONS.find((prefix) => path.startsWith(prefix))
    const session = this.#sessions.get(family) ?? new Session(this.#ports)
    this.#sessions.set(family, session)
    return session
  }
}

function withParameter(path: string, name: string, value: string): string {
  return `${path}${path.includes('?') ? '&' : '?'}${name}=${value}`
}
