// An https server whose TLS settings can change, and which notes the certificate of each connection.

import { constants, X509Certificate } from 'node:crypto'
import type { RequestListener, ServerOptions } from 'node:http'
import { createServer, type Server } from 'node:https'
import type { DetailedPeerCertificate, SecureContextOptions, TLSSocket } from 'node:tls'
import type { TlsSettings } from '../../config/tls-files.ts'
import { ClientCertificate, type Handshake } from '../access/client-certificate.ts'

interface SecureServer {
  readonly server: Server
  renew(settings: TlsSettings): void
}

const certificates = new WeakMap<object, ClientCertificate>()

export function certificateOf(socket: object): ClientCertificate | null {
  return certificates.get(socket) ?? null
}

export function createSecureServer(
  settings: TlsSettings,
  options: ServerOptions,
  listener: RequestListener,
  wallMs: () => number,
): SecureServer {
  let { authorities } = settings
  const requestCert = authorities !== null
  // A client can connect with an invalid certificate, but this certificate gives it no rights.
  const server = createServer(
    { ...options, ...contextOf(settings), requestCert, rejectUnauthorized: false },
    listener,
  )
  if (requestCert) {
    onClientCertificate(server, (socket, leaf) => {
      const handshake = handshakeOf(socket, leaf, wallMs())
      certificates.set(socket, new ClientCertificate(handshake, () => authorities!))
    })
  }
  return {
    server,
    renew(next) {
      server.setSecureContext(contextOf(next))
      authorities = next.authorities
    },
  }
}

function contextOf({ own: { cert, key }, authorities }: TlsSettings): SecureContextOptions {
  if (authorities === null) return { cert, key }
  // A resumed session has the client's leaf but not its chain, and OpenSSL does not verify it again.
  return { cert, key, ca: authorities.pem, secureOptions: constants.SSL_OP_NO_TICKET }
}

/**
 * Node.js 24 discards the intermediates of a valid client in its own listener for `secure`, so they
 * must be read before that. Only `keylog` hands out the socket so early; its secrets are not used.
 */
function onClientCertificate(
  server: Server,
  note: (socket: TLSSocket, leaf: DetailedPeerCertificate) => void,
): void {
  const known = new WeakSet<TLSSocket>()
  const leaves = new WeakMap<TLSSocket, DetailedPeerCertificate | null>()
  server.on('keylog', (_, socket) => {
    if (known.has(socket)) return
    known.add(socket)
    socket.prependOnceListener('secure', () => leaves.set(socket, socket.getPeerCertificate(true)))
  })
  server.prependListener('secureConnection', (socket) => {
    const leaf = leaves.get(socket)
    leaves.delete(socket)
    if (leaf?.raw !== undefined) note(socket, leaf)
  })
}

function handshakeOf(socket: TLSSocket, leaf: DetailedPeerCertificate, atMs: number): Handshake {
  // A root is its own issuer.
  const links = new Set<DetailedPeerCertificate>()
  for (let link = leaf; link?.raw && !links.has(link); link = link.issuerCertificate)
    links.add(link)
  const name = leaf.subject?.CN
  return {
    chain: [...links].map(({ raw }) => new X509Certificate(raw)),
    commonName: typeof name === 'string' ? name : null,
    verifyError: socket.authorized ? null : String(socket.authorizationError),
    atMs,
  }
}
