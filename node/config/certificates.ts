// Reads the TLS certificate with which a node proves to clients who it is.

import { X509Certificate } from 'node:crypto'
import { createSecureContext, rootCertificates } from 'node:tls'
import {
  isIssuedBy,
  isSame,
  isSelfSigned,
  notAfterMs,
  notBeforeMs,
  showName,
} from '../util/x509.ts'
import { certificatesIn, privateKeyIn } from './pem.ts'

export interface ServerCertificate {
  readonly cert: string
  readonly key: string
  /** The leaf, and then each issuer, as far as the file has them. */
  readonly chain: readonly X509Certificate[]
}

export interface CertificateFiles {
  readonly cert: string
  readonly key: string
  readonly clientCa: string | null
}

const SERVER_AUTH = '1.3.6.1.5.5.7.3.1'

export function readServerCertificate(cert: string, key: string): ServerCertificate {
  const [leaf, ...others] = certificatesIn(cert, 'TLS_CERT_FILE').map((one) => one.certificate)
  // OpenSSL accepts a key of another type than the certificate.
  if (!leaf!.checkPrivateKey(privateKeyIn(key, 'TLS_KEY_FILE')))
    throw new Error('TLS_KEY_FILE is not the key of the first certificate in TLS_CERT_FILE')
  createSecureContext({ cert, key })
  return { cert, key, chain: chainOf(leaf!, others) }
}

export function expiryOf({ chain }: ServerCertificate): number {
  return Math.min(...chain.map(notAfterMs))
}

/** Why clients will refuse it. A start takes it all the same, because it has no better one. */
export function flawsOf({ chain }: ServerCertificate, nowMs: number): string[] {
  return chain.flatMap((link) => flawOf(link, nowMs) ?? [])
}

/** Throws if a renewal brings a flaw of its own, or loses the intermediate CA. */
export function refuseWorse(
  next: ServerCertificate,
  present: ServerCertificate,
  nowMs: number,
  roots: readonly string[] = rootCertificates,
): void {
  for (const link of next.chain) {
    const flaw = flawOf(link, nowMs)
    const isNew = !present.chain.some((known) => isSame(known, link))
    if (flaw !== null && isNew) throw new Error(flaw)
  }
  const top = next.chain.at(-1)!
  const hasOthers = certificatesIn(next.cert, 'TLS_CERT_FILE').some(
    ({ certificate }) => !isSame(certificate, top) && !isSelfSigned(certificate),
  )
  if (next.chain.length === 1 && present.chain.length > 1 && hasOthers && !isSelfSigned(top))
    throw new Error(
      `TLS_CERT_FILE has intermediate CAs, but not its issuer ${showName(top.issuer)}`,
    )
  const issuer = present.chain.slice(1).find((link) => !isSelfSigned(link) && isIssuedBy(top, link))
  if (issuer !== undefined && !isSelfSigned(top) && !isIssuedByAny(top, roots)) {
    throw new Error(
      `TLS_CERT_FILE lacks the intermediate CA ${showName(issuer.subject)}; put it after the node's certificate`,
    )
  }
}

/** A public CA drops the cross-signed copy of its root once clients have that root. */
const isIssuedByAny = (link: X509Certificate, roots: readonly string[]): boolean =>
  roots.some((root) => isIssuedBy(link, new X509Certificate(root)))

function flawOf(link: X509Certificate, nowMs: number): string | null {
  const named = `the certificate ${showName(link.subject)} in TLS_CERT_FILE`
  if (nowMs < notBeforeMs(link))
    return `${named} is valid only from ${link.validFromDate.toISOString()}`
  if (nowMs > notAfterMs(link)) return `${named} expired at ${link.validToDate.toISOString()}`
  if (link.keyUsage?.includes(SERVER_AUTH) === false)
    return `${named} is not for servers: its extended key usage lacks serverAuth`
  return null
}

/** Clients ignore the order and any surplus. Of a CA that was renewed, the newer certificate counts. */
function chainOf(link: X509Certificate, others: readonly X509Certificate[]): X509Certificate[] {
  const [issuer] = others
    .filter((other) => isIssuedBy(link, other))
    .sort((one, other) => notAfterMs(other) - notAfterMs(one))
  if (issuer === undefined || isSelfSigned(link)) return [link]
  const rest = others.filter((other) => other !== issuer)
  return [link, ...chainOf(issuer, rest)]
}
