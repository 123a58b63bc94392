// The HTTP server of a node. It accepts connections from clients, passes each request to the routes
// and sends the answers.

import type { IncomingMessage, Server, ServerResponse } from 'node:http'
import type { Server as SecureServer } from 'node:https'
import { type AddressInfo, Server as NetServer, type Socket } from 'node:net'
import { getRequestListener, type HttpBindings } from '@hono/node-server'
import type { Hono } from 'hono'
import { http } from '../../../raft/transport/node-http.ts'
import type { TlsSettings } from '../../config/tls-files.ts'
import type { Node } from '../api.ts'
import {
  HEADER_BYTES_MAX,
  HEADERS_COUNT_MAX,
  type ParserFault,
  rawRefusal,
  refusedByAdapter,
} from './before-routes.ts'
import { TIMED_BY_ROUTE } from './body.ts'
import { limitConnections } from './connection-limit.ts'
import type { Env } from './env.ts'
import { RepeatedRequests } from './repeated.ts'
import { createSecureServer } from './secure-server.ts'

export const SERVER_TIMES = {
  headersTimeoutMs: 10_000,
  requestTimeoutMs: 30_000,
  /** A load balancer closes idle connections after 60 s. The node must not close them earlier. */
  keepAliveTimeoutMs: 65_000,
  stallTimeoutMs: 30_000,
  connectionsCheckMs: 2_000,
}
export type ServerTimes = typeof SERVER_TIMES

export interface ApiServer {
  renew(tls: TlsSettings): void
  listen(host: string, port: number): Promise<number>
  drain(): void
  close(graceMs: number): Promise<void>
}

export function createApiServer(
  api: Node,
  app: Hono<Env>,
  connectionsMax: number,
  times: ServerTimes = SERVER_TIMES,
  tls: TlsSettings | null = null,
): ApiServer {
  let closing = false
  const unanswered = new Unanswered()
  const repeated = new RepeatedRequests({
    ...{ api, ...times },
    isNodeHttpAnswering: (socket) => unanswered.hasUnanswered(socket),
  })
  const respond = responder(api, app)
  const listener = (incoming: IncomingMessage, outgoing: ServerResponse): void => {
    unanswered.add(incoming, outgoing)
    outgoing.once('close', () => unanswered.delete(incoming, outgoing))
    if (closing) endConnectionWith(outgoing)
    // Some health checks ask for this. It means the server as a whole.
    if (incoming.url === '*' && incoming.method === 'OPTIONS') incoming.url = '/'
    repeated.began(incoming)
    api.turns.do(async () => {
      const held = api.memory.of(outgoing)
      held.isInWork = true
      await respond(incoming, outgoing)
      held.isInWork = false
      held.owe(outgoing.writableLength)
      if (outgoing.closed) held.giveBack()
    })
  }
  const options = {
    headersTimeout: times.headersTimeoutMs,
    requestTimeout: times.requestTimeoutMs,
    keepAliveTimeout: times.keepAliveTimeoutMs,
    connectionsCheckingInterval: times.connectionsCheckMs,
    maxHeaderSize: HEADER_BYTES_MAX,
    requireHostHeader: false,
    noDelay: true,
  }
  const secure = tls && createSecureServer(tls, options, listener, api.wallMs)
  const server = secure?.server ?? http.createServer(options, listener)
  server.on(secure === null ? 'connection' : 'secureConnection', (socket: Socket) => {
    repeated.watch(socket)
  })
  server.setTimeout(times.stallTimeoutMs, (socket) => {
    const isIdle = !unanswered.hasUnanswered(socket) && !repeated.hasUnanswered(socket)
    const clientReadsNothing = socket.writableLength > 0
    if (isIdle || clientReadsNothing) socket.destroy()
  })
  limitConnections(api, server, connectionsMax)
  server.maxHeadersCount = HEADERS_COUNT_MAX
  server.on('checkContinue', listener)
  server.on('checkExpectation', listener)
  server.on('clientError', refuser(api, unanswered, repeated))
  const drain = (): void => {
    closing = true
    unanswered.forEach(endConnectionWith)
    void repeated.close()
  }
  return {
    renew: (renewed) => secure?.renew(renewed),
    listen: (host, port) => listen(server, host, port),
    drain,
    close: (graceMs) => {
      drain()
      return close(server, repeated, graceMs)
    },
  }
}

function responder(api: Node, app: Hono<Env>) {
  // The adapter does not tell its error handler the request, but it refuses one before it awaits anything.
  let current: IncomingMessage | undefined
  const respond = getRequestListener((request, env) => app.fetch(request, env as HttpBindings), {
    hostname: 'localhost', // HTTP/1.0 needs no Host
    errorHandler: (error) => refusedByAdapter(api, error, current!),
  })
  return (incoming: IncomingMessage, outgoing: ServerResponse): Promise<void> => {
    current = incoming
    return respond(incoming, outgoing)
  }
}

function refuser(api: Node, unanswered: Unanswered, repeated: RepeatedRequests) {
  return (error: ParserFault, socket: Socket): void => {
    // node:http reports this once for a request. If the route then answers before the body has
    // ended, Hono's adapter closes the connection.
    if (error.code === 'ERR_HTTP_REQUEST_TIMEOUT' && unanswered.isTimedByRoute(socket)) return
    const begun = unanswered.unfinished(socket) ?? repeated.unfinishedHead(socket)
    if (socket.writable && unanswered.mayAnswer(socket)) socket.write(rawRefusal(api, error, begun))
    socket.destroySoon()
  }
}

function listen(server: Server | SecureServer, host: string, port: number): Promise<number> {
  return new Promise((resolve, reject) => {
    server.once('error', reject)
    server.listen({ host, port }, () => {
      server.off('error', reject)
      resolve((server.address() as AddressInfo).port)
    })
  })
}

function close(
  server: Server | SecureServer,
  repeated: RepeatedRequests,
  graceMs: number,
): Promise<void> {
  return new Promise((resolve) => {
    const cut = setTimeout(() => server.closeAllConnections(), graceMs)
    const stopAccepting = NetServer.prototype.close
    stopAccepting.call(server, () => {
      clearTimeout(cut)
      resolve()
    })
    void repeated.close().then(() => server.close())
  })
}

class Unanswered {
  readonly #answers = new Set<ServerResponse>()
  readonly #bySocket = new WeakMap<Socket, { count: number; last: IncomingMessage }>()

  add(incoming: IncomingMessage, outgoing: ServerResponse): void {
    const { socket } = incoming
    const owed = this.#bySocket.get(socket)
    if (owed === undefined) this.#bySocket.set(socket, { count: 1, last: incoming })
    else {
      owed.count += 1
      owed.last = incoming
    }
    this.#answers.add(outgoing)
  }

  delete({ socket }: IncomingMessage, outgoing: ServerResponse): void {
    this.#answers.delete(outgoing)
    this.#bySocket.get(socket)!.count -= 1
  }

  forEach(visit: (outgoing: ServerResponse) => void): void {
    for (const outgoing of this.#answers) visit(outgoing)
  }

  hasUnanswered(socket: Socket): boolean {
    return (this.#bySocket.get(socket)?.count ?? 0) > 0
  }

  /** The request whose body is still arriving. */
  unfinished(socket: Socket): IncomingMessage | null {
    const last = this.#bySocket.get(socket)?.last
    return last?.complete === false ? last : null
  }

  /** Not behind another request, whose answer could hold back the route's refusal for ever. */
  isTimedByRoute(socket: Socket): boolean {
    const owed = this.#bySocket.get(socket)
    return owed?.count === 1 && !owed.last.complete && TIMED_BY_ROUTE.has(owed.last)
  }

  /**
   * Clients expect the answers in the order of their requests. So the server may answer an invalid
   * request only after it has answered all earlier ones.
   */
  mayAnswer(socket: Socket): boolean {
    const owed = this.#bySocket.get(socket)
    if (owed === undefined || owed.count === 0) return true
    const onlyInvalidRequestWaits = owed.count === 1 && !owed.last.complete
    return onlyInvalidRequestWaits
  }
}

function endConnectionWith(outgoing: ServerResponse): void {
  if (!outgoing.headersSent) outgoing.setHeader('connection', 'close')
}
