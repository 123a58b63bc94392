// `sekali push` as processes, three real nodes, and a receiver that verifies with `standardwebhooks`.
//
// With PUSH_TRIAL=full, the outage lasts a minute and the command has its default waits. A message that
// fails twice then waits five minutes, and so does the test.

import { type ChildProcess, spawn } from 'node:child_process'
import { once } from 'node:events'
import { writeFileSync } from 'node:fs'
import { createServer, type RequestListener } from 'node:http'
import path from 'node:path'
import { text } from 'node:stream/consumers'
import { setTimeout as sleep } from 'node:timers/promises'
import { Webhook } from 'standardwebhooks'
import { expect, onTestFinished, test } from 'vitest'
import { type Group, groupsAnswerSchema } from '../../../client/contract/api/queue.ts'
import { clusterOfFile, directoryOfFile } from '../../fixture.ts'
import { volume } from '../../volume.ts'

const COMMAND = path.join(import.meta.dirname, '../../../cluster/commands/push.ts')
const OLD_SECRET = `whsec_${btoa('0123456789abcdef0123456789abcdef')}`
const SECRET = `whsec_${btoa('fedcba9876543210fedcba9876543210')}`
const EVENTS = volume(400, 10_000)
const TRIAL =
  process.env.PUSH_TRIAL === 'full'
    ? { outageMs: 60_000, options: [], patienceMs: 2_400_000 }
    : {
        outageMs: volume(2_000, 8_000),
        options: ['--waits', '1,2', '--timeout', '10'],
        patienceMs: 400_000,
      }

const directory = directoryOfFile()
const cluster = await clusterOfFile()
const sekali = cluster.client({ deadlineMs: 120_000 })
const RECEIVER_PORT = cluster.ports.spare()
const RECEIVER = `http://127.0.0.1:${RECEIVER_PORT}`

const GROUP = ['--group', 'default']

function file(name: string, content: string | Buffer): string {
  writeFileSync(path.join(directory, name), content)
  return path.join(directory, name)
}

function push(...parameters: string[]): ChildProcess & { ended: Promise<[number, string]> } {
  const child = spawn(process.execPath, [COMMAND, '--nodes', cluster.urls.join(), ...parameters])
  onTestFinished(() => void child.kill('SIGKILL'))
  const code = once(child, 'exit').then(([code]) => code as number)
  return Object.assign(child, { ended: Promise.all([code, text(child.stderr)]) })
}

async function listen(listener: RequestListener) {
  const server = createServer(listener)
  const up = () => once(server.listen(RECEIVER_PORT, '127.0.0.1'), 'listening')
  const down = async () => {
    const closed = new Promise((resolve) => server.close(resolve))
    server.closeAllConnections()
    await closed
  }
  onTestFinished(down)
  await up()
  return { up, down }
}

async function groupOf(topic: string): Promise<Group | undefined> {
  const response = await fetch(`${cluster.urls[0]}/queue/groups?topic=${topic}`)
  return groupsAnswerSchema.safeParse(await response.json()).data?.groups[0]
}

test(
  'two pushers deliver all events through an outage, while one of them and the leader are killed',
  async () => {
    const numbers = Array.from({ length: EVENTS }, (_, number) => number)
    await sekali.publish(numbers.map((number) => ({ topic: 'orders', payload: { number } })))
    const idsOf = new Map<number, Set<string>>()
    const senders = new Set<unknown>()
    const forged: unknown[] = []
    let requests = 0
    let hanging = 0
    let wasDown = false
    const receiver = await listen(async (request, response) => {
      const body = await text(request).catch(() => null)
      if (body === null) return // Its sender was killed.
      const headers = request.headers as Record<string, string>
      try {
        const { data } = new Webhook(SECRET).verify(body, headers) as { data: { number: number } }
        idsOf.set(data.number, (idsOf.get(data.number) ?? new Set()).add(headers['webhook-id']!))
      } catch (error) {
        forged.push(error)
      }
      requests += 1
      senders.add(headers['x-sender'])
      // Until both are at work, one of them must not finish everything.
      if (senders.size < 2) await sleep(500)
      // The outage begins with requests that are verified and never get a response.
      if (!wasDown && senders.size === 2 && idsOf.size > EVENTS * 0.3) hanging += 1
      else response.writeHead(204).end()
    })
    const secrets = file('rotating', `${OLD_SECRET}\n${SECRET}\n`)
    const common = ['orders', '--url', RECEIVER, '--secret-file', secrets, '--concurrency', '16']
    const [victim, survivor] = ['a', 'b'].map((name) =>
      push(...common, ...GROUP, ...TRIAL.options, '--header', `X-Sender: ${name}`),
    )
    const patience = { timeout: TRIAL.patienceMs, interval: 20 }
    const killLeader = async () => {
      const leader = await cluster.waitForLeader()
      await cluster.kill(leader)
      cluster.start(leader)
    }
    const startMs = performance.now()

    await expect.poll(() => idsOf.size > EVENTS * 0.1 && senders.size === 2, patience).toBe(true)
    const firstKill = killLeader()
    await expect.poll(() => hanging, patience).toBeGreaterThanOrEqual(16)
    await receiver.down()
    wasDown = true
    await firstKill
    await cluster.waitForAll()
    await sleep(TRIAL.outageMs / 2)
    victim!.kill('SIGKILL')
    await killLeader()
    await sleep(TRIAL.outageMs / 2)
    await receiver.up()
    await cluster.waitForAll()
    await expect
      .poll(() => groupOf('orders'), { ...patience, interval: 500 })
      .toMatchObject({ waiting: 0, held: 0, retrying: 0 })
    survivor!.kill('SIGTERM')
    const [code, said] = await survivor!.ended

    expect(requests).toBeGreaterThanOrEqual(EVENTS + hanging)
    expect(await groupOf('orders')).toMatchObject({ dead: 0 })
    expect(forged).toEqual([])
    expect(idsOf.size).toBe(EVENTS)
    expect([...idsOf.values()].filter((ids) => ids.size !== 1)).toEqual([])
    expect(new Set([...idsOf.values()].flatMap((ids) => [...ids])).size).toBe(EVENTS)
    expect(code).toBe(0)
    const seconds = Math.round((performance.now() - startMs) / 1_000)
    console.log(
      `${requests} requests in ${seconds} s; the survivor: ${said.trim().split('\n').at(-1)}`,
    )
  },
  TRIAL.patienceMs,
)

test('files from Windows work, a redirect is not followed, and a 410 ends the command', async () => {
  await sekali.publish(['1', '2'].map((id) => ({ topic: 'gone', event_id: id, payload: { id } })))
  const seen: unknown[] = []
  await listen(async (request, response) => {
    const headers = request.headers as Record<string, string>
    const data = new Webhook(SECRET).verify(await text(request), headers)
    seen.push([request.url, headers.authorization, data])
    response.writeHead(seen.length === 1 ? 307 : 410, { location: '/other' }).end('closed')
  })
  const secret = file('utf-16', Buffer.from(`\ufeff${SECRET}\r\n`, 'utf16le'))
  const headers = file('headers', '\ufeffAuthorization: Bearer t0p\r\n\r\n')

  const [code, said] = await push(
    ...['gone', '--url', `${RECEIVER}/t0p`, '--secret-file', secret, '--header', `@${headers}`],
    ...[...GROUP, '--raw', '--waits', '600'],
  ).ended

  expect(seen).toEqual(['1', '2'].map((id) => ['/t0p', 'Bearer t0p', { id }]))
  expect(code).toBe(1)
  expect(said).toContain(', delivery 1: HTTP 307 (redirects are not followed): closed')
  expect(said).toContain('the endpoint is gone; its messages stay queued (HTTP 410: closed)')
  expect(said).not.toContain('t0p')
  await expect.poll(() => groupOf('gone')).toMatchObject({ waiting: 1, held: 0, retrying: 1 })
})

test.each([
  [['--url', 'example.test'], '--url must be a URL that begins with http://'],
  [['--secret-file', SECRET], '--secret-file takes a file, not the secret'],
  [['--secret-file', 'nowhere'], '--secret-file: cannot read nowhere (ENOENT)'],
  [['--secret-file', file('empty', '\n')], 'empty is empty'],
  [['--secret-file', file('words', 'my password')], '--secret-file must hold whsec_ and at least'],
  [['--header', 'X-Key'], "--header must be 'NAME: VALUE' or @FILE"],
  [['--header', 'Host: x'], '--header host cannot be set'],
  [['--waits', '5m'], '--waits must be a whole number from 1 to 43200, not "5m"'],
  [['--order', 'key'], '--order must be one of none, topic, source'],
])('a wrong option is refused at the start, by its name: %#', async (wrong, message) => {
  const good = { '--group': 'crm', '--url': RECEIVER, '--secret-file': file('good', SECRET) }
  const options = Object.entries({ ...good, [wrong[0]!]: wrong[1]! }).flat()

  expect(await push('orders', ...options).ended).toEqual([2, expect.stringContaining(message)])
})

test('a pusher without a group is refused, because two endpoints would divide the events', async () => {
  const options = ['--url', RECEIVER, '--secret-file', file('good', SECRET)]

  expect(await push('orders', ...options).ended).toEqual([
    2,
    expect.stringContaining('--group is missing'),
  ])
})
