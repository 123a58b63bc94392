// An incident in the explorer, by clicks alone. The logs are those of the profile `logs`: its program sends them to a
// real cluster through OpenTelemetry's SDK. With `SCREENSHOTS=FOLDER`, `errors-dark-1440.png` is the README's picture.

import { execFile } from 'node:child_process'
import { readFile } from 'node:fs/promises'
import path from 'node:path'
import { promisify } from 'node:util'
import type { Browser, Page } from 'playwright-core'
import { afterAll, beforeAll, expect, onTestFinished, test, vi } from 'vitest'
import { clusterOfFile } from '../fixture.ts'
import { IS_FULL, volume } from '../volume.ts'
import { launchBrowser, openTab } from './browser.ts'
import { checkLooks } from './looks.ts'

const SERVICE = path.join(import.meta.dirname, '../../docs/examples/logging-service.mjs')
const WIDE = { width: 1_440, height: 860 }
const PHONE = { width: 360, height: 780 }
const CAUSE = 'Configuration reloaded: db.pool_size 50 -> 2'
const WAIT_MS = 60_000

const cluster = await clusterOfFile({ count: 3 })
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

interface Line {
  readonly timestamp: string
  readonly payload: {
    body: string
    attributes: { status?: number; ms?: number; route?: string }
  }
}

/** All lines, read without a search. */
async function storedLines(): Promise<Line[]> {
  const lines: Line[] = []
  while (lines.length < logged.count) {
    const response = await fetch(new URL(`/events?limit=1000&after=${lines.length}`, logged.link))
    lines.push(...((await response.json()) as { events: Line[] }).events)
  }
  return lines
}

async function click(page: Page, name: string | RegExp, within = 'main'): Promise<void> {
  await page.locator(within).getByRole('button', { name, exact: true }).click()
  await settled(page)
}

async function cellsOf(page: Page, table: string): Promise<string[][]> {
  const rows = await page.locator(`${table} tr`).all()
  return Promise.all(rows.map((row) => row.locator('th, td').allTextContents()))
}

async function download(page: Page, format: string): Promise<string[]> {
  await page.getByText('Download', { exact: true }).click()
  const [file] = await Promise.all([page.waitForEvent('download'), click(page, format)])
  return (await readFile(await file.path(), 'utf8')).trimEnd().split('\n')
}

/** The link that the page copies, opened at another node. */
async function openCopiedLink(page: Page): Promise<Page> {
  await page.context().grantPermissions(['clipboard-read', 'clipboard-write'])
  await click(page, 'Copy link')
  await page.getByText('Copied a link').waitFor()
  const { search } = new URL(await page.evaluate<string>('navigator.clipboard.readText()'))
  expect(search).toMatch(/since=\d{4}-.*&until=\d{4}-/)
  await fetch(new URL(`/stats?min_position=${logged.count}`, cluster.url('n2')))
  return (await open(new URL(`/explore${search}`, cluster.url('n2')).href)).page
}

const numberIn = (text = '') => Number(text.replaceAll(',', ''))

test.runIf(IS_FULL).each(LOOKS)(
  'clicks show 5xx by path and p95 by route, and a link shows the same on another node (%s, %o)',
  async (colorScheme, viewport) => {
    const { page, complaints } = await open('/explore?since=all', { colorScheme, viewport })
    const look = (name: string) => checkLooks(page, `${name}-${colorScheme}-${viewport.width}`)
    const all = (await storedLines()).map(({ payload }) => payload.attributes)
    if (viewport === PHONE) await page.getByRole('heading', { name: 'Fields' }).click()
    const folded = page.locator('[data-field=status] details:not([open]) summary')
    if (await folded.isVisible()) await folded.click()

    await click(page, 'Only 5xx')
    await click(page, 'Split by path')
    await page.getByLabel('Mask numbers and ids').check()
    await settled(page)
    const failed = Map.groupBy(
      all.filter(({ status = 0 }) => status >= 500),
      ({ route }) => route!.replace(':id', '<*>'),
    )
    expect((await cellsOf(page, '#split-rows')).sort()).toEqual(
      [...failed].map(([path, { length }]) => [path, String(length)]).sort(),
    )
    await look('5xx')

    await click(page, 'Remove status:>=500')
    await click(page, '/api/products/<*>')
    const products = all.filter(({ route }) => route === '/api/products/:id')
    expect(await page.locator('#total').textContent()).toBe(`${products.length} events`)
    await click(page, /^Remove pattern/)
    await click(page, 'Remove split by path')
    await click(page, 'p95 of ms')
    expect(await page.locator('#lines path:not(.points)').count()).toBe(3)
    await look('percentiles')

    await click(page, 'Split by route')
    const rows = await cellsOf(page, '#split-rows')
    const byRoute = Map.groupBy(all, ({ route }) => route ?? 'no route')
    expect(rows).toHaveLength(byRoute.size)
    for (const [route, count, , p95] of rows) {
      const own = byRoute.get(route!)!
      const times = own.flatMap(({ ms }) => ms ?? []).sort((one, other) => one - other)
      const exact = times[Math.ceil((95 * times.length) / 100) - 1]!
      expect(numberIn(count)).toBe(own.length)
      expect(Math.abs(numberIn(p95) - exact)).toBeLessThanOrEqual(exact / 100 + 0.5)
    }
    await look('p95')
    expect(await cellsOf(await openCopiedLink(page), '#split-rows')).toEqual(rows)
    expect(complaints).toEqual([])
  },
)

test.runIf(IS_FULL).each(LOOKS)(
  'clicks show the errors that are new since the failure, their rows, and a download of them (%s, %o)',
  async (colorScheme, viewport) => {
    const { page, complaints, requested } = await open('/explore', { colorScheme, viewport })
    const charges = (await storedLines()).filter(({ payload }) =>
      /^Charge failed/.test(payload.body),
    )
    await click(page, /^error/, '#legend')
    const bars = await page.locator('#bars i').all()
    const boxes = await Promise.all(bars.map(async (bar) => (await bar.boundingBox())!))
    const first = boxes.find(({ height }) => height > 15)!
    await page.mouse.move(first.x - 1.8 * first.width, first.y + 5)
    await page.mouse.down()
    await page.mouse.move(viewport.width - 1, first.y + 5)
    await page.mouse.up()
    await settled(page)
    const asked = requested.length

    await click(page, 'Patterns')
    const patterns = await cellsOf(page, '#pattern-rows')
    expect(patterns.slice(0, 2)).toEqual([
      [
        'newCharge failed: timeout waiting for the database (PoolTimeoutError)',
        `${charges.length}`,
      ],
      ['newPOST /api/orders', `${charges.length / 3}`],
    ])
    expect(patterns.at(-1)![0]).toMatch(/^GET /)
    expect(requested.slice(asked).filter((url) => !/by=message|icon/.test(url))).toEqual([])
    expect(await cellsOf(await openCopiedLink(page), '#pattern-rows')).toEqual(patterns)
    await checkLooks(page, `patterns-${colorScheme}-${viewport.width}`)

    await click(page, /^Charge failed/, '#patterns')
    expect(await page.locator('#total').textContent()).toBe(`${charges.length} events`)
    expect(new Set(await page.locator('#events .message').allTextContents())).toEqual(
      new Set([charges[0]!.payload.body]),
    )
    const saved = (await download(page, 'NDJSON')).map((line) => JSON.parse(line))
    expect(saved.sort((one, other) => one.position - other.position)).toEqual(charges)
    await page.getByText('Download', { exact: true }).click()
    await checkLooks(page, `download-${colorScheme}-${viewport.width}`)
    expect(complaints).toEqual([])
  },
)

test.runIf(IS_FULL)(
  'a download has the matches of all pages, under the policy of the page',
  async () => {
    const { page, complaints } = await open('/explore?since=all&of=ms', { bypassCSP: false })

    const [head, ...lines] = await download(page, 'CSV')

    expect(head).toMatch(/"timestamp","level",.*"route",.*"payload"/)
    expect(lines.filter((line) => /^"\d{4}-/.test(line))).toHaveLength(logged.count)
    expect(complaints).toEqual([])
  },
)

test.runIf(IS_FULL)(
  'the status page shows free disks, last arrivals, and the logs that no rule limits',
  async () => {
    const rules = [{ topic: 'logs.*', except: ['logs.gateway'], max_age_sec: 86_400 }]
    await fetch(new URL('/retention', logged.link), {
      method: 'PUT',
      headers: { 'content-type': 'application/json' },
      body: JSON.stringify({ rules }),
    })
    const { page } = await open('/explore')
    const texts = (selector: string) => expect.poll(() => page.locator(selector).allTextContents())

    await page.getByRole('link', { name: 'Cluster' }).click()

    await texts('[data-fact=disk]').toEqual(Array(3).fill(expect.stringMatching(/\d [MGT]B$/)))
    await texts('#topics .hint').toEqual(Array(3).fill(expect.stringMatching(/arrival .*:\d\d$/)))
    await texts('#topics li:has(.unlimited:visible) a').toEqual(['logs.gateway'])
    for (const width of [WIDE.width, PHONE.width]) {
      await page.setViewportSize({ width, height: 1_100 })
      await page.locator('#topics').scrollIntoViewIfNeeded()
      await checkLooks(page, `status-${width}`)
    }
  },
)

test.runIf(IS_FULL)(
  'the context of an event has an address, goes further back, and closes with Escape',
  async () => {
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
  },
)

test.runIf(IS_FULL)('completion is accessible, too', async () => {
  const { page } = await open('/explore')

  await page.getByRole('combobox', { name: 'Search' }).pressSequentially('level:>=warn host:pay')
  await page.getByRole('option', { name: 'host:payments-2' }).waitFor()
  await page.keyboard.press('ArrowDown')

  await checkLooks(page, 'completion')
})
