// The commands as processes: what they print of an event's text, and where they connect.

import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { writeFileSync } from 'node:fs'
import { createServer } from 'node:http'
import path from 'node:path'
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest'
import { LOOPBACK } from '../../../cluster/local/ports.ts'
import { clusterOfFile, directoryOfFile } from '../../fixture.ts'

const ROOT = path.join(import.meta.dirname, '../../..')
/** It clears the screen, sets the title, and adds a line. */
const TEXT = 'o-1\x1b[2J\x1b]0;title\x07\nforged'
const SHOWN = String.raw`o-1\u{1b}[2J\u{1b}]0;title\u{7}\u{a}forged`

const directory = directoryOfFile()
const secret = path.join(directory, 'secret')
/** Stands for a broken endpoint, and for a broken proxy. */
const broken = createServer((_, response) => response.writeHead(500).end())
const brokenUrl = () => `http://${LOOPBACK}:${broken.address().port}`
const cluster = await clusterOfFile({ count: 1 })

beforeAll(async () => {
  writeFileSync(secret, `whsec_${btoa('0123456789abcdef')}`)
  await once(broken.listen(0, LOOPBACK), 'listening')
  const events = [
    { topic: 'orders', event_id: TEXT, source: TEXT },
    { topic: TEXT, event_id: '1' },
  ]
  const headers = { 'content-type': 'application/json' }
  await fetch(`${cluster.urls[0]}/publish`, {
    method: 'POST',
    headers,
    body: JSON.stringify(events),
  })
})

afterAll(() => broken.close())

function start(file, parameters, env = {}) {
  const child = spawn(process.execPath, [path.join(ROOT, file), ...parameters], {
    env: { ...process.env, SEKALI_NODES: cluster.urls[0], ...env },
  })
  onTestFinished(() => child.kill('SIGKILL'))
  const run = { text: '', code: once(child, 'close').then(([code]) => code) }
  for (const output of [child.stdout, child.stderr]) output.on('data', (text) => (run.text += text))
  return run
}

test.each([
  ['push', () => ['orders', '--group', 'p', '--url', brokenUrl(), '--secret-file', secret]],
  ['work', () => ['orders', '--group', 'w', '--exec', 'exit 1']],
  ['tail', () => ['orders', '--from-start']],
  ['search', () => ['--topic', 'orders']],
  ['retention', () => [TEXT, '--max-age', '30d']],
])('%s shows control characters by their codes', async (command, parameters) => {
  const run = start(`cluster/commands/${command}.ts`, parameters())

  await expect.poll(() => run.text).toContain('forged')

  expect(run.text).toContain(SHOWN)
  expect(run.text).not.toContain('\x1b')
})

test.each([
  ['node/healthcheck.ts', []],
  ['cluster/commands/backup.ts', [path.join(directory, 'backups')]],
])(
  '%s reaches the node directly, also with a proxy in the environment',
  async (file, parameters) => {
    const proxy = { NODE_USE_ENV_PROXY: '1', HTTP_PROXY: brokenUrl(), http_proxy: brokenUrl() }
    const PORT = new URL(cluster.urls[0]).port

    const run = start(file, parameters, { ...proxy, NO_PROXY: '', no_proxy: '', PORT })

    expect(await run.code, run.text).toBe(0)
  },
)
