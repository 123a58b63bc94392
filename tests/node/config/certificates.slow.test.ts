// A real node and the commands with a chain of root, intermediate and leaf.

import { execFile } from 'node:child_process'
import { X509Certificate } from 'node:crypto'
import { writeFileSync } from 'node:fs'
import path from 'node:path'
import { promisify } from 'node:util'
import { Agent } from 'undici'
import { beforeAll, expect, onTestFinished, test, vi } from 'vitest'
import { hashToken } from '../../../node/front/access/access.ts'
import { ROOT } from '../../docs/pages.ts'
import { clusterOfFile, directoryOfFile } from '../../fixture.ts'
import { bundle, type Issued, Pki, presented } from '../../pki.ts'

const WAIT = { timeout: 30_000 }
const run = promisify(execFile)

const directory = directoryOfFile()
const pki = new Pki(directory)
const root = pki.authority('/CN=root')
const issuer = pki.authority('/CN=issuing', { issuer: root, days: 100 })
const own = pki.leaf('/CN=n1', { issuer })

function write(name: string, text: string): string {
  writeFileSync(path.join(directory, name), text)
  return path.join(directory, name)
}

const shop = {
  name: 'shop',
  tokens: [{ sha256: hashToken('token') }],
  publish: ['**'],
  read: ['**'],
  may: ['observe', 'operate'],
}
const settings = {
  TLS_CERT_FILE: write('node.pem', bundle(own, issuer)),
  TLS_KEY_FILE: own.keyFile,
  TLS_CLIENT_CA_FILE: write('clients.pem', issuer.cert),
  CLIENTS_FILE: write('clients.json', JSON.stringify({ clients: [shop] })),
}
const cluster = await clusterOfFile({ count: 1, env: settings, isStarted: false })
const url = cluster.url('n1')

async function get(route: string): Promise<string> {
  const options = ['-sf', '--noproxy', '*', '--cacert', root.certFile, '-u', 'shop:token']
  return (await run('curl', [...options, url + route])).stdout
}

const untilMetric = (line: string) => expect.poll(() => get('/metrics'), WAIT).toContain(line)
const endSeconds = ({ cert }: Issued) => Date.parse(new X509Certificate(cert).validTo) / 1_000

beforeAll(async () => {
  cluster.start('n1')
  await vi.waitFor(() => get('/readyz'), WAIT)
})

test('the healthcheck needs no certificate and no CA', async () => {
  const env = { ...settings, PORT: new URL(url).port }

  const { stdout } = await run(process.execPath, [path.join(ROOT, 'node/healthcheck.ts')], { env })

  expect(stdout).toContain('healthy')
})

test('a command works with the root, and asks for it if it has only the intermediate', async () => {
  const backup = ({ certFile }: Issued) => {
    const env = { SEKALI_NODES: url, SEKALI_TOKEN: 'token', NODE_EXTRA_CA_CERTS: certFile }
    return run(process.execPath, [path.join(ROOT, 'cluster/commands/backup.ts'), 'backup'], {
      env,
      cwd: directory,
    })
  }

  expect((await backup(root)).stdout).toContain('complete up to')
  await expect(backup(issuer)).rejects.toThrow('trust the root CA')
})

test('the metric of expiry sees the intermediate', async () => {
  await untilMetric(`sekali_certificate_expiry_timestamp_seconds ${endSeconds(issuer)}`)
})

test('a CA is withdrawn even while the renewal of the node is faulty', async () => {
  const connect = { ca: root.cert, ...presented(pki.leaf('/CN=shop', { issuer })) }
  const dispatcher = new Agent({ connect })
  onTestFinished(() => dispatcher.destroy())
  const sekali = cluster.client({ dispatcher })
  const successor = pki.authority('/CN=successor', { issuer: root })
  await sekali.publish({ topic: 'orders', event_id: '1' })

  write('node.pem', own.cert)
  await untilMetric('sekali_settings_file_current{variable="TLS_CERT_FILE"} 0')
  write('clients.pem', successor.cert)
  await untilMetric(`sekali_client_ca_expiry_timestamp_seconds ${endSeconds(successor)}`)

  await expect(sekali.publish({ topic: 'orders', event_id: '2' })).rejects.toThrow(
    'TLS_CLIENT_CA_FILE',
  )
})
