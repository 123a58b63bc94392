// The pages in Chromium, behind nginx with the configuration of the manual. They use plain HTTP and a host name,
// because the browser then sends no Sec-Fetch-Site, and the node depends on the Host header.

import { writeFileSync } from 'node:fs'
import path from 'node:path'
import { expect } from 'vitest'
import { hashToken } from '../../node/front/access/access.ts'
import { nodeOf } from '../damage/last-copy.ts'
import { test } from '../fixture.ts'
import { startNginx } from '../nginx.ts'
import { IS_FULL } from '../volume.ts'
import { launchBrowser, openTab } from './browser.ts'

const HOST = 'ops.example.com'
const TOKEN = 't'
const CLIENT = {
  name: 'ayu',
  tokens: [{ sha256: hashToken(TOKEN) }],
  publish: ['**'],
  read: ['**'],
  work: ['**'],
  lock: ['**'],
  may: ['observe'],
}

test('the pages work under /sekali/, with a token', async ({ newCluster, directory, teardown }) => {
  const cluster = await newCluster({ count: 1 })
  // With `paused`, the client waits until the new cluster has the log format that the buttons need.
  await cluster.client().queue.group('test').setUp({ paused: true })
  const CLIENTS_FILE = path.join(directory, 'clients.json')
  writeFileSync(CLIENTS_FILE, JSON.stringify({ clients: [CLIENT] }))
  await cluster.stop('n1')
  cluster.start('n1', { CLIENTS_FILE, ALLOWED_HOSTS: HOST })
  await nodeOf(cluster, 'n1').untilOk('/readyz')
  const port = cluster.ports.spare()
  await startNginx(directory, port, () => cluster.url('n1'))
  const browser = await launchBrowser(
    `--host-resolver-rules=MAP ${HOST} 127.0.0.1`,
    '--no-proxy-server',
  )
  teardown.add(() => browser.close())
  const { page, complaints, requested } = await openTab(browser, {
    httpCredentials: { username: CLIENT.name, password: TOKEN },
  })
  const root = `http://${HOST}:${port}/sekali`
  const links: string[] = []
  const press = (name: string) => page.getByRole('button', { name, exact: true }).last().click()
  const follow = (name: string) => page.getByRole('link', { name, exact: true }).first().click()
  const sees = async (text: string) => {
    await page.getByText(text).filter({ visible: true }).first().waitFor()
    links.push(...(await page.evaluate(() => [...document.links].map(({ href }) => href))))
  }
  const publish = (headers: Record<string, string>) =>
    fetch(`http://127.0.0.1:${port}/sekali/publish`, {
      method: 'POST',
      headers: { 'content-type': 'application/json', ...headers },
      body: JSON.stringify({ topic: 'news', event_id: 'n-1', payload: { message: 'just in' } }),
    })
  const authorization = `Bearer ${TOKEN}`

  await page.goto(root)
  await press('Send')
  await sees('Accepted at position')
  expect(await page.locator('#send-example').textContent()).toContain(`${root}/publish`)

  await follow('Jobs')
  await press('Resume')
  await sees('The group default is resumed')
  await page.getByLabel('The id of a job').fill('hello-1')
  await press('Find')
  await press('Discard')
  await sees('Discard hello-1 of')
  await press('Discard')
  await sees('Discarded 1 of 1')

  await follow('Event')
  await page.locator('#events summary').first().press('Enter')
  await sees('Whole event')
  await page.evaluate(() =>
    document.addEventListener('copy', () =>
      sessionStorage.setItem('copied', String(getSelection())),
    ),
  )
  await press('Copy link')
  expect(await page.evaluate(() => sessionStorage.copied)).toContain(`${root}/explore?`)

  await follow('Events')
  await page.waitForURL(`${root}/explore`)
  await press('Live')
  const stream = await page.evaluateHandle(async () => {
    const source = new EventSource('subscribe?topic=news')
    await new Promise((resolve) => source.addEventListener('open', resolve))
    return {
      first: new Promise((resolve) =>
        source.addEventListener('message', ({ data }) => resolve(data)),
      ),
    }
  })
  expect((await publish({})).status).toBe(401)
  expect((await publish({ authorization, origin: 'http://other.example' })).status).toBe(403)
  await publish({ authorization })
  await sees('just in')
  expect(await stream.evaluate(({ first }) => first)).toContain('just in')

  await follow('Cluster')
  await sees('this node')
  // Swagger UI takes as long as all the rest.
  if (IS_FULL) {
    await follow('API')
    await page.locator('#operations-publish-publish .opblock-summary-control').click()
    await press('Try it out')
    await press('Execute')
    await page.locator('.live-responses-table', { hasText: '"accepted"' }).waitFor()
    await sees(`${root}/publish`)
  }

  const strays = [...requested, ...links].filter(
    (url) => url.includes(HOST) && !url.startsWith(root),
  )
  expect([strays, complaints]).toEqual([[], []])
})
