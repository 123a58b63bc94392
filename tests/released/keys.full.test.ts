// Other systems have the keys that release 0.8 has given out. So a job keeps its key on every node of a
// rolling upgrade, through a rollback, the switch of the log format, a restore, and export and import.

import { execFile } from 'node:child_process'
import { writeFileSync } from 'node:fs'
import path from 'node:path'
import { promisify } from 'node:util'
import { expect } from 'vitest'
import { nodeProgram } from '../../cluster/local/node-program.ts'
import { KEYS_LOG_FORMAT } from '../../node/machine/formats/log-format.ts'
import { test } from '../fixture.ts'
import { call } from './content.ts'
import { codeOf, ROOT } from './releases.ts'

const RELEASE = '5556d54'
const HOOK = {
  ...{ name: 'pay', kind: 'custom', token_header: 'x-token', secrets: ['hidden'] },
  ...{ id_field: 'id', on_conflict: 'ignore' },
}

/** An event, a webhook and a job that is due, none with a timestamp. */
async function send(url: string, id: string): Promise<void> {
  const events = [
    { topic: 'orders', event_id: id },
    { topic: 'later', event_id: id, run_at: '2020-01-01T00:00:00Z' },
  ]
  await call(`${url}/publish`, JSON.stringify(events))
  const body = JSON.stringify({ id, attempt: crypto.randomUUID() })
  const headers = { 'x-token': HOOK.secrets[0]! }
  expect((await fetch(`${url}/hooks/pay`, { method: 'POST', headers, body })).status).toBe(200)
}

/** As a new group gets them from this node. */
async function keysAt(url: string): Promise<Record<string, string>> {
  const asked = { topic: '**', group: crypto.randomUUID(), max: 100, wait_sec: 10 }
  const { messages } = await call(`${url}/queue/consume`, JSON.stringify(asked))
  return Object.fromEntries(messages.map(({ topic, id, key }) => [`${topic} ${id}`, key]))
}

async function run(code: string, url: string, home: string, ...words: string[]): Promise<string> {
  const env = { ...process.env, SEKALI_SETUP: '1', SEKALI_NODES: url, XDG_STATE_HOME: home }
  const command = [path.join(code, 'cluster/sekali.mjs'), ...words]
  return (await promisify(execFile)(process.execPath, command, { cwd: home, env })).stdout
}

const untilSwitched = (url: string) =>
  expect
    .poll(async () => (await call(`${url}/cluster`)).log_format, { interval: 500 })
    .toBeGreaterThanOrEqual(KEYS_LOG_FORMAT)

test('a job keeps the key that 0.8 has given it', async ({ directory, newCluster }) => {
  const oldCode = codeOf(RELEASE, directory)
  const [OLD, NEW] = [path.join(oldCode, 'node/main.ts'), nodeProgram()]
  const [entry, HOOKS_FILE, backup] = ['entry.mjs', 'hooks.json', 'backup'].map((name) =>
    path.join(directory, name),
  )
  writeFileSync(entry, 'await import(process.env.PROGRAM)')
  writeFileSync(HOOKS_FILE, JSON.stringify({ hooks: [HOOK] }), { mode: 0o600 })
  const cluster = await newCluster({ entry, env: { HOOKS_FILE, PROGRAM: OLD } })
  const url = cluster.url('n1')
  const swap = async (id: string, PROGRAM: string): Promise<void> => {
    await cluster.stop(id)
    cluster.start(id, { PROGRAM })
    await cluster.waitForAll()
  }
  let known: Record<string, string> = {}
  const sendAndCompare = async (stage: string): Promise<void> => {
    for (const id of cluster.ids) await send(cluster.url(id), `${stage}-${id}`)
    const count = Object.keys(known).length + 3 * cluster.ids.length
    const keys = await keysAt(url)
    expect(keys, stage).toMatchObject(known)
    expect(new Set(Object.values(keys)).size, stage).toBe(count)
    for (const other of cluster.urls.slice(1)) expect(await keysAt(other), stage).toEqual(keys)
    known = keys
  }
  const copyWith = async (exporter: string): Promise<void> => {
    const file = path.join(directory, `${crypto.randomUUID()}.ndjson`)
    writeFileSync(file, await run(exporter, url, directory, 'tail', '--existing', '--json'))
    const target = await newCluster({ count: 1 })
    await run(ROOT, target.url('n1'), directory, 'publish', '--ndjson', file)
    expect(await keysAt(target.url('n1'))).toEqual(known)
    await target.stopAll()
  }

  await expect.poll(async () => (await call(`${url}/cluster`)).log_format).toBe(KEYS_LOG_FORMAT - 1)
  await sendAndCompare('old')
  await copyWith(oldCode)
  for (const id of ['n1', 'n2']) await swap(id, NEW)
  await sendAndCompare('mixed')
  await swap('n1', OLD)
  await sendAndCompare('rolled-back')
  for (const id of ['n1', 'n3']) await swap(id, NEW)
  for (const one of cluster.urls) await untilSwitched(one)
  await run(ROOT, url, directory, 'backup', backup)
  await sendAndCompare('new')
  await copyWith(ROOT)
  await cluster.stopAll()

  const restored = await newCluster({ count: 1, env: { HOOKS_FILE, RESTORE_FROM: backup } })
  for (const id of cluster.ids) await send(restored.url('n1'), `new-${id}`)
  expect(await keysAt(restored.url('n1'))).toEqual(known)
})
