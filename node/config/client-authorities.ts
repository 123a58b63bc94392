// The CAs of TLS_CLIENT_CA_FILE, whose certificates name clients. A CA whose issuer is not in the file
// is a trust anchor, also if it is no root. So an operator can trust one issuing CA without its siblings.

import type { X509Certificate } from 'node:crypto'
import { isIssuedBy, isSame, isSelfSigned, notAfterMs, showName } from '../util/x509.ts'
import { certificatesIn, type PemCertificate } from './pem.ts'

const CLIENT_AUTH = '1.3.6.1.5.5.7.3.2'
/** DER: what `openssl x509 -addtrust clientAuth` appends to a certificate. */
const TRUST_FOR_CLIENT_AUTH = Buffer.from('300c300a06082b06010505070302', 'hex')

export class ClientAuthorities {
  /** For the option `ca`. Never empty, or Node.js would trust the public CAs to name our clients. */
  readonly pem: string
  /** Of the CA that expires first. */
  readonly expiryMs: number
  readonly #all: readonly X509Certificate[]
  /** CAs, and self-signed certificates, which vouch for themselves. */
  readonly #usable: readonly X509Certificate[]
  readonly #hasRevocationList: boolean

  constructor(text: string) {
    const blocks = certificatesIn(text, 'TLS_CLIENT_CA_FILE')
    this.#all = blocks.map(({ certificate }) => certificate)
    this.#usable = this.#all.filter((certificate) => certificate.ca || isSelfSigned(certificate))
    this.#hasRevocationList = text.includes('-----BEGIN X509 CRL-----')
    this.expiryMs = Math.min(...this.#all.map(notAfterMs))
    this.pem = blocks
      .map((block) => (this.#needsTrustSetting(block) ? asTrusted(block.certificate) : block.pem))
      .join('')
  }

  /** Until when these CAs vouch for the certificate without another intermediate. -Infinity: never. */
  vouchUntilMs(certificate: X509Certificate): number {
    const vouching = this.#usable.filter(
      (ca) => isSame(certificate, ca) || isIssuedBy(certificate, ca),
    )
    return Math.max(...vouching.map((ca) => validUntilMs(ca, this.#usable)))
  }

  /** What has no effect in the file. To refuse the file for it would keep a withdrawn CA in force. */
  flaws(nowMs: number): string[] {
    const flaws = this.#all.flatMap((certificate) => {
      const named = `the certificate ${showName(certificate.subject)} in TLS_CLIENT_CA_FILE`
      if (!this.#usable.includes(certificate))
        return `${named} is no CA; give its issuer ${showName(certificate.issuer)} instead`
      if (!isForClients(certificate))
        return `${named} is not for clients: its extended key usage lacks clientAuth`
      if (nowMs > notAfterMs(certificate))
        return `${named} expired at ${certificate.validToDate.toISOString()}`
      return []
    })
    if (this.#hasRevocationList) {
      flaws.push(
        'the revocation list in TLS_CLIENT_CA_FILE is ignored; to withdraw a certificate, remove its name from CLIENTS_FILE',
      )
    }
    return flaws
  }

  /** A trust setting overrides the extended key usage, and a TRUSTED CERTIFICATE has its own. */
  #needsTrustSetting({ pem, certificate }: PemCertificate): boolean {
    if (!certificate.ca || !isForClients(certificate)) return false
    if (pem.startsWith('-----BEGIN TRUSTED')) return false
    return !this.#all.some((ca) => isIssuedBy(certificate, ca))
  }
}

const isForClients = ({ keyUsage }: X509Certificate): boolean =>
  keyUsage?.includes(CLIENT_AUTH) ?? true

/** Along the longest-lived path to a trust anchor. */
function validUntilMs(ca: X509Certificate, all: readonly X509Certificate[]): number {
  const others = all.filter((other) => other !== ca)
  const issuers = isSelfSigned(ca) ? [] : others.filter((other) => isIssuedBy(ca, other))
  if (issuers.length === 0) return notAfterMs(ca)
  const issuersMs = Math.max(...issuers.map((issuer) => validUntilMs(issuer, others)))
  return Math.min(notAfterMs(ca), issuersMs)
}

/**
 * OpenSSL ends a chain only at a root or at a certificate with a trust setting. The servers of
 * Node.js ignore the option `allowPartialTrustChain`.
 */
function asTrusted({ raw }: X509Certificate): string {
  const base64 = Buffer.concat([raw, TRUST_FOR_CLIENT_AUTH]).toString('base64')
  const lines = base64.replace(/.{1,64}/g, '$&\n')
  return `-----BEGIN TRUSTED CERTIFICATE-----\n${lines}-----END TRUSTED CERTIFICATE-----\n`
}
