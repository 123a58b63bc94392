// Listens for connections from other nodes, with and without TLS on the same port. A connection is
// *pending* until the other node has proved who it is. Strangers (handshake.ts) are kept apart, so
// one cannot displace or block the member of the same name.

import type { Server as HttpServer, IncomingMessage, ServerResponse } from 'node:http'
import { type AddressInfo, createServer, type Server, type Socket } from 'node:net'
import type { Duplex } from 'node:stream'
import type { Server as TlsServer } from 'node:tls'
import type { NodeId } from '../core/types.ts'
import type { LinkSettings } from './connection.ts'
import { PEER_PATH, PEER_PROTOCOL, type PeerIdentity, type RefusalReason } from './handshake.ts'
import { type InboundEvents, InboundLink } from './inbound-link.ts'
import { http } from './node-http.ts'
import type { NoteDraft } from './notes.ts'
import { type PeerKey, TLS_FIRST_BYTE, tlsAcceptor } from './peer-tls.ts'

const HEADER_BYTES_MAX = 8 * 1024

export interface PeerServerEvents extends InboundEvents {
  isRemoved(peer: NodeId): boolean
  lost(peer: NodeId, isStranger: boolean): void
}

export class PeerServer {
  readonly #tls: TlsServer | null
  readonly #isTlsRequired: boolean
  readonly #settings: LinkSettings
  readonly #events: PeerServerEvents
  readonly #listener: Server
  readonly #http: HttpServer
  readonly #pending = new Map<string, { readonly socket: Socket; deadline: NodeJS.Timeout }>()
  readonly #links = new Map<NodeId, InboundLink>()
  readonly #strangers = new Map<NodeId, InboundLink>()
  #opening: Promise<void> = Promise.resolve()
  #closed = false

  constructor(
    keys: readonly PeerKey[],
    isTlsRequired: boolean,
    settings: LinkSettings,
    events: PeerServerEvents,
  ) {
    this.#isTlsRequired = isTlsRequired
    this.#settings = settings
    this.#events = events
    this.#listener = createServer({ noDelay: true }, (socket) => this.#onConnection(socket))
    this.#http = http.createServer({ maxHeaderSize: HEADER_BYTES_MAX }, (request, response) => {
      this.#note('strayConnection', 'http')
      answerStray(request, response)
    })
    this.#http.on('clientError', (_, socket) => this.#onGarbage(socket))
    this.#http.on('upgrade', (request, socket, head) => this.#onUpgrade(request, socket, head))
    this.#tls =
      keys.length === 0
        ? null
        : tlsAcceptor(
            keys,
            (socket) => this.#http.emit('connection', socket),
            (reason, detail) => this.#note('refused', reason, detail),
          )
  }

  async listen(host: string, port: number): Promise<number> {
    const { promise, resolve, reject } = Promise.withResolvers<void>()
    this.#opening = promise.catch(() => {})
    this.#listener.on('error', (error: NodeJS.ErrnoException) => {
      reject(error)
      this.#note('listenerError', error.code ?? 'error')
    })
    this.#listener.listen(port, host, resolve)
    try {
      await promise
    } catch (cause) {
      const { code, message } = cause as NodeJS.ErrnoException
      const why = code === 'EADDRINUSE' ? 'it is in use' : message
      const error = new Error(`cannot listen for peers on ${host}:${port}: ${why}`, { cause })
      throw Object.assign(error, { code })
    }
    return (this.#listener.address() as AddressInfo).port
  }

  get links(): ReadonlyMap<NodeId, InboundLink> {
    return this.#links
  }

  get strangers(): ReadonlyMap<NodeId, InboundLink> {
    return this.#strangers
  }

  get pendingCount(): number {
    return this.#pending.size
  }

  sweep(): void {
    for (const { connection } of this.#strangers.values()) connection.sweep(this.#settings.limits)
    for (const [peer, { connection }] of this.#links) {
      // It dials again, and learns the reason from the refusal.
      if (this.#events.isRemoved(peer)) connection.close('removed')
      else connection.sweep(this.#settings.limits)
    }
  }

  closeLinks(reason: string): void {
    for (const link of [...this.#links.values(), ...this.#strangers.values()]) {
      link.connection.close(reason)
    }
  }

  async close(): Promise<void> {
    this.#closed = true
    this.closeLinks('closing')
    for (const { socket } of [...this.#pending.values()]) socket.destroy()
    await this.#opening
    const { promise, resolve } = Promise.withResolvers<void>()
    this.#listener.close(() => resolve())
    await promise
  }

  #onConnection(socket: Socket): void {
    if (this.#closed) {
      socket.destroy()
      return
    }
    const { pendingMax, handshakeTimeoutMs } = this.#settings.limits
    if (this.#pending.size >= pendingMax) {
      const [oldest] = this.#pending.values()
      this.#drop(oldest!.socket, 'tooManyPending')
    }
    const deadline = setTimeout(() => this.#drop(socket, 'timeout'), handshakeTimeoutMs)
    const end = otherEndOf(socket)
    this.#pending.set(end, { socket, deadline })
    socket.on('error', () => {}) // 'close' follows
    socket.once('close', () => this.#removePending(end))
    socket.once('readable', () => this.#onFirstByte(socket))
  }

  #onFirstByte(socket: Socket): void {
    const first: Buffer | null = socket.read(1)
    if (first === null) return
    socket.unshift(first)
    const isTls = first[0] === TLS_FIRST_BYTE && this.#tls !== null
    if (!isTls && this.#isTlsRequired) {
      this.#note('refused', 'plain')
      socket.destroy()
    } else if (isTls) this.#tls!.emit('connection', socket)
    else this.#http.emit('connection', socket)
  }

  #onGarbage(socket: Duplex): void {
    if (this.#pending.has(otherEndOf(socket)) && socket.writable) this.#drop(socket, 'notHttp')
    else socket.destroy()
  }

  #onUpgrade(request: IncomingMessage, socket: Duplex, head: Buffer): void {
    if (request.url !== PEER_PATH || request.headers.upgrade !== PEER_PROTOCOL) {
      this.#note('strayConnection', 'otherUpgrade')
      socket.end('HTTP/1.1 400 Bad Request\r\nConnection: close\r\nContent-Length: 0\r\n\r\n')
      return
    }
    socket.write(
      'HTTP/1.1 101 Switching Protocols\r\nConnection: Upgrade\r\n' +
        `Upgrade: ${PEER_PROTOCOL}\r\n\r\n`,
    )
    socket.unshift(head)
    new InboundLink(socket, this.#settings, {
      ...this.#events,
      claim: (link, identity) => this.#claim(link, identity, otherEndOf(socket)),
      ended: (link) => this.#onEnded(link),
    })
  }

  /** If two running processes use the same node id, the second one is refused. */
  #claim(link: InboundLink, identity: PeerIdentity, end: string): RefusalReason | null {
    if (this.#closed) return 'duplicate_identity'
    const { peer, life, store } = identity
    const { identityHoldMs, linksMax } = this.#settings.limits
    if (!link.isStranger && this.#events.isRemoved(peer)) return 'removed'
    const links = this.#placeOf(link)
    const holder = links.get(peer)
    if (holder !== undefined) {
      const isSameProcess = holder.identity!.life === life
      const wasHeardRecently = holder.connection.silentMs <= identityHoldMs
      if (wasHeardRecently && !isSameProcess) return 'duplicate_identity'
      const hasSameData = holder.identity!.store === store
      if (isSameProcess && hasSameData) links.delete(peer) // so its loss is not reported
      holder.connection.close('replaced')
    }
    if (links.size >= linksMax) return 'too_many_links'
    links.set(peer, link)
    this.#removePending(end)
    return null
  }

  #placeOf(link: InboundLink): Map<NodeId, InboundLink> {
    return link.isStranger ? this.#strangers : this.#links
  }

  #onEnded(link: InboundLink): void {
    const peer = link.identity?.peer
    const links = this.#placeOf(link)
    if (peer === undefined || links.get(peer) !== link) return
    links.delete(peer)
    if (!this.#closed) this.#events.lost(peer, link.isStranger)
  }

  #drop(socket: Duplex, reason: string): void {
    this.#note('strayConnection', reason)
    this.#removePending(otherEndOf(socket))
    socket.destroy()
  }

  #removePending(end: string): void {
    clearTimeout(this.#pending.get(end)?.deadline)
    this.#pending.delete(end)
  }

  #note(type: NoteDraft['type'], reason: string, detail = ''): void {
    this.#settings.notes.add({ type, direction: 'in', peer: null, reason, detail })
  }
}

function answerStray(request: IncomingMessage, response: ServerResponse): void {
  const isPeerPath = request.url === PEER_PATH
  const problem = isPeerPath
    ? { status: 426, code: 'upgrade_required', title: 'This port is for peers' }
    : { status: 404, code: 'not_found', title: 'This port is for peers; clients have another' }
  response.writeHead(problem.status, {
    'content-type': 'application/problem+json',
    connection: 'close',
    ...(isPeerPath && { upgrade: PEER_PROTOCOL }),
  })
  response.end(JSON.stringify({ type: 'about:blank', ...problem }))
}

/** A TLS connection has two socket objects. This function returns the same text for both. */
function otherEndOf(socket: Duplex): string {
  const { remoteAddress, remotePort } = socket as Socket
  return `${remoteAddress} ${remotePort}`
}
