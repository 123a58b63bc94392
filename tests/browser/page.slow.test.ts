// The page at / in a real browser, in front of three real processes that are killed one after the other: it must show what
// is, say what it does not know, and come back by itself. `SCREENSHOTS=FOLDER` keeps what it looked like.

import path from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import type { Browser, Page } from 'playwright-core'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { Sekali } from '../../client/index.ts'
import { clusterOfFile } from '../fixture.ts'
import { IS_FULL } from '../volume.ts'
import { launchBrowser, openTab, type Tab, withoutNetworkErrors } from './browser.ts'

const WIDE = { width: 1_280, height: 900 }
const NARROW = { width: 360, height: 780 }
const WAIT_MS = 60_000
const TOPICS = ['orders', 'orders.paid', 'billing.invoice', 'system.logs.nginx', 'sensors.hall']
const { SCREENSHOTS } = process.env

// The tests name the first leader, so a busy machine must not cause an election.
const cluster = await clusterOfFile({ env: { ELECTION_TIMEOUT_MS: '1250' } })
let browser: Browser
let load: Load
/** Who led at first; the node that is looked at; the third. */
let leader: string
let watched: string
let third: string
let tab: Tab
let others: Tab[]

beforeAll(async () => {
  browser = await launchBrowser()
  leader = await cluster.waitForAll(WAIT_MS)
  ;[watched, third] = cluster.ids.filter((id) => id !== leader) as [string, string]
  load = new Load(cluster.urls)
  await load.until(200)
  tab = await openTab(browser, { viewport: WIDE, colorScheme: 'light' })
  const looks = [
    { viewport: WIDE, colorScheme: 'dark' },
    { viewport: NARROW, colorScheme: 'light' },
    { viewport: NARROW, colorScheme: 'dark' },
  ] as const
  others =
    IS_FULL || SCREENSHOTS ? await Promise.all(looks.map((look) => openTab(browser, look))) : []
  for (const { page } of [tab, ...others]) await page.goto(cluster.url(watched))
})

afterAll(async () => {
  await load?.stop()
  await browser?.close()
})

/** Publishes without a pause, 30 % of it again, to whoever answers; a stop in between is its usual fare. */
class Load {
  readonly #sekali: Sekali
  readonly #done: Promise<void>
  #stopped = false
  published = 0

  constructor(nodes: readonly string[]) {
    this.#sekali = new Sekali({ nodes: nodes.join(',') })
    this.#done = this.#run()
  }

  async #run(): Promise<void> {
    while (!this.#stopped) {
      await this.#publish()
      await sleep(100)
    }
  }

  async #publish(): Promise<void> {
    const events = Array.from({ length: 20 }, (_, place) => {
      const number = Math.max(0, this.published + place - (place % 10 < 3 ? 25 : 0))
      return {
        topic: TOPICS[number % TOPICS.length]!,
        event_id: `e-${number}`,
        payload: { number, total: number * 1.5 },
      }
    })
    await this.#sekali.publish(events).catch(() => undefined)
    this.published += events.length
  }

  async until(published: number): Promise<void> {
    while (this.published < published) await sleep(50)
  }

  async stop(): Promise<void> {
    this.#stopped = true
    await this.#sekali.close()
    await this.#done
  }
}

async function headline(page: Page, text: RegExp | string): Promise<void> {
  const title = page.getByRole('heading', { level: 1 })
  try {
    await title.filter({ hasText: text }).waitFor({ timeout: WAIT_MS })
  } catch (cause) {
    const said = [await title.textContent(), await page.locator('#detail').textContent()]
    throw new Error(`${text} was waited for, and the page says: ${said.join(' ')}`, { cause })
  }
}

const card = (page: Page, id: string) =>
  page.locator('.node').filter({ has: page.getByRole('heading', { name: id, exact: true }) })

const factOf = (page: Page, id: string, name: string) =>
  card(page, id).locator(`[data-fact=${name}]`).textContent()

async function picture(name: string): Promise<void> {
  if (SCREENSHOTS === undefined) return
  const names = ['wide-light', 'wide-dark', 'narrow-light', 'narrow-dark']
  for (const [place, { page }] of [tab, ...others].entries()) {
    await page.screenshot({ path: path.join(SCREENSHOTS, `${name}-${names[place]}.png`) })
  }
}

// In this order: each goes on from where the one before has left the cluster.
describe('the page, in front of a cluster', () => {
  test('shows three nodes, who leads, and that all store the same', async () => {
    const { page } = tab
    await headline(page, new RegExp(`^${leader} is the leader in term \\d+\\.$`))
    await page.getByText('the same on all 3 nodes: the digests are equal').waitFor()

    expect(await page.locator('.node').count()).toBe(3)
    expect(await factOf(page, leader, 'role')).toBe('leader')
    expect(await factOf(page, watched, 'role')).toBe('follower')
    expect(await factOf(page, watched, 'which')).toBe('this node')
    expect(await factOf(page, third, 'digest')).toMatch(/^[0-9a-f]{8}, equal at entry [\d,]+$/)
    await page.locator('.periods').getByText(`${leader} · term`).waitFor()
    await page.locator('.chart path.accepted').waitFor()
    await page.getByText('5 in all').waitFor()
    await page.getByRole('link', { name: 'sensors.hall' }).waitFor()
    await picture('1-before')
  })

  test('any node shows the same', async () => {
    const { page, complaints } = await openTab(browser)

    await page.goto(cluster.url(leader))
    await headline(page, new RegExp(`^${leader} is the leader in term`))
    await page.getByText('the same on all 3 nodes').waitFor()
    await card(page, watched).getByRole('link').click()
    await page.waitForURL(cluster.url(watched))
    await headline(page, new RegExp(`^${leader} is the leader in term`))

    expect(complaints).toEqual([])
    await page.close()
  })

  test('asks its own node and nobody else, and has nothing to complain of', async () => {
    const origins = new Set(tab.requested.map((url) => new URL(url).origin))

    expect(origins).toEqual(new Set([cluster.url(watched)]))
    expect(tab.requested.length).toBeGreaterThan(15)
    for (const { complaints } of [tab, ...others]) expect(complaints).toEqual([])
  })

  test('a test event is accepted once, and a duplicate when it is sent again', async () => {
    const { page } = tab
    await page.locator('#send-id').fill("it's me")
    expect(await page.locator('#send-example').textContent()).toContain(
      `-d '{"topic":"test","event_id":"it'\\''s me"}'`,
    )

    await page.getByRole('button', { name: 'Send' }).click()
    await page.locator('#send-answer').getByText('Accepted at position').waitFor()
    await page.getByRole('button', { name: 'Send' }).click()
    await page.locator('#send-answer').getByText('Duplicate: it is stored once').waitFor()
  })

  test('the leader is killed: who has gone, the gap, and who leads now', async () => {
    const { page } = tab
    const termBefore = Number(await factOf(page, watched, 'term'))

    cluster.signal(leader, 'SIGKILL')
    await headline(page, /does not answer|No leader/)
    await picture('2-during')
    await headline(
      page,
      new RegExp(`^(${watched}|${third}) is the leader in term \\d+; ${leader} does not answer`),
    )

    const [now] = await page.locator('.periods li').allTextContents()
    expect(now).toMatch(/began .* ago, after .* without a leader$/)
    expect(now).not.toContain(leader)
    expect(Number(await factOf(page, watched, 'term'))).toBeGreaterThan(termBefore)
    expect(await page.locator('.chart .gap').count()).toBeGreaterThanOrEqual(1)
    expect(await factOf(page, leader, 'role')).toBe('was leader')
    expect(await factOf(page, leader, 'trouble')).toContain(
      'These values are from its last report.',
    )
    expect(await factOf(page, leader, 'lag')).toBe('not known')
    expect(await page.locator('#spoken').textContent()).toMatch(
      /is the leader in term \d+; n\d does not answer$/,
    )
    await page.locator('.chart .period').nth(1).waitFor()
    await picture('3-after')
  })

  test('two are gone: no leader, new events wait, and nothing old passes for new', async () => {
    const { page } = tab

    cluster.signal(third, 'SIGKILL')
    await headline(page, 'No leader: new events must wait.')
    await page
      .getByText('It gets answers from 0 of 2 other nodes. An election needs 2 of all 3 nodes.')
      .waitFor()

    for (const id of [leader, third]) {
      expect(await card(page, id).getAttribute('data-fresh')).toBe('no')
      expect(await factOf(page, id, 'role')).toMatch(/^was |^asked /)
      expect(await factOf(page, id, 'lag')).toBe('not known')
    }
    expect(await card(page, watched).getAttribute('data-fresh')).toBe('yes')
    expect(await page.locator('.periods li').first().textContent()).toContain('no leader')
    // Reads still answer.
    await page.locator('#seen-topic').fill('orders')
    await page.locator('#seen-id').fill('e-0')
    await page.locator('#seen-id').press('Enter')
    await page.getByText('Yes, at position').waitFor()
    await page.locator('#send-id').fill('in doubt')
    await page.getByRole('button', { name: 'Send' }).click()
    await page.locator('#send-answer').getByText('No leader; it may still be stored.').waitFor()
    await picture('4-no-leader')
  })

  test('its own node is gone: it says so, and since when', async () => {
    const { page } = tab

    cluster.signal(watched, 'SIGKILL')
    await headline(page, `${watched} does not answer.`)

    await page
      .getByText(/Its last answer came \d+ s ago\. The data below are from that time/)
      .waitFor()
    expect(await page.locator('#liveness').textContent()).toMatch(/^no answer for/)
    expect(await page.locator('.node[data-fresh=yes]').count()).toBe(0)
    await page.locator('.chart .unknown').waitFor()
    await page.getByRole('button', { name: 'Ask' }).click()
    await page.locator('#seen-answer').getByText('This node does not answer.').waitFor()
    await picture('5-lost')
  })

  test('all come back, and the page with them, by itself', async () => {
    const { page } = tab

    for (const id of cluster.ids) cluster.start(id)
    await headline(page, /^n\d is the leader in term \d+\.$/)

    await page.getByText('the same on all 3 nodes').waitFor()
    expect(await page.locator('.node[data-fresh=yes]').count()).toBe(3)
    await page
      .locator('#send-answer')
      .getByText(/^(Accepted|Stored once,) at position/)
      .waitFor()
    // A node without a leader refuses the test event.
    const others = withoutNetworkErrors(tab.complaints).filter(
      (text) => !text.includes('status of 503'),
    )
    expect(others).toEqual([])
  })
})
