// The certificate that a client has presented on one connection.
//
// OpenSSL verifies it once, in the handshake, but a connection can outlive a CA or any link of the
// chain. So it names a client only if OpenSSL has accepted it, and the present CAs still vouch for it.

import type { X509Certificate } from 'node:crypto'
import { SekaliError } from '../../../client/errors.ts'
import type { ClientAuthorities } from '../../config/client-authorities.ts'
import { isIssuedBy, notAfterMs, showName } from '../../util/x509.ts'

export interface Handshake {
  /** The leaf, and then each issuer by name. No signature of it is verified. */
  readonly chain: readonly X509Certificate[]
  /** Null unless the leaf has exactly one. */
  readonly commonName: string | null
  /** OpenSSL's code if it has refused the chain. */
  readonly verifyError: string | null
  readonly atMs: number
}

export class CertificateRefusal extends SekaliError {
  constructor(subject: string, reason: string) {
    super('unauthenticated', `the client certificate ${subject} is refused: ${reason}`)
  }
}

const REASONS: Readonly<Record<string, string>> = {
  CERT_HAS_EXPIRED: 'it or a CA of its chain has expired',
  CERT_NOT_YET_VALID: 'it or a CA of its chain is not valid yet',
  INVALID_PURPOSE: 'a key usage in its chain does not allow clientAuth',
  DEPTH_ZERO_SELF_SIGNED_CERT: 'it is self-signed, and not in TLS_CLIENT_CA_FILE',
}

const UNKNOWN_ISSUER: ReadonlySet<string> = new Set([
  'SELF_SIGNED_CERT_IN_CHAIN',
  'UNABLE_TO_GET_ISSUER_CERT',
  'UNABLE_TO_GET_ISSUER_CERT_LOCALLY',
  'UNABLE_TO_VERIFY_LEAF_SIGNATURE',
])

export class ClientCertificate {
  readonly #handshake: Handshake
  readonly #authorities: () => ClientAuthorities
  /** Signatures are verified once for each version of the file, not for each request. */
  #trust: { readonly by: ClientAuthorities; readonly untilMs: number } | null = null

  constructor(handshake: Handshake, authorities: () => ClientAuthorities) {
    this.#handshake = handshake
    this.#authorities = authorities
  }

  /** The name of the client, or why the certificate gives none. */
  nameAt(nowMs: number): string | CertificateRefusal {
    const { commonName, verifyError } = this.#handshake
    if (verifyError !== null) return this.refusal(this.#explain(verifyError))
    const by = this.#authorities()
    if (this.#trust?.by !== by) this.#trust = { by, untilMs: trustedUntilMs(this.#handshake, by) }
    const { untilMs } = this.#trust
    if (untilMs === Number.NEGATIVE_INFINITY)
      return this.refusal('its CA is no longer in TLS_CLIENT_CA_FILE')
    if (nowMs > untilMs)
      return this.refusal(`it or a CA of its chain expired at ${new Date(untilMs).toISOString()}`)
    return commonName ?? this.refusal('it needs exactly one common name, which names the client')
  }

  refusal(reason: string): CertificateRefusal {
    return new CertificateRefusal(showName(this.#handshake.chain[0]!.subject), reason)
  }

  #explain(code: string): string {
    if (!UNKNOWN_ISSUER.has(code)) return REASONS[code] ?? `its chain is not valid (${code})`
    const issuer = showName(this.#handshake.chain[0]!.issuer)
    return `its issuer ${issuer} leads to no CA in TLS_CLIENT_CA_FILE; it is of another CA, or the client does not send its intermediate CAs`
  }
}

/** -Infinity if no link of the chain leads to one of the authorities. */
function trustedUntilMs({ chain, atMs }: Handshake, authorities: ClientAuthorities): number {
  let bestMs = Number.NEGATIVE_INFINITY
  let linksMs = Number.POSITIVE_INFINITY
  for (const [depth, link] of chain.entries()) {
    const isIssuer = depth > 0
    if (isIssuer && !(link.ca && isIssuedBy(chain[depth - 1]!, link))) break
    // If OpenSSL has accepted a chain with an expired CA, it has found a renewal of that CA.
    const isRenewed = isIssuer && notAfterMs(link) < atMs
    if (!isRenewed) linksMs = Math.min(linksMs, notAfterMs(link))
    bestMs = Math.max(bestMs, Math.min(linksMs, authorities.vouchUntilMs(link)))
  }
  return bestMs
}
