// Forgetting as its users do it: with the library and the commands, on a real node that checks rights.

import { execFile } from 'node:child_process'
import { hash } from 'node:crypto'
import { mkdtemp, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { afterAll, beforeAll, expect, onTestFinished, test, vi } from 'vitest'
import { Sekali } from '../../../client/sekali.ts'
import { startCluster, type TestCluster } from '../../../cluster/testing.ts'

const COMMAND = join(import.meta.dirname, '../../../cluster/sekali.mjs')
const RIGHTS = {
  shop: { publish: ['**'], read: ['**'] },
  importer: { publish: ['rows'] },
  watcher: { may: ['observe'] },
  officer: { may: ['observe', 'forget'] },
  accounts: { forget: ['accounts.**'] },
}
type Name = keyof typeof RIGHTS

let directory: string
let cluster: TestCluster

beforeAll(async () => {
  directory = await mkdtemp(join(tmpdir(), 'sekali-forget-'))
  const CLIENTS_FILE = join(directory, 'clients.json')
  const clients = Object.entries(RIGHTS).map(([name, rights]) => {
    return { name, tokens: [{ sha256: hash('sha256', name) }], ...rights }
  })
  await writeFile(CLIENTS_FILE, JSON.stringify({ clients }))
  vi.stubEnv('SEKALI_TOKEN', 'watcher')
  cluster = await startCluster({ env: { CLIENTS_FILE } })
})

afterAll(async () => {
  vi.unstubAllEnvs()
  await cluster?.close()
  await rm(directory, { recursive: true })
})

function clientOf(token: Name): Sekali {
  const sekali = new Sekali({ nodes: cluster.nodes, token })
  onTestFinished(() => sekali.close())
  return sekali
}

async function run(token: Name, ...words: string[]): Promise<string> {
  const env = { ...process.env, SEKALI_TOKEN: token }
  const all = [COMMAND, ...words, '--nodes', cluster.nodes.join()]
  return (await promisify(execFile)(process.execPath, all, { env })).stdout
}

async function statusOf(topic: string, id: string): Promise<number> {
  const headers = { authorization: 'Bearer shop' }
  return (await fetch(`${cluster.nodes[0]}/events/${topic}/${id}`, { headers })).status
}

test('the library forgets only for a client with that right', async () => {
  const [shop, watcher, officer] = [clientOf('shop'), clientOf('watcher'), clientOf('officer')]
  const id = { topic: 'orders', event_id: 'o-1' }
  const rule = { topic: 'orders', max_age_sec: 3_600 }
  const { position } = await shop.publish(id)
  const forbidden = { code: 'forbidden' }

  await expect(shop.retention.rules()).rejects.toMatchObject(forbidden)
  for (const { retention } of [shop, watcher]) {
    await expect(retention.forget({ ids: [id] })).rejects.toMatchObject(forbidden)
    await expect(retention.setRules([rule])).rejects.toMatchObject(forbidden)
  }
  expect(await statusOf('orders', 'o-1')).toBe(200)

  expect(await officer.retention.forget({ ids: [id] })).toEqual({ results: [{ ...id, position }] })
  expect(await statusOf('orders', 'o-1')).toBe(410)
  expect(await shop.publish(id)).toMatchObject({ outcome: 'duplicate', position })

  await officer.retention.setRules([rule], { dryRun: true })
  expect(await watcher.retention.rules()).toEqual([])
  await officer.retention.setRules([rule])
  expect(await watcher.retention.rules()).toMatchObject([rule])
  expect(await officer.retention.setRules([])).toEqual([])
})

test('`sekali retention` changes one rule, and only with --yes', async () => {
  const limits = ['logs.**', '--max-age', '30d', '--max-size', '50GB']
  expect(await run('officer', 'retention', ...limits)).toContain('would forget 0 events')
  expect(await run('watcher', 'retention')).toContain('no rule')
  await expect(run('watcher', 'retention', ...limits, '--yes')).rejects.toThrow('watcher may not')

  await run('officer', 'retention', ...limits, '--yes')
  const wide = ['**', '--max-age', '6m', '--except', 'audit', '--except', 'invoices.**']
  await expect(run('officer', 'retention', ...wide, '--yes')).rejects.toThrow(
    "sekali retention '**' --max-age 6m --except 'audit' --except 'invoices.**' --except 'logs.**' --yes",
  )
  const partial = ['*.debug', '--max-age', '6m', '--except', 'shop.*', '--also-unfinished']
  expect((await run('officer', 'retention', ...partial)).split('\n').slice(0, 4)).toEqual([
    'before: *.debug: no rule',
    'after:  *.debug: at most 6 minutes, except shop.*, also unfinished jobs',
    expect.stringContaining('this rule would forget'),
    'warning: it overrides the rule for logs.**: it can forget what that rule keeps',
  ])
  expect(await run('officer', 'retention', 'logs.**', '--max-size', 'none', '--yes')).toBe(
    'before: logs.**: at most 30 days, at most 50 GB\nnow:    logs.**: at most 30 days\n',
  )
  await run('officer', 'retention', 'logs.**', '--remove', '--yes')
})

test('`sekali forget` forgets an event at once, and a topic only with --yes', async () => {
  const shop = clientOf('shop')
  for (const event_id of ['a', 'b']) await shop.publish({ topic: 'customers.1', event_id })
  const statuses = async () => [
    await statusOf('customers.1', 'a'),
    await statusOf('customers.1', 'b'),
  ]

  await run('officer', 'forget', 'customers.1', 'a')
  expect(await run('officer', 'forget', 'customers.1')).toContain('would forget 1 event of')
  expect(await statuses()).toEqual([410, 200])
  await run('officer', 'forget', 'customers.1', '--yes')
  expect(await statuses()).toEqual([410, 410])
})

test('the commands delete only within the patterns of a client', async () => {
  const shop = clientOf('shop')
  for (const topic of ['accounts.1', 'payments']) await shop.publish({ topic, event_id: 'a' })

  await run('accounts', 'forget', 'accounts.1', '--yes')
  await run('accounts', 'retention', 'accounts.**', '--max-age', '30d', '--yes')
  await run('accounts', 'retention', 'accounts.**', '--remove', '--yes')
  await expect(run('accounts', 'forget', '**', '--yes')).rejects.toThrow('accounts may not')
  await expect(run('accounts', 'retention', 'payments', '--max-age', '1d')).rejects.toThrow(
    'accounts may not',
  )

  expect([await statusOf('accounts.1', 'a'), await statusOf('payments', 'a')]).toEqual([410, 200])
})

test('a filter of `sekali forget` needs the right to read, because its count tells of the content', async () => {
  await clientOf('shop').publish({ topic: 'people', event_id: 'a', payload: { name: 'ana' } })

  await expect(run('officer', 'forget', 'people', '--where', 'name:ana', '--yes')).rejects.toThrow(
    'needs the right "read"',
  )
  await expect(run('shop', 'forget', 'people', '--where', 'name:ana', '--yes')).rejects.toThrow(
    'shop may not',
  )
  await expect(run('shop', 'forget', 'people')).rejects.toThrow('shop may not')
  expect(await statusOf('people', 'a')).toBe(200)
})

test('a client that may only publish learns that its import has the ids of deleted events', async () => {
  const file = join(directory, 'rows.csv')
  await writeFile(file, 'id\n1\n')
  const load = () =>
    run('importer', 'publish', file, '--csv', '--topic', 'rows', '--id-column', 'id')
  await load()
  await load()

  await run('officer', 'forget', 'rows', '--yes')

  await expect(load()).rejects.toThrow(
    'line 2: it is not stored, because its id belongs to a deleted',
  )
})

test('a test cluster with rights says at once that it needs a token', async () => {
  vi.stubEnv('SEKALI_TOKEN', '')
  const env = { CLIENTS_FILE: join(directory, 'clients.json') }
  await expect(startCluster({ env })).rejects.toThrow('set SEKALI_TOKEN')
})
