// The certificate, token and secret of one soak. They protect nothing else.

import { execFileSync } from 'node:child_process'
import { hash, randomBytes } from 'node:crypto'
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import path from 'node:path'
import { setDefaultCACertificates } from 'node:tls'
import { PATTERN_RIGHTS, ROLES } from '../../../client/contract/files/clients-file.ts'
import { CommandError } from '../../commands/common/args.ts'
import { LOOPBACK } from '../../local/ports.ts'
import type { NodeEnv } from '../../local/processes.ts'
import { topicOf } from './flows.ts'

export const WEBHOOK_SECRET = `whsec_${randomBytes(24).toString('base64')}`

/** Makes all clients of this process and of its children use them. Returns the settings of the nodes. */
export function issueCredentials(directory: string): NodeEnv {
  mkdirSync(directory, { recursive: true, mode: 0o700 })
  const fileOf = (name: string, content = ''): string => {
    writeFileSync(path.join(directory, name), content, { mode: 0o600 })
    return path.resolve(directory, name)
  }
  const token = randomBytes(24).toString('hex')
  const client = {
    ...{ name: 'soak', tokens: [{ sha256: hash('sha256', token) }], may: ROLES, sources: ['**'] },
    ...Object.fromEntries(PATTERN_RIGHTS.map((right) => [right, ['**']])),
  }
  const hook = { name: 'soak', kind: 'github', secrets: [WEBHOOK_SECRET], topic: topicOf('hooks') }
  const env = {
    TLS_CERT_FILE: fileOf('node.pem'),
    TLS_KEY_FILE: fileOf('node.key'),
    CLIENTS_FILE: fileOf('clients.json', JSON.stringify({ clients: [client] })),
    HOOKS_FILE: fileOf('hooks.json', JSON.stringify({ hooks: [hook] })),
    PEER_TLS: 'require',
  }
  certify(env.TLS_CERT_FILE, env.TLS_KEY_FILE)
  setDefaultCACertificates([readFileSync(env.TLS_CERT_FILE)])
  process.env.NODE_EXTRA_CA_CERTS = env.TLS_CERT_FILE
  process.env.SEKALI_TOKEN = token
  return env
}

function certify(certificate: string, key: string): void {
  const request = 'req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 90'
  const names = ['-subj', '/CN=soak', '-addext', `subjectAltName=IP:${LOOPBACK}`]
  const files = ['-out', certificate, '-keyout', key]
  openssl(...request.split(' '), ...names, ...files)
}

export const needOpenssl = (): void => openssl('version')

function openssl(...options: string[]): void {
  try {
    execFileSync('openssl', options, { stdio: 'pipe' })
  } catch (error) {
    throw new CommandError(`a soak needs openssl for its certificate: ${(error as Error).message}`)
  }
}
