// The first steps of docs/operations/deployment.md, followed literally: all their commands in one shell, then what they promise. The
// page in Chromium, Prometheus, curl, our client and the SDK of CloudEvents work with the rights that they were given, and with
// no others.

import { type ChildProcess, spawn } from 'node:child_process'
import { mkdirSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs'
import { request } from 'node:https'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { CloudEvent, HTTP } from 'cloudevents'
import { afterAll, beforeAll, expect, test, vi } from 'vitest'
import { Sekali } from '../../../client/index.ts'
import { Guard } from '../../../cluster/local/guard.ts'
import { leasePorts } from '../../../cluster/local/ports.ts'
import { isShown } from '../../processes/docs/doc-shell.ts'
import { commandsOf, ROOT } from '../../processes/docs/pages.ts'
import { launchBrowser } from '../browser/browser.ts'
import { Prometheus } from '../monitoring/prometheus.ts'

const BIN = path.join(ROOT, 'node_modules', '.bin')
const MARK = '--- next command ---'
/** The page has the usual ports, which others on this machine may use. */
const { basePort, spare } = await leasePorts()
/** 8000 and 9000 stand for the ports before those of n1. The shell of the guide computes `800$n`. */
const otherPorts = (text: string) =>
  text.replaceAll(/\b([89])00(\d|\$n)/g, (_, range, place) => {
    const before = basePort - 1 + (range === '9' ? 1_000 : 0)
    return place === '$n' ? `$((${before} + n))` : String(before + Number(place))
  })
const PORTS = [0, 1, 2].map((place) => basePort + place)
const NODES = PORTS.map((port) => `https://localhost:${port}`)

const page = readFileSync(path.join(ROOT, 'docs/operations/deployment.md'), 'utf8')
const blocksOf = (info: string) =>
  [...page.matchAll(new RegExp(`^\`\`\`${info}\n(.*?)^\`\`\``, 'gms'))].map(([, text]) => text!)

let directory: string
let shell: ChildProcess
let output = ''

const file = (name: string) => readFileSync(path.join(directory, 'production', name), 'utf8').trim()

beforeAll(async () => {
  directory = mkdtempSync(path.join(tmpdir(), 'sekali-production-'))
  for (const name of ['package.json', 'package-lock.json', 'node_modules', 'cluster', 'client']) {
    symlinkSync(path.join(ROOT, name), path.join(directory, name))
  }
  for (const name of ['node', 'raft', 'docs']) {
    symlinkSync(path.join(ROOT, name), path.join(directory, name))
  }
  const script = blocksOf('sh whole').join(`\necho; echo '${MARK}'\n`)
  shell = spawn('bash', ['-c', `set -e\n${otherPorts(script)}\necho; echo '${MARK}'\nwait`], {
    cwd: directory,
    detached: true,
    env: { ...process.env, PATH: `${BIN}:${process.env.PATH}`, NO_COLOR: '1' },
  })
  new Guard().watch([-shell.pid!])
  for (const stream of [shell.stdout!, shell.stderr!]) {
    stream.setEncoding('utf8').on('data', (text: string) => {
      output += text
    })
  }
  const count = blocksOf('sh whole').length
  const isDone = () => shell.exitCode !== null || output.split(MARK).length > count
  await vi.waitUntil(isDone, { timeout: 200_000, interval: 100 })
  if (shell.exitCode !== null) throw new Error(`a command failed:\n${output}`)
})

afterAll(async () => {
  const ended = new Promise((resolve) => shell.once('exit', resolve))
  if (shell.exitCode === null) {
    process.kill(-shell.pid!, 'SIGTERM')
    await ended
  }
  rmSync(directory, { recursive: true, force: true })
})

test('the commands print what the page shows', () => {
  const shown = blocksOf('sh whole').flatMap((text) =>
    commandsOf(text.split('\n')).flatMap((command) => (command.shown === '' ? [] : command.shown)),
  )

  expect(shown.length).toBe(2)
  for (const text of shown) expect(isShown(text, output), output).toBe(true)
  expect(output).toContain('equal')
})

test('our client may publish orders, and nothing more', async () => {
  const shop = new Sekali({ nodes: NODES, token: file('shop.token'), ca: file('ca.pem') })

  expect(await shop.publish({ topic: 'orders.new', event_id: 'o-2' })).toMatchObject({
    outcome: 'accepted',
  })
  await expect(shop.publish({ topic: 'stock' })).rejects.toMatchObject({ code: 'forbidden' })
  await expect(shop.get('orders.new', 'o-2')).rejects.toMatchObject({ code: 'forbidden' })
  await shop.close()
})

test('the SDK of CloudEvents may use the source of the shop, and no other', async () => {
  const publish = (source: string) => {
    const event = new CloudEvent({ id: 'c-1', source, type: 'orders.paid', data: { total: 42 } })
    const { headers, body } = HTTP.structured(event)
    return new Promise<number>((resolve, reject) => {
      const authorization = `Bearer ${file('shop.token')}`
      const sent = request(
        `${NODES[0]}/publish`,
        {
          method: 'POST',
          ca: file('ca.pem'),
          headers: { ...(headers as Record<string, string>), authorization },
        },
        (answer) => answer.resume().on('end', () => resolve(answer.statusCode!)),
      )
      sent.on('error', reject)
      sent.end(body)
    })
  }

  expect(await publish('/shop/7')).toBe(200)
  expect(await publish('/bank')).toBe(403)
})

test('the page works in a browser that the operator has logged in with', async () => {
  const browser = await launchBrowser()
  try {
    const open = async (username: string) => {
      const httpCredentials = { username, password: file(`${username}.token`) }
      const context = await browser.newContext({ ignoreHTTPSErrors: true, httpCredentials })
      const tab = await context.newPage()
      const answer = await tab.goto(`${NODES[1]}/`)
      return { status: answer!.status(), tab }
    }

    const { status, tab } = await open('operator')
    expect(status).toBe(200)
    await tab.getByText('orders.new').first().waitFor()
    expect((await open('shop')).status).toBe(403)
  } finally {
    await browser.close()
  }
})

test('Prometheus reads all nodes with its own token', async () => {
  const [config] = blocksOf('yaml')
  const configFile = path.join(directory, 'production', 'prometheus.yml')
  writeFileSync(configFile, `global: { scrape_interval: 1s }\n${otherPorts(config!)}`)
  const data = path.join(directory, 'prometheus')
  mkdirSync(data)
  const prometheus = new Prometheus(configFile, data, spare())
  try {
    await prometheus.ready()
    const up = async () => (await prometheus.query('sum(up{job="sekali"})'))[0]?.value
    await expect.poll(up).toBe(3)
  } finally {
    await prometheus.stop()
  }
})
