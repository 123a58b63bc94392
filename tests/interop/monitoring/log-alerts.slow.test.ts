// The documented files, in a real Prometheus and Alertmanager over three real nodes. Only ports and times differ.

import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { readFileSync, writeFileSync } from 'node:fs'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import path from 'node:path'
import { json } from 'node:stream/consumers'
import { afterAll, beforeAll, expect, test, vi } from 'vitest'
import { clusterOfFile, directoryOfFile } from '../../fixture.ts'
import { MONITORING } from '../../node/capabilities/operate/metrics/dashboard.ts'
import { program, run } from '../../programs.ts'
import { drawn } from '../../volume.ts'
import { type Alert, Prometheus } from './prometheus.ts'

const SILENCE_SECONDS = 4
const NOISY = 'logs.a "b" & c\\\n\td'
const [ERRORS, SILENT, BLIND] = ['LogsManyErrors', 'LogsServiceSilent', 'LogsNoNodeResponds']

const directory = directoryOfFile()
const cluster = await clusterOfFile({ hasLinks: true })
const sekali = cluster.client()
const delivered: (Alert & { status: string })[] = []
const stops: (() => unknown)[] = []
let prometheus: Prometheus

function documented(name: string, changes: Record<string, string>): string {
  let text = readFileSync(path.join(MONITORING, name), 'utf8')
  for (const [from, to] of Object.entries(changes)) {
    expect(text).toContain(from)
    text = text.replaceAll(from, to)
  }
  text = text.replaceAll(/127\.0\.0\.1:800(\d)\b/g, (_, place) => instanceOf(`n${place}`))
  writeFileSync(path.join(directory, name), text)
  return path.join(directory, name)
}

const instanceOf = (id: string): string => new URL(cluster.url(id)).host

beforeAll(async () => {
  const webhook = createServer(async (request, response) => {
    delivered.push(...((await json(request)) as { alerts: typeof delivered }).alerts)
    response.end()
  })
  await once(webhook.listen(0, '127.0.0.1'), 'listening')
  stops.push(() => webhook.close())

  const address = `127.0.0.1:${cluster.ports.spare()}`
  const receiver = `:${(webhook.address() as AddressInfo).port}`
  const alertmanager = spawn(
    program('prometheus-alertmanager', 'prometheus-alertmanager'),
    [
      `--config.file=${documented('alertmanager.yml', { ':5001': receiver, '10s': '0s', '1m': '1s' })}`,
      `--storage.path=${path.join(directory, 'alertmanager')}`,
      `--web.listen-address=${address}`,
      '--cluster.listen-address=',
      '--log.level=error',
    ],
    { stdio: ['ignore', 'ignore', 'inherit'] },
  )
  stops.push(() => alertmanager.kill() && once(alertmanager, 'exit'))
  await vi.waitFor(() => fetch(`http://${address}/-/ready`), { timeout: 30_000 })

  documented('logs.rules.yml', {
    '> 600': `> ${SILENCE_SECONDS}`,
    'for: 1m': 'for: 2s',
    '  keep_firing_for': '  # keep_firing_for',
    '"logs.example"': '"(?s).*"',
  })
  const config = documented('logs.prometheus.yml', { '15s': '1s', '127.0.0.1:9093': address })
  prometheus = new Prometheus(config, path.join(directory, 'prometheus'), cluster.ports.spare())
  stops.push(() => prometheus.stop())
  await prometheus.ready()
})

afterAll(async () => {
  for (const stop of stops.reverse()) await stop()
})

const holds = (expression: string) =>
  prometheus.until(expression, async () => (await prometheus.query(expression)).length > 0)

async function delivery(status: string, name: string, topic?: string): Promise<Alert> {
  const find = () =>
    delivered.find(
      (one) => one.status === status && one.labels.alertname === name && one.labels.topic === topic,
    )
  await prometheus.until(`${name} is delivered as ${status}`, async () => find() !== undefined)
  return find()!
}

/** An alert that has resolved for a single evaluation has a new start, whether that was delivered or not. */
async function startsOfAlerts(): Promise<number[]> {
  const starts = `ALERTS_FOR_STATE{alertname!="${BLIND}"}`
  await holds(`count(timestamp(${starts}) > ${Date.now() / 1_000}) == 3`)
  return (await prometheus.query(starts)).map(({ value }) => value).sort()
}

const FAULTS: Record<string, Record<'begin' | 'end', (id: string) => unknown>> = {
  killed: { begin: (id) => cluster.kill(id), end: (id) => cluster.start(id) },
  frozen: {
    begin: (id) => cluster.signal(id, 'SIGSTOP'),
    end: (id) => cluster.signal(id, 'SIGCONT'),
  },
  'cut off': {
    begin: (id) => cluster.links!.set(id, { cut: 'drop' }),
    end: (id) => cluster.links!.set(id, {}),
  },
}

test('many errors and a silent service reach a webhook, and resolve only when they are over', async () => {
  const log = (topic: string, count: number) =>
    Promise.all(
      Array.from({ length: count }, () => sekali.publish({ topic, payload: { level: 'error' } })),
    )
  await holds('sum(up) == 3')
  await Promise.all([log(NOISY, 50), log('logs.quiet', 49)])

  const link = new URL((await delivery('firing', ERRORS, NOISY)).annotations.explorer!)
  expect(Object.fromEntries(link.searchParams)).toMatchObject({ topic: NOISY, q: 'level:>=error' })
  expect((await fetch(link)).status).toBe(200)
  await delivery('firing', SILENT, 'logs.quiet')
  const starts = await startsOfAlerts()

  for (const [name, { begin, end }] of drawn(Object.entries(FAULTS), 1)) {
    const leader = await cluster.waitForAll()
    await begin(leader)
    await holds(`up{instance="${instanceOf(leader)}"} == 0 and on () sum(up) == 2`)
    expect(await startsOfAlerts(), name).toEqual(starts)
    await end(leader)
    await holds('sum(up) == 3')
  }

  await Promise.all(['n1', 'n2'].map((id) => cluster.kill(id)))
  await holds(`ALERTS{alertname="${BLIND}", alertstate="firing"}`)
  await delivery('firing', BLIND)
  await cluster.up()
  await holds('sum(up) == 3')
  expect(await startsOfAlerts()).toEqual(starts)
  expect(delivered.filter(({ status, labels }) => status === 'resolved' && labels.topic)).toEqual(
    [],
  )

  await sekali.retention.forget({ topic: NOISY })
  await prometheus.until('the service is heard again', async () => {
    await sekali.publish({ topic: 'logs.quiet', payload: { level: 'info' } })
    return delivered.some(
      ({ status, labels }) => status === 'resolved' && labels.topic === 'logs.quiet',
    )
  })
  await delivery('resolved', ERRORS, NOISY)
  await delivery('resolved', BLIND)
})

test('promtool accepts the documented files, and a scrape whose labels have any characters', async () => {
  const promtool = program('promtool', 'prometheus')
  const texts = ['say "hi"', 'a\nb\r\n', 'C:\\new\\', '\t\u001b\u0000', '"} 1\nforged 1', '😀', '']
  await Promise.all(
    texts.map((text) => sekali.publish({ topic: 'odd', payload: { '1 é': text, ms: 1e21 } })),
  )
  const query = new URLSearchParams({ topic: 'odd', by: '"1 é"', of: 'ms' })

  const input = await (await fetch(`${cluster.url('n1')}/metrics/search?${query}`)).text()

  expect(input.match(/^sekali_search_events/gm)).toHaveLength(texts.length)
  expect(await run(promtool, ['check', 'metrics'], { input })).toEqual({ code: 0, output: '' })
  const checked = await run(promtool, ['check', 'config', 'logs.prometheus.yml'], {
    cwd: MONITORING,
  })
  expect(checked).toEqual({ code: 0, output: expect.stringContaining('7 rules found') })
})
