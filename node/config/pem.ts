// Parses the PEM files of the TLS settings. OpenSSL itself accepts an empty or cut-off file.

import { createPrivateKey, type KeyObject, X509Certificate } from 'node:crypto'

export interface PemCertificate {
  readonly pem: string
  readonly certificate: X509Certificate
}

/** Never empty. Errors name the setting `variable`. */
export function certificatesIn(text: string, variable: string): PemCertificate[] {
  // As for OpenSSL, a block begins only at the start of a line, so one that is commented out is skipped.
  const blocks = text.split(/^\ufeff?-----BEGIN /m).slice(1)
  if (blocks.some((block) => !block.includes('-----END ')))
    throw new Error(`${variable} ends in the middle of a certificate`)
  const certificates = blocks.filter((block) => /^(?:TRUSTED |X509 )?CERTIFICATE-/.test(block))
  if (certificates.length === 0) throw new Error(`${variable} has no certificate in PEM format`)
  return certificates.map((block) => {
    const pem = `-----BEGIN ${block}`
    return { pem, certificate: parsed(variable, 'certificate', () => new X509Certificate(pem)) }
  })
}

export function privateKeyIn(text: string, variable: string): KeyObject {
  return parsed(variable, 'private key', () => createPrivateKey(text))
}

function parsed<Content>(variable: string, what: string, parse: () => Content): Content {
  try {
    return parse()
  } catch (cause) {
    throw new Error(`${variable} has no readable ${what}: ${(cause as Error).message}`, { cause })
  }
}
