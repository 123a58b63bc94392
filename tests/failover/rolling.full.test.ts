// Three real nodes under steady load, while they are restarted one after the other: from plain links
// to encrypted ones, and from one secret to another; and while a client gets another token. No publish may fail.

import { execFileSync } from 'node:child_process'
import { hash } from 'node:crypto'
import { readFileSync, writeFileSync } from 'node:fs'
import path from 'node:path'
import { expect } from 'vitest'
import type { NodeEnv } from '../../cluster/local/processes.ts'
import { directoryOfFile, test } from '../fixture.ts'
import { SteadyLoad } from './steady-load.ts'

const CLIENT = path.join(import.meta.dirname, '../../cluster/commands/client.ts')
const PER_SECOND = 1_000
const OPERATOR = 'token-of-the-operator'

const directory = directoryOfFile()
const file = (name: string, text: string): string => {
  const made = path.join(directory, name)
  writeFileSync(made, text, { mode: 0o600 })
  return made
}

test('no publish fails while links are encrypted, the secret is replaced, and a token too', async ({
  newCluster,
}) => {
  const clientsFile = file(
    'clients.json',
    JSON.stringify({
      clients: [
        {
          name: 'operator',
          tokens: [{ sha256: hash('sha256', OPERATOR) }],
          read: ['**'],
          may: ['observe', 'operate'],
        },
      ],
    }),
  )
  const npmRunClient = (...words: string[]): string =>
    execFileSync(process.execPath, [CLIENT, ...words, '--file', clientsFile], {
      stdio: ['ignore', 'pipe', 'ignore'],
    })
      .toString()
      .trim()
  const firstToken = npmRunClient('add', 'till', '--publish', 'rolling')
  process.env.SEKALI_TOKEN = OPERATOR // of what watches the cluster
  const [old, next] = [file('old', 'a'.repeat(40)), file('next', 'b'.repeat(40))]
  const common = { CLIENTS_FILE: clientsFile, CLUSTER_SECRET: '', CLUSTER_SECRET_FILE: old }
  const rounds: NodeEnv[] = [
    { PEER_TLS: 'on' },
    { PEER_TLS: 'require' },
    { PEER_TLS: 'require', CLUSTER_SECRET_ALSO_FILE: next },
    { PEER_TLS: 'require', CLUSTER_SECRET_FILE: next, CLUSTER_SECRET_ALSO_FILE: old },
    { PEER_TLS: 'require', CLUSTER_SECRET_FILE: next },
  ]

  const cluster = await newCluster({ env: { ...common, PEER_TLS: 'off' } })
  const clientWith = (token: string) => cluster.client({ token })
  const load = new SteadyLoad(clientWith(firstToken), PER_SECOND)

  for (const [place, round] of rounds.entries()) {
    for (const id of cluster.ids) {
      await cluster.stop(id)
      cluster.start(id, { ...common, ...round })
      await cluster.waitForAll()
    }
    if (place === 1) {
      const known = () => readFileSync(cluster.logPath('n3'), 'utf8').split('CLIENTS_FILE').length
      const before = known()
      const token = npmRunClient('rotate', 'till')
      await expect.poll(known, { timeout: 20_000 }).toBeGreaterThan(before)
      const renewed = clientWith(token)
      for (const node of cluster.urls) {
        await expect.poll(() => renewed.cluster(node).then(Boolean, () => false)).toBe(true)
      }
      load.sekali = renewed
    }
  }
  const rate = await load.stop()

  console.log(
    `${load.ids.length} publishes, ${Math.round(rate)} a second, ${load.failures.length} failed`,
  )
  expect(load.failures).toEqual([])
  const operator = clientWith(OPERATOR)
  const ids = load.ids.map((event_id) => ({ topic: 'rolling', event_id }))
  const seen = await operator.seen(ids, { consistency: 'linearizable' })
  expect(seen.filter(({ position }) => position === null)).toEqual([])
})
