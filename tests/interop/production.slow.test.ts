// A cluster that is set up as docs/operations/deployment.md says. The page in Chromium, Prometheus, our client and the SDK
// of CloudEvents work with the rights that they were given, and with no others.

import { cpSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { request } from 'node:https'
import path from 'node:path'
import { CloudEvent, HTTP } from 'cloudevents'
import { afterAll, beforeAll, expect, test, vi } from 'vitest'
import { Sekali } from '../../client/index.ts'
import { leasePorts } from '../../cluster/local/ports.ts'
import { launchBrowser } from '../browser/browser.ts'
import { directoryOfFile } from '../fixture.ts'
import { Machines } from '../machines/machines.ts'
import { Prometheus } from './monitoring/prometheus.ts'

const directory = directoryOfFile()
const { basePort, spare } = await leasePorts()
const machines = new Machines(directory, basePort)
const NODES = [1, 2, 3].map((n) => machines.url(n))

const ca = () => machines.read('production/ca.pem')

function publishCloudEvent(node: string, source: string): Promise<number> {
  const event = new CloudEvent({ id: 'c-1', source, type: 'orders.paid', data: { total: 42 } })
  const { headers, body } = HTTP.structured(event)
  const authorization = `Bearer ${machines.read('shop.token')}`
  return new Promise((resolve, reject) => {
    const sent = request(
      `${node}/publish`,
      {
        method: 'POST',
        ca: ca(),
        headers: { ...(headers as Record<string, string>), authorization },
      },
      (answer) => answer.resume().on('end', () => resolve(answer.statusCode!)),
    )
    sent.on('error', reject)
    sent.end(body)
  })
}

beforeAll(async () => {
  await machines.run(machines.blocksOf('deployment').join(''))
  for (const node of NODES) {
    const knowsShop = async () => (await publishCloudEvent(node, '/bank')) !== 401
    await vi.waitUntil(knowsShop, { timeout: 60_000, interval: 100 })
  }
}, 200_000)

afterAll(() => machines.close())

test('our client may publish orders, and nothing more', async () => {
  const shop = new Sekali({ nodes: NODES, token: machines.read('shop.token'), ca: ca() })

  expect(await shop.publish({ topic: 'orders.new', event_id: 'o-2' })).toMatchObject({
    outcome: 'accepted',
  })
  await expect(shop.publish({ topic: 'stock' })).rejects.toMatchObject({ code: 'forbidden' })
  await expect(shop.get('orders.new', 'o-2')).rejects.toMatchObject({ code: 'forbidden' })
  await shop.close()
})

test('the SDK of CloudEvents may use the source of the shop, and no other', async () => {
  expect(await publishCloudEvent(NODES[0]!, '/shop/7')).toBe(200)
  expect(await publishCloudEvent(NODES[0]!, '/bank')).toBe(403)
})

test('the page works in a browser that the operator has logged in with', async () => {
  const browser = await launchBrowser()
  try {
    const open = async (username: string, tokenFile: string) => {
      const httpCredentials = { username, password: machines.read(tokenFile) }
      const context = await browser.newContext({ ignoreHTTPSErrors: true, httpCredentials })
      const tab = await context.newPage()
      const answer = await tab.goto(`${NODES[1]}/`)
      return { status: answer!.status(), tab }
    }

    const { status, tab } = await open('operator', 'production/operator.token')
    expect(status).toBe(200)
    await tab.getByText('hello').first().waitFor()
    expect((await open('shop', 'shop.token')).status).toBe(403)
  } finally {
    await browser.close()
  }
})

test('Prometheus reads all nodes with a copy of its folder, and sees that a backup is due', async () => {
  const [copy, data] = [path.join(directory, 'copy'), path.join(directory, 'data')]
  cpSync(path.join(directory, 'production', 'prometheus'), copy, {
    recursive: true,
    dereference: true,
  })
  const config = path.join(copy, 'prometheus.yml')
  writeFileSync(config, readFileSync(config, 'utf8').replaceAll('15s', '1s'))
  mkdirSync(data)
  const prometheus = new Prometheus(config, data, spare())
  try {
    await prometheus.ready()
    const up = async () => (await prometheus.query('sum(up{job="sekali"})'))[0]?.value
    const alerts = async () => (await prometheus.alerts()).map(({ labels }) => labels.alertname)
    await expect.poll(up).toBe(3)
    await expect.poll(alerts).toContain('SekaliBackupOld')

    await machines.run(machines.blocksOf('backup')[0]!)

    await expect.poll(alerts).not.toContain('SekaliBackupOld')
  } finally {
    await prometheus.stop()
  }
})
