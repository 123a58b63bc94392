// Webhooks across a rolling upgrade: what 0.8 has stored stays a duplicate, and its nodes carry an event
// that is larger than any that they would take themselves.

import { execFile } from 'node:child_process'
import { createHmac, hash } from 'node:crypto'
import { writeFileSync } from 'node:fs'
import path from 'node:path'
import { promisify } from 'node:util'
import { expect, vi } from 'vitest'
import { nodeProgram } from '../../cluster/local/node-program.ts'
import { test } from '../fixture.ts'
import SAMPLES from '../hook-samples/samples.json' with { type: 'json' }
import { call } from './content.ts'
import { codeOf, ROOT } from './releases.ts'

const RELEASE = '5556d54'
const SECRET = 'hidden'
const { seconds: _, ...RECORDED } = SAMPLES
const HOOKS = [
  ...['gitlab', 'twilio', 'paddle', 'mailgun', 'sendgrid'].map((name) => ({
    ...{ name, ...RECORDED[name].hook },
    ...(name !== 'twilio' && { time_skew_sec: 1e9 }),
  })),
  { name: 'code', kind: 'github', secrets: [SECRET] },
  { name: 'chat', kind: 'meta', secrets: [SECRET], verify_token: 'known' },
  { name: 'ci', kind: 'custom', secrets: [SECRET], token_parameter: 't', id_field: 'id' },
]

const signed = (body: string, id = '') => ({
  body,
  headers: {
    'x-github-delivery': id,
    'x-hub-signature-256': `sha256=${createHmac('sha256', SECRET).update(body).digest('hex')}`,
  },
})
const CUSTOMERS = {
  contacts: [{ wa_id: '1' }, { wa_id: '2' }],
  messages: ['1', '2'].map((from) => ({ id: `m-${from}`, from })),
}
const DELIVERIES = [
  ...HOOKS.filter(({ name }) => name in RECORDED).map(({ name }) => {
    const { query = '', headers, body } = RECORDED[name]
    return { target: name + query, headers, body }
  }),
  { target: 'code?a=1', ...signed('payload=%7B%22a%22%3A%22b+c%22%7D', 'd-1') },
  { target: 'chat', ...signed(JSON.stringify({ entry: [{ changes: [{ value: CUSTOMERS }] }] })) },
  ...['{"id":820982911946154509}', 'id=M%FCller+1&b=2', '{"id":1,"_query":2}'].map((body) => ({
    target: `ci?t=${SECRET}&site=shop`,
    body,
  })),
]
const TEXT = Array.from({ length: 80_000 }, (_, place) => hash('sha256', `${place}`)).join('')

async function deliver(url: string, { target, ...request }: { target: string }): Promise<void> {
  const post = async () => {
    const response = await fetch(`${url}/hooks/${target}`, { method: 'POST', ...request })
    await response.text()
    return response.status !== 503 && response.status
  }
  // As a sender does it: again after a 503, which a loaded machine can cause.
  expect(await vi.waitUntil(post, { timeout: 60_000, interval: 500 }), target).toBe(200)
}

async function run(code: string, url: string, home: string, ...words: string[]): Promise<string> {
  const env = { ...process.env, SEKALI_SETUP: '1', SEKALI_NODES: url, XDG_STATE_HOME: home }
  const command = [path.join(code, 'cluster/sekali.mjs'), ...words]
  const options = { cwd: home, env, maxBuffer: 2 * TEXT.length }
  return (await promisify(execFile)(process.execPath, command, options)).stdout
}

/** The key of the large event, after a new group has got all of it from this node. */
async function largeAt(url: string): Promise<string> {
  const asked = { topic: 'hooks.code.large', group: crypto.randomUUID(), wait_sec: 30 }
  const { messages } = await call(`${url}/queue/consume`, JSON.stringify(asked))
  expect(messages.map(({ payload }) => payload.text === TEXT)).toEqual([true])
  return messages[0].key
}

test('redeliveries are no conflicts, and 0.8 carries a delivery of 5 MB', async ({
  directory,
  newCluster,
}) => {
  const oldCode = codeOf(RELEASE, directory)
  const [entry, HOOKS_FILE, backup, exported] = [
    'entry.mjs',
    'hooks.json',
    'backup',
    'large.ndjson',
  ].map((name) => path.join(directory, name))
  writeFileSync(entry, 'await import(process.env.PROGRAM)')
  writeFileSync(HOOKS_FILE, JSON.stringify({ hooks: HOOKS }), { mode: 0o600 })
  const PROGRAM = path.join(oldCode, 'node/main.ts')
  const cluster = await newCluster({ entry, env: { HOOKS_FILE, PROGRAM } })
  const [url, oldUrl] = cluster.urls
  const deliverAll = async (to: string) => {
    for (const delivery of DELIVERIES) await deliver(to, delivery)
    const { events } = await call(`${to}/events?consistency=linearizable&limit=1000`)
    const { conflicts } = await call(`${to}/stats`)
    return { ids: events.map(({ topic, event_id }) => `${topic} ${event_id}`), conflicts }
  }
  const stored = await deliverAll(url)
  // SendGrid and WhatsApp have sent two each.
  expect([stored.ids.length, stored.conflicts]).toEqual([DELIVERIES.length + 2, 0])

  await cluster.stop('n1')
  cluster.start('n1', { PROGRAM: nodeProgram() })
  await cluster.waitForAll()
  expect(await deliverAll(url)).toEqual(stored)

  const { body, headers } = signed(JSON.stringify({ text: TEXT }), 'd-2')
  await deliver(url, { target: 'code', body, headers: { ...headers, 'x-github-event': 'large' } })
  const key = await largeAt(oldUrl)
  const topic = 'hooks.code.large'
  await run(oldCode, oldUrl, directory, 'backup', backup)
  writeFileSync(exported, await run(ROOT, oldUrl, directory, 'tail', topic, '--existing', '--json'))
  await cluster.stopAll()

  const restored = await newCluster({ count: 1, env: { HOOKS_FILE, RESTORE_FROM: backup } })
  expect(await largeAt(restored.url('n1'))).toBe(key)
  const again = await deliverAll(restored.url('n1'))
  expect(again).toEqual({ ids: [...stored.ids, `${topic} d-2`], conflicts: 0 })
  await restored.stopAll()

  const imported = (await newCluster({ count: 1 })).url('n1')
  await run(ROOT, imported, directory, 'publish', '--ndjson', exported)
  expect(await largeAt(imported)).toBe(key)
})
