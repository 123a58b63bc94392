// Reads the TLS certificate with which a node proves to clients who it is.

import { createPrivateKey, X509Certificate } from 'node:crypto'
import { createSecureContext } from 'node:tls'

export interface ServerCertificates {
  readonly cert: string
  readonly key: string
  readonly ca?: string
}

export interface CertificateFiles {
  readonly cert: string
  readonly key: string
  readonly clientCa: string | null
}

/** OpenSSL accepts an empty file, and a key of another type than the certificate. So each is parsed here. */
export function readCertificates(
  { cert, key, clientCa }: CertificateFiles,
  read: (path: string) => string,
): ServerCertificates {
  const found = {
    cert: read(cert),
    key: read(key),
    ...(clientCa !== null && { ca: read(clientCa) }),
  }
  const [own] = certificatesIn(found.cert, 'TLS_CERT_FILE')
  const privateKey = parsed('TLS_KEY_FILE', 'private key', () => createPrivateKey(found.key))
  if (!own!.checkPrivateKey(privateKey))
    throw new Error('TLS_KEY_FILE is not the key of the first certificate in TLS_CERT_FILE')
  // Without any authority, Node.js would trust the public ones to name our clients.
  if (found.ca !== undefined) certificatesIn(found.ca, 'TLS_CLIENT_CA_FILE')
  createSecureContext(found)
  return found
}

/** For a renewal. A start takes such a certificate, because it has no better one. */
export function refuseUntimely(
  next: ServerCertificates,
  present: ServerCertificates,
  nowMs: number,
): void {
  const startMs = Date.parse(new X509Certificate(next.cert).validFrom)
  if (startMs > nowMs && next.cert !== present.cert)
    throw new Error(
      `the certificate in TLS_CERT_FILE is valid only from ${new Date(startMs).toISOString()}`,
    )
  const endMs = expiryOf(next)
  if (endMs < nowMs && endMs < expiryOf(present))
    throw new Error(`the certificate in TLS_CERT_FILE expired at ${new Date(endMs).toISOString()}`)
}

function certificatesIn(text: string, variable: string): X509Certificate[] {
  const blocks = text.split('-----BEGIN ').slice(1)
  if (blocks.some((block) => !block.includes('-----END ')))
    throw new Error(`${variable} ends in the middle of a certificate`)
  const certificates = blocks.filter((block) => /^(?:TRUSTED |X509 )?CERTIFICATE-/.test(block))
  if (certificates.length === 0) throw new Error(`${variable} has no certificate in PEM format`)
  return certificates.map((block) =>
    parsed(variable, 'certificate', () => new X509Certificate(`-----BEGIN ${block}`)),
  )
}

function parsed<Content>(variable: string, what: string, parse: () => Content): Content {
  try {
    return parse()
  } catch (cause) {
    throw new Error(`${variable} has no readable ${what}: ${(cause as Error).message}`, { cause })
  }
}

export function expiryOf({ cert }: ServerCertificates): number {
  return Date.parse(new X509Certificate(cert).validTo)
}
