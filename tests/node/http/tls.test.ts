// The client port over https: a certificate of our own authority, one that is renewed, and clients that show theirs.

import { execFileSync } from 'node:child_process'
import { generateKeyPairSync } from 'node:crypto'
import { mkdtempSync, readFileSync, rmSync } from 'node:fs'
import { get, type RequestOptions } from 'node:https'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import type { TLSSocket } from 'node:tls'
import { beforeAll, expect, onTestFinished, test } from 'vitest'
import { readClients } from '../../../client/contract/clients-file.ts'
import { Sekali } from '../../../client/sekali.ts'
import { expiryOf, readCertificates, refuseUntimely } from '../../../node/config/certificates.ts'
import { createApiServer, SERVER_TIMES } from '../../../node/http/server.ts'
import { startNode } from '../harness.ts'

let directory = ''
const pem = (name: string): string => readFileSync(join(directory, name), 'utf8')

/** With the commands of the documentation. */
function makeCertificate(name: string, subject: string, more: string): void {
  const openssl = (line: string) =>
    execFileSync('openssl', line.trim().split(' '), { cwd: directory, stdio: 'pipe' })
  const key = `-newkey ec -pkeyopt ec_paramgen_curve:prime256v1 -nodes -keyout ${name}.key`
  openssl(`req -x509 ${key} -out ${name}.pem -days 2 -subj /CN=${subject} ${more}`)
}

beforeAll(() => {
  directory = mkdtempSync(join(tmpdir(), 'sekali-tls-'))
  const by = '-CA ca.pem -CAkey ca.key'
  const forHost = `${by} -addext subjectAltName=IP:127.0.0.1 -addext basicConstraints=CA:FALSE`
  makeCertificate('ca', 'authority', '')
  makeCertificate('node', 'n1', forHost)
  makeCertificate('renewed', 'n1-renewed', forHost)
  makeCertificate('client', 'billing', `${by} -addext basicConstraints=CA:FALSE`)
  makeCertificate('stranger', 'billing', '')
  return () => rmSync(directory, { recursive: true })
})

async function listen(clientCa: string | null) {
  const node = await startNode()
  const read = (cert: string) =>
    readCertificates({ cert: `${cert}.pem`, key: `${cert}.key`, clientCa }, pem)
  const server = createApiServer(node.api, node.app, 100, SERVER_TIMES, read('node'))
  const port = await server.listen('127.0.0.1', 0)
  onTestFinished(() => server.close(0))
  const ask = (path: string, options: RequestOptions = {}) =>
    new Promise<{ status: number; subject: string }>((resolve, reject) => {
      const url = `https://127.0.0.1:${port}${path}`
      const request = get(url, { ca: pem('ca.pem'), agent: false, ...options }, (answer) => {
        const subject = String((answer.socket as TLSSocket).getPeerCertificate().subject.CN)
        answer.resume().on('end', () => resolve({ status: answer.statusCode!, subject }))
      })
      request.on('error', reject)
    })
  return { node, server, port, read, ask }
}

test('the SDK publishes over https, and refuses a node whose certificate it cannot verify', async () => {
  const { port } = await listen(null)
  const clientOf = (options) => {
    const nodes = `https://127.0.0.1:${port}`
    const sekali = new Sekali({ nodes, ...options })
    onTestFinished(() => sekali.close())
    return sekali
  }

  const event = { topic: 'a', event_id: '1' }
  const trusting = clientOf({ ca: pem('ca.pem') })
  const doubting = clientOf({ deadlineMs: 500 })
  expect(await trusting.publish(event)).toMatchObject({ outcome: 'accepted' })
  await expect(doubting.publish(event)).rejects.toMatchObject({ code: 'unreachable' })
})

test('a renewed certificate is shown to the next connection', async () => {
  const { server, read, ask } = await listen(null)

  expect(await ask('/livez')).toEqual({ status: 200, subject: 'n1' })
  server.renew(read('renewed'))

  expect(await ask('/livez')).toEqual({ status: 200, subject: 'n1-renewed' })
})

test('a certificate that our authority signed names the client', async () => {
  const { node, ask } = await listen('ca.pem')
  node.api.access.replace(readClients('{"clients":[{"name":"billing","may":["observe"]}]}'))
  const shown = (name: string) => ({ cert: pem(`${name}.pem`), key: pem(`${name}.key`) })

  expect(await ask('/stats', shown('client'))).toMatchObject({ status: 200 })
  expect(await ask('/stats', shown('stranger'))).toMatchObject({ status: 401 })
  expect(await ask('/stats')).toMatchObject({ status: 401 })
})

const half = (name) => pem(name).slice(0, pem(name).length / 2)
const keyOfAnotherType = () =>
  generateKeyPairSync('ed25519').privateKey.export({ type: 'pkcs8', format: 'pem' })

function readWith(changed) {
  const texts = { cert: pem('node.pem'), key: pem('node.key'), ca: pem('ca.pem'), ...changed }
  return readCertificates({ cert: 'cert', key: 'key', clientCa: 'ca' }, (name) => texts[name])
}

test.each([
  ['an empty certificate', () => ({ cert: '' }), 'TLS_CERT_FILE has no certificate'],
  ['half a certificate', () => ({ cert: half('node.pem') }), 'TLS_CERT_FILE ends in'],
  ['half a chain', () => ({ cert: pem('node.pem') + half('ca.pem') }), 'TLS_CERT_FILE ends in'],
  ['an empty key', () => ({ key: '' }), 'TLS_KEY_FILE has no readable'],
  ['half a key', () => ({ key: half('node.key') }), 'TLS_KEY_FILE has no readable'],
  ['the key of another certificate', () => ({ key: pem('client.key') }), 'is not the key'],
  ['a key of another type', () => ({ key: keyOfAnotherType() }), 'is not the key'],
  ['an empty list of authorities', () => ({ ca: '' }), 'TLS_CLIENT_CA_FILE has no certificate'],
  ['half an authority', () => ({ ca: pem('ca.pem') + half('ca.pem') }), 'TLS_CLIENT_CA_FILE ends'],
])('%s is refused by the name of its setting', (_, changed, message) => {
  expect(() => readWith(changed())).toThrow(message)
})

test('one file may have the key, the chain, comments and the line ends of Windows', () => {
  const all = `# n1\n${pem('node.key')}${pem('node.pem')}${pem('ca.pem')}`.replaceAll('\n', '\r\n')

  expect(expiryOf(readWith({ cert: all, key: all }))).toBe(expiryOf(readWith({})))
})

test('a certificate that is expired or not yet valid does not replace a better one', () => {
  makeCertificate('lasting', 'n1', '-days 9')
  const [short, long] = [
    readWith({}),
    readWith({ cert: pem('lasting.pem'), key: pem('lasting.key') }),
  ]

  expect(() => refuseUntimely(short, long, expiryOf(short) + 1)).toThrow('expired at')
  expect(() => refuseUntimely(long, short, 0)).toThrow('valid only from')
  expect(() => refuseUntimely(short, long, expiryOf(short))).not.toThrow()
  expect(() => refuseUntimely(short, short, expiryOf(short) + 1)).not.toThrow()
})
