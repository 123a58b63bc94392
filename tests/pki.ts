// Issues real certificates with openssl: roots, intermediate CAs and leaves.

import { execFileSync } from 'node:child_process'
import { mkdtempSync, readFileSync } from 'node:fs'
import path from 'node:path'

export interface Issued {
  readonly cert: string
  readonly key: string
  readonly certFile: string
  readonly keyFile: string
}

interface Options {
  /** Without one, the certificate is self-signed. */
  readonly issuer?: Issued
  readonly days?: number
  readonly extensions?: readonly string[]
  /** Of a leaf, in place of the address 127.0.0.1. */
  readonly host?: string
  /** The certificate whose key a renewal keeps. */
  readonly renews?: Issued
}

const NEW_KEY = ['-newkey', 'ec', '-pkeyopt', 'ec_paramgen_curve:prime256v1']

export class Pki {
  readonly #directory: string

  constructor(directory: string) {
    this.#directory = directory
  }

  authority(subject: string, options: Options = {}): Issued {
    return this.#issue(subject, options, ['keyUsage=critical,keyCertSign,cRLSign'])
  }

  leaf(subject: string, options: Options = {}): Issued {
    const name = options.host === undefined ? 'IP:127.0.0.1' : `DNS:${options.host}`
    const extensions = ['basicConstraints=CA:FALSE', `subjectAltName=${name}`]
    return this.#issue(subject, options, extensions)
  }

  #issue(subject: string, options: Options, ofKind: readonly string[]): Issued {
    const { issuer, days = 365, extensions = [], renews } = options
    const folder = mkdtempSync(path.join(this.#directory, 'certificate-'))
    const certFile = path.join(folder, 'cert.pem')
    const keyFile = path.join(folder, 'key.pem')
    const parameters = [
      ['req', '-x509', '-nodes', '-subj', subject, '-days', String(days)],
      renews ? ['-key', renews.keyFile] : NEW_KEY,
      issuer ? ['-CA', issuer.certFile, '-CAkey', issuer.keyFile] : [],
      [...ofKind, ...extensions].flatMap((extension) => ['-addext', extension]),
      ['-out', certFile, '-keyout', keyFile],
    ]
    execFileSync('openssl', parameters.flat(), { stdio: 'pipe' })
    const cert = readFileSync(certFile, 'utf8')
    return { cert, key: readFileSync(keyFile, 'utf8'), certFile, keyFile }
  }
}

export const bundle = (...all: readonly Issued[]): string => all.map(({ cert }) => cert).join('')

/** What a server or client presents in a handshake. */
export function presented(
  leaf: Issued,
  ...issuers: readonly Issued[]
): Pick<Issued, 'cert' | 'key'> {
  return { cert: bundle(leaf, ...issuers), key: leaf.key }
}
