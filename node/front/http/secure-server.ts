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
    // It comes before the listener that reads requests.
    server.prependListener('secureConnection', (socket) => {
      const leaf = socket.getPeerCertificate(true)
      if (leaf?.raw === undefined) return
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
