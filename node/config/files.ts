// Reads the settings that are in files of their own: the secret with which nodes recognise each
// other, the list of clients with their rights, the hooks, and the certificates.

import { ClientsFileError, readClients } from '../../client/contract/files/clients-file.ts'
import { HooksFileError, readHooks } from '../../client/contract/files/hooks-file.ts'
import { showInput } from '../util/show-input.ts'
import { type CertificateFiles, readServerCertificate } from './certificates.ts'
import { ClientAuthorities } from './client-authorities.ts'
import type { Values } from './variables.ts'

interface SettingsFile {
  readonly text: string
  readonly mode: number
}

export type ReadFile = (path: string) => SettingsFile

export function readFiles(values: Values, read: ReadFile, faults: string[]) {
  const contentOf = <Content>(
    variable: 'CLUSTER_SECRET_FILE' | 'CLUSTER_SECRET_ALSO_FILE' | 'CLIENTS_FILE' | 'HOOKS_FILE',
    parse: (file: SettingsFile, path: string) => Content,
  ): Content | null => {
    const path = values[variable]
    if (path === undefined) return null
    try {
      return parse(read(path), path)
    } catch (error) {
      for (const fault of faultsOf(error as Error)) {
        faults.push(`${variable}=${showInput(path)}: ${fault}`)
      }
      return null
    }
  }

  const { CLUSTER_SECRET, CLUSTER_SECRET_FILE, CLUSTER_SECRET_ALSO_FILE, PEER_TLS } = values
  if (CLUSTER_SECRET !== undefined && CLUSTER_SECRET_FILE !== undefined) {
    faults.push('CLUSTER_SECRET and CLUSTER_SECRET_FILE are both set; give one')
  }
  const clusterSecret = CLUSTER_SECRET ?? contentOf('CLUSTER_SECRET_FILE', secretIn)
  const peerTls = PEER_TLS ?? (clusterSecret === null ? 'off' : 'require')
  if (peerTls !== 'off' && clusterSecret === null) {
    faults.push(`PEER_TLS=${peerTls}: needs CLUSTER_SECRET, because the keys are made from it`)
  }
  if (CLUSTER_SECRET_ALSO_FILE !== undefined && (peerTls === 'off' || clusterSecret === null)) {
    faults.push(
      'CLUSTER_SECRET_ALSO_FILE: needs PEER_TLS=on or require; without TLS, only one secret works',
    )
  }
  if (values.HOOKS_HOST !== undefined && values.HOOKS_PORT === undefined) {
    faults.push('HOOKS_HOST: needs HOOKS_PORT')
  }
  return {
    clusterSecret,
    /** A second secret that other nodes may use, while an operator replaces the first one. */
    clusterSecretAlso: contentOf('CLUSTER_SECRET_ALSO_FILE', secretIn),
    peerTls,
    certificates: certificatesOf(values, read, faults),
    clients: contentOf('CLIENTS_FILE', ({ text }, file) => ({ file, records: readClients(text) })),
    hooks: contentOf('HOOKS_FILE', ({ text, mode }, file) => ({
      file,
      records: readHooks(text),
      isWorldReadable: (mode & 0o004) !== 0,
    })),
  }
}

function faultsOf(error: NodeJS.ErrnoException): readonly string[] {
  if (error instanceof ClientsFileError || error instanceof HooksFileError) return error.lines
  return [error.code === undefined ? error.message : `cannot be read (${error.code})`]
}

function secretIn({ text, mode }: SettingsFile): string {
  if ((mode & 0o004) !== 0) {
    throw new Error('every user of this machine can read it; remove this permission')
  }
  const secret = text.replace(/\r?\n$/, '')
  if (secret === '') throw new Error('is empty')
  return secret
}

const ODDITIES: readonly (readonly [RegExp, string])[] = [
  [/^\ufeff/, 'begins with a byte order mark'],
  [/[\0\ufffd]/, 'is not UTF-8 text'],
  [/^(["']).*\1$/s, 'stands in quotation marks'],
  [/^\s|\s$/, 'begins or ends with white space'],
]

/**
 * Editors and scripts may add something to a secret. It is not removed, because all other nodes may
 * have it, too, and this node could not join them.
 */
export function oddityOf(secret: string): string | null {
  return ODDITIES.find(([pattern]) => pattern.test(secret))?.[1] ?? null
}

function certificatesOf(values: Values, read: ReadFile, faults: string[]): CertificateFiles | null {
  const { TLS_CERT_FILE: cert, TLS_KEY_FILE: key } = values
  const clientCa = values.TLS_CLIENT_CA_FILE ?? null
  if (cert === undefined && key === undefined && clientCa === null) return null
  if (cert === undefined && key === undefined) {
    faults.push('TLS_CLIENT_CA_FILE: needs TLS_CERT_FILE and TLS_KEY_FILE')
    return null
  }
  if (cert === undefined || key === undefined) {
    faults.push('TLS_CERT_FILE and TLS_KEY_FILE belong together; give both')
    return null
  }
  const check = (variable: string, path: string, parse: (text: string) => unknown): void => {
    try {
      parse(read(path).text)
    } catch (error) {
      faults.push(`${variable}=${showInput(path)}: cannot be used (${(error as Error).message})`)
    }
  }
  check('TLS_CERT_FILE', cert, (text) => readServerCertificate(text, read(key).text))
  if (clientCa !== null)
    check('TLS_CLIENT_CA_FILE', clientCa, (text) => new ClientAuthorities(text))
  return { cert, key, clientCa }
}
