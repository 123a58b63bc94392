// Webhooks from the makers' own libraries, to three real nodes at their HOOKS_PORT.

import { execFile, spawn } from 'node:child_process'
import { once } from 'node:events'
import { globSync, readFileSync, statSync, writeFileSync } from 'node:fs'
import { createRequire } from 'node:module'
import path from 'node:path'
import { promisify } from 'node:util'
import { beforeAll, describe, expect } from 'vitest'
import { rewritten } from '../docs/doc-shell.ts'
import { pages, ROOT } from '../docs/pages.ts'
import { clusterOfFile, directoryOfFile, test } from '../fixture.ts'
import { unpackedText } from '../unpacked.ts'
import { IS_FULL, volume } from '../volume.ts'
import { type Delivery, fromGitHub, LONG, SENDERS } from './hook-senders.ts'

const require = createRequire(import.meta.url)

const secretOf = (text: string) => `whsec_${Buffer.from(text.repeat(8)).toString('base64')}`
const [SECRET, NEXT, WRONG] = [secretOf('old'), secretOf('new'), secretOf('bad')]
const now = () => Math.floor(Date.now() / 1_000)

async function post(url: string, { headers, body }: Delivery) {
  const response = await fetch(url, { method: 'POST', headers, body })
  return { status: response.status, body: (await response.json()) as Record<string, string> }
}

const directory = directoryOfFile()
const file = path.join(directory, 'hooks.json')
const portOf = (id: string): number => cluster.ports.basePort + 2 + Number(id.slice(1))
const cluster = await clusterOfFile({
  data: path.join(directory, 'data'),
  env: { HOOKS_FILE: file, LOG_LEVEL: 'debug' },
  envOf: (id) => ({ HOOKS_PORT: String(portOf(id)) }),
  isStarted: false,
})

describe('three nodes', () => {
  const hookUrls = cluster.ids.map((id) => `http://127.0.0.1:${portOf(id)}`)

  /** As a sender does it: again after a 503, which a loaded machine can cause. */
  async function deliver(place: number, name: string, delivery: Delivery) {
    for (let tries = 1; ; tries += 1) {
      const reply = await post(`${hookUrls[place % 3]}/hooks/${name}`, delivery)
      if (reply.status !== 503 || tries === 10) return reply
    }
  }

  async function read(topic: string) {
    const events: { topic: string; event_id: string; source: string; payload: unknown }[] = []
    let text = ''
    for (let after: string | null = '0'; after !== null;) {
      const query = `topic=${topic}&after=${after}&consistency=linearizable`
      const page: string = await (await fetch(`${cluster.urls[0]}/events?${query}`)).text()
      text += page
      events.push(...JSON.parse(page).events)
      after = JSON.parse(page).next
    }
    return { events, text }
  }

  beforeAll(async () => {
    const names = ['examples', 'failover', 'rotated'].map((name) => ({ name, kind: 'github' }))
    const makers = Object.entries(SENDERS).map(([name, { hook }]) => ({ name, ...hook }))
    const meta = { name: 'meta', kind: 'meta', verify_token: 'known' }
    const hooks = [...makers, ...names, meta].map((hook) => ({ ...hook, secrets: [SECRET] }))
    writeFileSync(file, JSON.stringify({ hooks }), { mode: 0o600 })
    await cluster.up()
  })

  test.each(Object.entries(SENDERS))(
    '%s: sent twice, stored once with every digit; forged, stale and unsigned ones are refused',
    async (name, { send, type, signsTime }) => {
      const signed = await send('tampered', SECRET, now())
      const unsigned = Object.entries(signed.headers).filter(([key]) => !/signature|hmac/.test(key))
      const refused = [
        await send('forged', WRONG, now()),
        { ...signed, body: signed.body.replace(LONG, '1') },
        { ...signed, headers: Object.fromEntries(unsigned) },
        ...(signsTime ? [await send('stale', SECRET, now() - 360)] : []),
      ]

      const first = await deliver(0, name, await send('e-1', SECRET, now() - 60))
      const again = await deliver(1, name, await send('e-1', SECRET, now()))
      const refusals = await Promise.all(refused.map((each, place) => deliver(place, name, each)))

      expect([first.status, again.status, again.body.outcome]).toEqual([200, 200, 'duplicate'])
      expect(refusals.map(({ status }) => status)).toEqual(refused.map(() => 401))
      const { events, text } = await read(`hooks.${name}.**`)
      const source = name === 'shopify' ? 'a.myshopify.com' : ''
      expect(events).toMatchObject([
        { topic: `hooks.${name}.${type}`, event_id: 'e-1', source, payload: { note: 'Grüße 🎉' } },
      ])
      expect(text).toContain(`"order": ${LONG}`)
    },
  )

  test.runIf(IS_FULL)(
    'all payloads of @octokit/webhooks-examples are stored, as JSON and as forms',
    async () => {
      const definitions: {
        name: string
        examples: { action?: string }[]
      }[] = require('@octokit/webhooks-examples')
      const wanted = definitions.flatMap(({ name, examples }) =>
        examples.map((payload, place) => ({ name, event_id: `${name}-${place}`, payload })),
      )

      for (const [place, { name, event_id, payload }] of wanted.entries()) {
        for (const isForm of [place % 2 === 0, place % 2 === 1]) {
          const delivery = await fromGitHub(event_id, SECRET, name, JSON.stringify(payload), isForm)
          expect((await deliver(place, 'examples', delivery)).status, event_id).toBe(200)
        }
      }

      const { events } = await read('hooks.examples.**')
      expect(wanted.length).toBeGreaterThan(300)
      expect(events.map(({ topic, event_id, payload }) => ({ topic, event_id, payload }))).toEqual(
        wanted.map(({ name, event_id, payload }) => {
          const topic = ['hooks.examples', name, payload.action ?? []].flat().join('.')
          return { topic, event_id, payload }
        }),
      )
      expect(await (await fetch(`${cluster.urls[0]}/stats`)).json()).toMatchObject({ conflicts: 0 })
    },
  )

  test('HOOKS_PORT serves nothing else, and the client port serves hooks, too', async () => {
    const delivery = await SENDERS.github.send('e-1', SECRET, now())

    for (const route of ['/', '/events', '/stats', '/metrics', '/readyz', '/openapi.json']) {
      expect((await fetch(hookUrls[0] + route)).status, route).toBe(404)
    }
    expect((await post(`${hookUrls[0]}/publish`, delivery)).status).toBe(404)
    expect((await post(`${cluster.urls[0]}/hooks/github`, delivery)).status).toBe(200)
  })

  test("HOOKS_PORT answers Meta's handshake, and a regrouped batch is stored once", async () => {
    const query = 'hub.mode=subscribe&hub.verify_token=known&hub.challenge=1158'
    const batchOf = (...ids: string[]) => {
      const changes = [{ field: 'messages', value: { messages: ids.map((id) => ({ id })) } }]
      return fromGitHub('', SECRET, '', JSON.stringify({ object: 'o', entry: [{ changes }] }))
    }

    const challenge = await (await fetch(`${hookUrls[0]}/hooks/meta?${query}`)).text()
    await deliver(0, 'meta', await batchOf('a', 'b'))
    await deliver(1, 'meta', await batchOf('b', 'c', 'a'))

    expect(challenge).toBe('1158')
    const { events } = await read('hooks.meta.**')
    expect(events.map(({ event_id }) => event_id)).toEqual(['a', 'b', 'c'])
  })

  test('a secret is rotated without a restart, and a broken file changes nothing', async () => {
    const statuses = () =>
      Promise.all(
        [SECRET, NEXT].map(
          async (secret) =>
            (await deliver(0, 'rotated', await fromGitHub('1', secret, 'ping', '{}'))).status,
        ),
      )
    const hook = (words: string, input = '') => {
      const parameters = [
        path.join(ROOT, 'cluster/commands/hook.ts'),
        ...words.split(' '),
        '--file',
        file,
      ]
      const running = promisify(execFile)(process.execPath, parameters)
      running.child.stdin!.on('error', () => {}).end(input)
      return running
    }
    expect(await statuses()).toEqual([200, 401])

    await hook('add rotated --rotate', NEXT)
    await expect.poll(statuses).toEqual([200, 200])
    await hook('remove rotated --old-secret')
    await expect.poll(statuses).toEqual([401, 200])

    const good = readFileSync(file)
    writeFileSync(file, `{"hooks":${SECRET}}`)
    await expect
      .poll(async () => (await fetch(`${cluster.urls[0]}/metrics`)).text())
      .toContain('sekali_settings_file_current{variable="HOOKS_FILE"} 0')
    expect(await statuses()).toEqual([401, 200])
    writeFileSync(file, good)
  })

  test('deliveries to a follower are stored once while the leader is killed', async () => {
    const leader = await cluster.waitForLeader()
    const follower = cluster.ids.findIndex((id) => id !== leader)
    const ids = Array.from({ length: volume(40, 200) }, (_, place) => `f-${place}`)
    const sendAll = async (kills: boolean) => {
      for (const id of ids) {
        const reply = deliver(follower, 'failover', await fromGitHub(id, SECRET, 'push', '{}'))
        if (kills && id === ids[ids.length / 2]) await cluster.kill(leader)
        expect((await reply).status).toBe(200)
      }
    }

    await Promise.all([sendAll(true), sendAll(false)])

    cluster.start(leader)
    await cluster.waitForAll(120_000)
    expect((await read('hooks.failover.**')).events.map(({ event_id }) => event_id)).toEqual(ids)
  })

  test('no secret is in a log, in the data, in a backup or in the metrics', async () => {
    const backup = [path.join(directory, 'backup'), '--nodes', cluster.urls.join()]
    await promisify(execFile)(process.execPath, [
      path.join(ROOT, 'cluster/commands/backup.ts'),
      ...backup,
    ])
    const metrics = await (await fetch(`${cluster.urls[0]}/metrics`)).text()
    await cluster.stopAll()
    const files = globSync(path.join(directory, '{data,backup}/**'))
    const texts = files.filter((each) => statSync(each).isFile()).map(unpackedText)
    texts.push(metrics)

    expect(texts.some((text) => text.includes('is not JSON'))).toBe(true)
    expect(texts.filter((text) => text.includes('whsec_')).length).toBe(0)
  })
})

test("the guide's three lines show an event from Stripe", async ({
  directory: cwd,
  ports,
  teardown,
}) => {
  const { basePort } = ports
  const guide = pages().find(({ file }) => file === 'docs/guides/getting-started.md')!
  const lines = guide.blocks.find(({ reason }) => reason === 'asks')!.commands
  const children: ReturnType<typeof spawn>[] = []
  const run = (text: string) => {
    const line = rewritten(text.replace('npm start', 'npm run start'), basePort)
    const child = spawn('bash', ['-c', `exec ${line.replace('node', process.execPath)}`], { cwd })
    children.unshift(child)
    return child
  }
  teardown.add(async () => {
    for (const child of children) {
      if (child.exitCode === null && child.kill('SIGINT')) await once(child, 'exit')
    }
  })
  const url = `http://127.0.0.1:${basePort}`
  expect(lines).toHaveLength(3)

  const add = run(lines[0]!.text)
  add.stdin.end(`${SECRET}\n`)
  expect(await once(add, 'exit')).toEqual([0, null])
  run(`${lines[1]!.text} --base-port ${basePort}`).stdout.resume()
  await expect.poll(async () => (await fetch(`${url}/readyz`)).status).toBe(200)
  let shown = ''
  run(lines[2]!.text).stdout.on('data', (text) => {
    shown += text
  })

  // `tail` shows new events only, and nothing tells when it has begun.
  await expect
    .poll(async () => {
      await post(`${url}/hooks/pay`, await SENDERS.stripe.send(crypto.randomUUID(), SECRET, now()))
      return shown
    })
    .toContain('hooks.pay.invoice.paid')
})
