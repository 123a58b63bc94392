// What a web page of another site can do to a node of the person who looks at it: nothing. Chromium opens such pages, and
// they try every way to publish and to read that browsers have. The node's own page, curl and web hooks go on working.

import { readFileSync } from 'node:fs'
import { createServer, request, type Server } from 'node:http'
import path from 'node:path'
import type { Browser, Page } from 'playwright-core'
import { afterAll, beforeAll, expect, test, vi } from 'vitest'
import { LOOPBACK } from '../../cluster/local/ports.ts'
import { clusterOfFile } from '../fixture.ts'
import { program, run } from '../programs.ts'
import { launchBrowser, openTab } from './browser.ts'

const cluster = await clusterOfFile({ count: 1 })
const { basePort: NODE_PORT, spare } = cluster.ports
const [PROXY_PORT, SITE_PORT] = [spare(), spare()]
const NODE = `http://${LOOPBACK}:${NODE_PORT}`
const SECRET = 'only for those who may read here'
const WAIT = { timeout: 20_000, interval: 50 }
/** Names that lead to this machine, as their owner may decide at any time. `n1` is a name in a private network. */
const NAMES = ['evil.example', 'n1']

const [client] = cluster.clients
let browser: Browser
let proxy: Server

beforeAll(async () => {
  proxy = proxyThatChangesHost()
  const rules = NAMES.map((name) => `MAP ${name} ${LOOPBACK}`).join(',')
  browser = await launchBrowser(
    `--host-resolver-rules=${rules}`,
    // Chromium itself keeps most of these pages from addresses of this machine; not every browser does.
    '--disable-features=LocalNetworkAccessChecks',
  )
  const secret = { topic: 'secret', event_id: '1', payload: { text: SECRET } }
  expect(await client.publish(JSON.stringify(secret))).toMatchObject({ status: 200 })
})

afterAll(async () => {
  await browser?.close()
  proxy?.close()
})

/** As many do, it asks the node by the node's own address. */
function proxyThatChangesHost(): Server {
  return createServer((incoming, outgoing) => {
    const { method, url, headers } = incoming
    const options = { method, headers: { ...headers, host: `${LOOPBACK}:${NODE_PORT}` } }
    const forwarded = request(NODE + url, options, (answer) => {
      outgoing.writeHead(answer.statusCode!, answer.headers)
      answer.pipe(outgoing)
    })
    forwarded.on('error', () => outgoing.destroy())
    outgoing.on('close', () => forwarded.destroy())
    incoming.pipe(forwarded)
  }).listen(PROXY_PORT, LOOPBACK)
}

/** A page with the script that tries everything. The browser has it from us, whoever answers at that address. */
async function pageAt(url: string, headers: Record<string, string> = {}): Promise<Page> {
  const { page } = await openTab(browser)
  const script = readFileSync(path.join(import.meta.dirname, 'web-page.js'), 'utf8')
  const body = `<!doctype html><meta charset="utf-8"><body><script>${script}</script>`
  await page.route(url, (route) =>
    route.fulfill({ headers: { 'content-type': 'text/html', ...headers }, body }),
  )
  await page.goto(url)
  await page.unrouteAll()
  return page
}

const sentBy = (page: Page, node: string): Promise<number> =>
  page.evaluate(`webPage.publish(${JSON.stringify(node)})`)
const readBy = (page: Page, node: string): Promise<string[]> =>
  page.evaluate(`webPage.read(${JSON.stringify(node)}, ${JSON.stringify(SECRET)})`)

/** Ids of what the pages have stored. */
async function stored(): Promise<string[]> {
  const { body } = await client.request('GET', '/events?topic=pages&limit=1000')
  return (body as { events: { event_id: string }[] }).events.map((event) => event.event_id)
}

async function refused(): Promise<number> {
  const { body } = await client.request('GET', '/metrics')
  const codes = /^sekali_http_problems_total\{code="(?:foreign_origin|wrong_host)"\} (\d+)/gm
  return [...(body as string).matchAll(codes)].reduce((sum, [, count]) => sum + Number(count), 0)
}

test.each([
  {
    name: 'of another site',
    page: `http://evil.example:${SITE_PORT}/`,
    node: NODE,
  },
  {
    name: 'of another program on this machine',
    page: `http://localhost:${SITE_PORT}/`,
    node: `http://localhost:${NODE_PORT}`,
  },
  {
    name: 'of another site, at a node in a private network, to which browsers say less',
    page: `http://evil.example:${SITE_PORT}/`,
    node: `http://n1:${NODE_PORT}`,
  },
  {
    name: 'that hides its address',
    page: `http://evil.example:${SITE_PORT}/`,
    headers: { 'content-security-policy': 'sandbox allow-scripts allow-forms' },
    node: NODE,
  },
  {
    name: 'whose own name leads to the node',
    page: `http://evil.example:${NODE_PORT}/`,
    node: `http://evil.example:${NODE_PORT}`,
  },
])('a page $name stores nothing and reads nothing', async ({ page: url, headers, node }) => {
  const before = await client.stats()
  const refusedBefore = await refused()
  const page = await pageAt(url, headers)

  const sent = await sentBy(page, node)
  // Beacons and forms are on their way for a while after the page has sent them.
  await vi.waitFor(async () => {
    expect(await stored()).toEqual([])
    // More, where the browser repeats what was refused.
    expect((await refused()) - refusedBefore).toBeGreaterThanOrEqual(sent)
  }, WAIT)

  expect(await readBy(page, node)).toEqual([])
  expect((await client.stats()).unique_processed).toBe(before.unique_processed)
})

test('a page of the node itself stores and reads in the same ways', async () => {
  const node = `http://localhost:${NODE_PORT}`
  const page = await pageAt(`${node}/shop.html`)

  await sentBy(page, node)
  const ways = ['fetch bytes', 'fetch blob, no-cors', 'fetch JSON', 'beacon bytes', 'beacon JSON']
  await vi.waitFor(async () => {
    expect(await stored()).toEqual(expect.arrayContaining(ways))
  }, WAIT)

  expect(await readBy(page, node)).toEqual([
    ...['fetch', 'fetch, no-cors', 'fetch, credentials', 'fetch, stream', 'EventSource', 'form'],
  ])
})

test.each([
  ['at the node', NODE],
  ['behind a proxy that changes Host', `http://localhost:${PROXY_PORT}`],
])('the page %s shows events, and publishes', async (where, url) => {
  const { page, complaints } = await openTab(browser)
  await page.goto(url)

  await page.getByLabel('Event id').first().fill(where)
  await page.getByRole('button', { name: 'Send', exact: true }).click()

  await page.getByText(/^Accepted at position \d/).waitFor(WAIT)
  expect(complaints).toEqual([])
})

test.each([
  ['curl', []],
  [
    'a web hook of CloudEvents',
    [
      'origin: events.example.com',
      'ce-specversion: 1.0',
      'ce-id: 1',
      'ce-source: /a',
      'ce-type: b',
    ],
  ],
])('%s publishes', async (_, headers) => {
  const { code, output } = await run(program('curl', 'curl'), [
    ...['-sS', '--fail-with-body', '--max-time', '10', `${NODE}/publish`],
    ...['content-type: application/json', ...headers].flatMap((header) => ['-H', header]),
    ...['-d', JSON.stringify({ topic: 'curl', event_id: '1' })],
  ])

  expect({ code, output }).toMatchObject({ code: 0, output: expect.stringContaining('accepted') })
})
