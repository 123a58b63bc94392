// Keeps the node's certificate and the CAs of its clients current while their files change. The two are
// reloaded separately, so that a faulty renewal cannot hold up the withdrawal of a CA.

import { readFileSync } from 'node:fs'
import type { Log } from '../util/log.ts'
import {
  type CertificateFiles,
  flawsOf,
  readServerCertificate,
  refuseWorse,
  type ServerCertificate,
} from './certificates.ts'
import { ClientAuthorities } from './client-authorities.ts'
import type { FileWatch } from './file-watch.ts'

export interface TlsSettings {
  readonly own: ServerCertificate
  /** Null without mutual TLS. */
  readonly authorities: ClientAuthorities | null
}

interface Around {
  readonly log: Pick<Log, 'warn'>
  readonly wallMs: () => number
}

export class TlsFiles implements TlsSettings {
  own: ServerCertificate
  authorities: ClientAuthorities | null
  readonly #paths: CertificateFiles
  readonly #around: Around

  constructor(paths: CertificateFiles, around: Around) {
    this.#paths = paths
    this.#around = around
    this.own = this.#readOwn()
    this.authorities = paths.clientCa === null ? null : readAuthorities(paths.clientCa)
    this.#warn(flawsOf(this.own, around.wallMs()))
  }

  watch(files: Pick<FileWatch, 'add'>, onChange: () => void): void {
    const { cert, key, clientCa } = this.#paths
    const { wallMs } = this.#around
    for (const path of [cert, key]) {
      files.add('TLS_CERT_FILE', path, async () => {
        const next = this.#readOwn()
        refuseWorse(next, this.own, wallMs())
        this.own = next
        onChange()
      })
    }
    if (clientCa === null) return
    files.add('TLS_CLIENT_CA_FILE', clientCa, async () => {
      this.authorities = readAuthorities(clientCa)
      this.#warn(this.authorities.flaws(wallMs()))
      onChange()
    })
  }

  #readOwn(): ServerCertificate {
    const { cert, key } = this.#paths
    return readServerCertificate(readFileSync(cert, 'utf8'), readFileSync(key, 'utf8'))
  }

  #warn(flaws: readonly string[]): void {
    for (const flaw of flaws) this.#around.log.warn('a TLS file has a flaw', { flaw })
  }
}

function readAuthorities(path: string): ClientAuthorities {
  return new ClientAuthorities(readFileSync(path, 'utf8'))
}
