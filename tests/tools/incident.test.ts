// An incident in the explorer, by clicks alone. The logs are those of the profile `logs`: its program sends them to a
// real node through OpenTelemetry's SDK. With `SCREENSHOTS=FOLDER`, `errors-dark-1440.png` is the README's picture.

import { execFile } from 'node:child_process'
import path from 'node:path'
import { promisify } from 'node:util'
import type { Browser, Page } from 'playwright-core'
import { afterAll, beforeAll, expect, onTestFinished, test, vi } from 'vitest'
import { clusterOfFile } from '../fixture.ts'
import { volume } from '../volume.ts'
import { launchBrowser, openTab } from './browser.ts'
import { checkLooks } from './looks.ts'

const SERVICE = path.join(import.meta.dirname, '../../docs/examples/logging-service.mjs')
const WIDE = { width: 1_440, height: 860 }
const PHONE = { width: 360, height: 780 }
const CAUSE = 'Configuration reloaded: db.pool_size 50 -> 2'
const WAIT_MS = 60_000

const cluster = await clusterOfFile({ count: 1 })
let browser: Browser
let logged: { count: number; link: string }

beforeAll(async () => {
  browser = await launchBrowser()
  const { origin } = new URL(cluster.url('n1'))
  await vi.waitFor(async () => expect((await fetch(`${origin}/readyz`)).ok).toBe(true), WAIT_MS)
  const env = { OTEL_EXPORTER_OTLP_LOGS_ENDPOINT: `${origin}/v1/logs`, PAGE: origin, LINES: '3' }
  const { stdout, stderr } = await promisify(execFile)(process.execPath, [SERVICE], { env })
  expect(stderr).toBe('')
  const [, count, link] = /^logged (\d+) lines: (.+)$/m.exec(stdout)!
  logged = { count: Number(count), link: link! }
})

afterAll(() => browser?.close())

async function open(address: string, options = {}) {
  const all = { viewport: WIDE, timezoneId: 'Asia/Jakarta', bypassCSP: true, ...options }
  const tab = await openTab(browser, all)
  onTestFinished(() => tab.page.context().close())
  tab.page.setDefaultTimeout(WAIT_MS)
  await tab.page.goto(new URL(address, logged.link).href)
  await settled(tab.page)
  return tab
}

/** A click begins its search at once, which empties this. */
const settled = (page: Page) => page.locator('#spoken', { hasText: 'Searched' }).waitFor()

test('the link that the service prints shows each of its lines once', async () => {
  const { page } = await open(`${logged.link}&since=6h`)

  expect(await page.locator('#total').textContent()).toBe(
    `${logged.count.toLocaleString('en')} events`,
  )
  const topics = await page.locator('[data-field=topic] .values .name').allTextContents()
  expect(topics.sort()).toEqual(['logs.checkout', 'logs.gateway', 'logs.payments'])
})

const LOOKS = [
  ['light', WIDE],
  ['dark', WIDE],
  ['light', PHONE],
  ['dark', PHONE],
] as const

test.each(volume([LOOKS[1]], LOOKS))(
  'clicks lead from the histogram to the failing host, and to the line before its first error (%s, %o)',
  async (colorScheme, viewport) => {
    const { page, complaints } = await open('/explore', { colorScheme, viewport })
    const look = (name: string) => checkLooks(page, `${name}-${colorScheme}-${viewport.width}`)
    await look('start')

    // The red part of the histogram, with a bar to spare on each side.
    const bars = await page.locator('#bars [data-level=error]').all()
    const boxes = await Promise.all(bars.map(async (bar) => (await bar.boundingBox())!))
    const spike = boxes.filter(({ height }) => height > 3)
    const [first, last] = [spike[0]!, spike.at(-1)!]
    await page.mouse.move(first.x - 1.8 * first.width, first.y)
    await page.mouse.down()
    await page.mouse.move(last.x + 2.8 * last.width, first.y)
    await page.mouse.up()
    await settled(page)
    await look('spike')

    await page
      .locator('#legend')
      .getByRole('button', { name: /^error/ })
      .click()
    await settled(page)
    if (viewport === PHONE) await page.getByRole('heading', { name: 'Fields' }).click()
    const worst = page.locator('[data-field=host] .values button').first()
    expect(await worst.textContent()).toMatch(/^payments-2 \d+$/)
    await look('errors')

    await worst.click()
    await page.getByRole('button', { name: 'Newest first' }).click()
    await settled(page)
    const row = page.locator('#events > li').first()
    expect(await row.locator('.trace').innerText()).toMatch(/^PoolTimeoutError.*\n {4}at Pool/)
    await row.getByRole('link', { name: 'Context' }).click()

    const before = page.locator('#neighbours > li:has(+ [aria-current]) .message')
    expect(await before.textContent()).toBe(CAUSE)
    await look('context')
    expect(complaints).toEqual([])
  },
)

test('the context of an event has an address, goes further back, and closes with Escape', async () => {
  const { page, requested } = await open('/explore?q=reloaded&order=asc')
  const neighbours = page.locator('#neighbours > li')
  const link = page.getByRole('link', { name: 'Context' }).first()
  const shared = await open((await link.getAttribute('href'))!)
  await expect
    .poll(() => shared.page.locator('#neighbours [aria-current]').textContent())
    .toContain(CAUSE)
  const searches = requested.filter((url) => url.includes('/histogram')).length

  await link.press('Enter')
  await expect.poll(() => neighbours.count()).toBe(17)
  await page.getByRole('button', { name: 'Earlier' }).click()
  await expect.poll(() => neighbours.count()).toBe(67)

  const times = await neighbours
    .locator('time')
    .evaluateAll((all) => all.map((time) => Date.parse(time.getAttribute('datetime')!)))
  expect(times).toEqual(times.toSorted((one, other) => one - other))
  expect(new Set(await neighbours.locator('.host').allTextContents())).toEqual(
    new Set(['payments-2']),
  )
  await page.keyboard.press('Escape')
  await expect.poll(() => new URL(page.url()).search).toBe('?q=reloaded&order=asc')
  expect(await page.evaluate('document.activeElement.className')).toBe('context-link')
  expect(requested.filter((url) => url.includes('/histogram'))).toHaveLength(searches)
})

test('completion is accessible, too', async () => {
  const { page } = await open('/explore')

  await page.getByRole('combobox', { name: 'Search' }).pressSequentially('level:>=warn host:pay')
  await page.getByRole('option', { name: 'host:payments-2' }).waitFor()
  await page.keyboard.press('ArrowDown')

  await checkLooks(page, 'completion')
})
