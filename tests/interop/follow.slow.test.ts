// Chromium's EventSource follows events over kills of its node: once in the page of docs/examples, which goes on at
// another node, and once without help, when it comes back to its own node.

import { readFileSync } from 'node:fs'
import { createServer, type Server } from 'node:http'
import type { AddressInfo } from 'node:net'
import path from 'node:path'
import type { Browser, Page } from 'playwright-core'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { launchBrowser, openTab } from '../browser/browser.ts'
import { type Consumer, expectAllOnce, publishThroughKills } from '../cluster/follow-world.ts'
import { clusterOfFile } from '../fixture.ts'
import { volume } from '../volume.ts'

const EVENTS = volume(2_000, 20_000)
const ROOT = path.join(import.meta.dirname, '../..')
const EXAMPLE = readFileSync(path.join(ROOT, 'docs', 'examples', 'follow-in-browser.html'))
const TEST_MS = 600_000

let site: Server
let origin: string
const cluster = await clusterOfFile({ envOf: () => ({ CORS_ORIGINS: origin }), isStarted: false })
let browser: Browser
const consumers: Consumer[] = []

beforeAll(async () => {
  browser = await launchBrowser()
  // A page of another origin than any node, as pages of users are.
  site = createServer(({ url }, answer) => {
    answer.setHeader('content-type', 'text/html; charset=utf-8')
    answer.end(url === '/plain' ? '<!doctype html><title>plain</title>' : EXAMPLE)
  })
  await new Promise<void>((resolve) => site.listen(0, '127.0.0.1', resolve))
  origin = `http://127.0.0.1:${(site.address() as AddressInfo).port}`
  await cluster.up()
})

afterAll(async () => {
  await Promise.all(consumers.map((consumer) => consumer.close()))
  await browser?.close()
  site?.close()
})

/** What a page has gathered in its `positions`. */
function inPage(name: string, page: Page, node: () => Promise<string>): Consumer {
  return {
    name,
    positions: () => page.evaluate('window.positions') as Promise<number[]>,
    count: () => page.evaluate('window.positions.length') as Promise<number>,
    node,
    close: () => page.close(),
  }
}

/** The example, as it is documented. */
async function exampleConsumer(): Promise<Consumer> {
  const { page } = await openTab(browser)
  await page.addInitScript(
    "window.positions = []; addEventListener('sekali', ({ detail }) => positions.push(detail.position))",
  )
  await page.goto(`${origin}/?nodes=${cluster.urls.join(',')}&topic=orders.*`)
  return inPage("Chromium's EventSource", page, async () => (await page.textContent('#node')) ?? '')
}

/** One EventSource of one node, which it never leaves. */
async function faithfulConsumer(url: string): Promise<Consumer> {
  const { page } = await openTab(browser)
  await page.goto(`${origin}/plain`)
  await page.evaluate(`
    window.positions = []
    window.source = new EventSource('${url}/subscribe?topic=orders.*&after=0')
    source.onmessage = ({ data }) => positions.push(JSON.parse(data).position)
  `)
  return inPage("Chromium's EventSource at one node", page, async () => url)
}

test(
  'both have all of it, once and in order',
  async () => {
    const hunted = [await exampleConsumer()]
    consumers.push(...hunted, await faithfulConsumer(cluster.urls[0]!))

    await publishThroughKills(cluster, consumers, { hunted, count: EVENTS, rounds: volume(1, 3) })

    for (const consumer of consumers) await expectAllOnce(consumer, EVENTS)
  },
  TEST_MS,
)

test('a page whose origin is not named is told nothing', async () => {
  const { page } = await openTab(browser)
  await page.goto(`${origin.replace('127.0.0.1', 'localhost')}/?nodes=${cluster.urls[0]}`)
  const answer = page.evaluate(
    `fetch('${cluster.urls[0]}/stats').then(() => 'told', () => 'not told')`,
  )

  expect(await answer).toBe('not told')
})
