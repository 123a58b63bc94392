// Facts about X.509 certificates and the links between them.

import type { X509Certificate } from 'node:crypto'
import { showInput } from './show-input.ts'

export const notBeforeMs = ({ validFrom }: X509Certificate): number => Date.parse(validFrom)
export const notAfterMs = ({ validTo }: X509Certificate): number => Date.parse(validTo)

export const isSame = (one: X509Certificate, other: X509Certificate): boolean =>
  one.raw.equals(other.raw)

/** checkIssued() compares only names and key identifiers, which anybody can copy. */
export function isIssuedBy(certificate: X509Certificate, issuer: X509Certificate): boolean {
  return certificate.checkIssued(issuer) && certificate.verify(issuer.publicKey)
}

export function isSelfSigned(certificate: X509Certificate): boolean {
  return certificate.subject === certificate.issuer && certificate.verify(certificate.publicKey)
}

/** A subject or issuer for a message. Node.js gives an empty one as undefined. */
export function showName(distinguishedName: string | undefined): string {
  const parts = distinguishedName?.split('\n') ?? []
  return `"${showInput(parts.findLast((part) => part.startsWith('CN=')) ?? parts.join(', '))}"`
}
