// The explorer at /explore in a real browser, in front of a real node that has clients with rights and an hour
// of logs. Expected results come from filtering the same events here. `SCREENSHOTS=FOLDER` keeps what it looked like.

import { renameSync, writeFileSync } from 'node:fs'
import path from 'node:path'
import type { Browser, BrowserContextOptions, Page, Route } from 'playwright-core'
import { afterAll, afterEach, beforeAll, describe, expect, onTestFailed, test, vi } from 'vitest'
import { hashToken } from '../../node/front/access/access.ts'
import { clusterOfFile, directoryOfFile } from '../fixture.ts'
import { IS_FULL, volume } from '../volume.ts'
import { launchBrowser, openTab, type Tab } from './browser.ts'
import { checkLooks } from './looks.ts'
import { type LogEvent, shopLogs } from './shop-logs.ts'

const WIDE = { width: 1_280, height: 800 }
const NARROW = { width: 360, height: 780 }
const WAIT_MS = 60_000
const MARKUP = '<img src=x onerror=alert(1)>'
const PASTED = 'https://shop.test:8443/cart?id=7&at=12:30:05'

const LOGS = shopLogs(12_000, Date.now())
/** Fixed, unlike the last hour, so that counts do not depend on how long the tests take. */
const ALL_LOGS = 'topic=logs.**&since=6h'

const directory = directoryOfFile()
const cluster = await clusterOfFile({
  count: 1,
  env: { CLIENTS_FILE: path.join(directory, 'clients.json') },
  isStarted: false,
})
let browser: Browser
const opened: Tab[] = []

beforeAll(async () => {
  browser = await launchBrowser()
  writeClients(['operator', 'auditor', 'guest'])
  await startNode()
  await publish({ topic: 'old', event_id: 'o', timestamp: '2019-05-04T03:02:01Z' })
  for (let from = 0; from < LOGS.length; from += 4_000)
    await publish(LOGS.slice(from, from + 4_000))
  const wide = Array.from({ length: 20_000 }, (_, place) => [`key${place}`, place])
  await publish([
    {
      topic: 'audit',
      event_id: 'url',
      payload: { message: `GET ${PASTED} at 12:30:05 from db1:5432` },
    },
    {
      topic: MARKUP,
      event_id: MARKUP,
      source: MARKUP,
      payload: { [MARKUP]: MARKUP, 'a "b"\n': 'c\\ "d"\n' },
    },
    { topic: 'x'.repeat(255), event_id: 'long', payload: { ['k'.repeat(999)]: 'v'.repeat(999) } },
    {
      topic: 'huge',
      event_id: 'h',
      payload: { ...Object.fromEntries(wide), dump: `${'ab '.repeat(200_000)}needle` },
    },
  ])
  for (const last of [0, 1]) {
    await publish(
      `{"topic":"digits","event_id":"${last}","payload":{"n":1234567890123456789${last},"price":1.10}}`,
    )
  }
})

afterEach(async () => {
  await Promise.all(opened.splice(0).map(({ page }) => page.context().close()))
})

afterAll(() => browser?.close())

/** The token of each client is its name. */
function writeClients(names: readonly string[]): void {
  const clients = names.map((name) => ({
    name,
    tokens: [{ sha256: hashToken(name) }],
    read: name === 'auditor' ? ['audit'] : ['**'],
    publish: ['**'],
    may: name === 'operator' ? ['observe'] : [],
  }))
  writeFileSync(path.join(directory, 'next.json'), JSON.stringify({ clients }))
  renameSync(path.join(directory, 'next.json'), path.join(directory, 'clients.json'))
}

async function startNode(): Promise<void> {
  cluster.start('n1')
  const isReady = async () =>
    expect((await fetch(new URL('/readyz', cluster.url('n1')))).ok).toBe(true)
  await vi.waitFor(isReady, WAIT_MS)
}

async function publish(body: unknown): Promise<void> {
  const response = await fetch(new URL('/publish', cluster.url('n1')), {
    method: 'POST',
    headers: { authorization: 'Bearer operator', 'content-type': 'application/json' },
    body: typeof body === 'string' ? body : JSON.stringify(body),
  })
  expect(await response.json()).toMatchObject({ status: 'committed' })
}

async function open(
  address: string,
  options: BrowserContextOptions = {},
  name = 'operator',
): Promise<Tab> {
  const httpCredentials = { username: name, password: name }
  const tab = await openTab(browser, {
    viewport: WIDE,
    timezoneId: 'Asia/Jakarta',
    httpCredentials,
    ...options,
  })
  opened.push(tab)
  onTestFailed(() => console.error('The browser reported:', tab.complaints))
  tab.page.setDefaultTimeout(WAIT_MS)
  await tab.page.goto(new URL(address, cluster.url('n1')).href)
  return tab
}

const rows = (page: Page) => page.locator('#events > li')
const field = (page: Page) => page.getByRole('combobox', { name: 'Search' })
const button = (page: Page, name: string) => page.getByRole('button', { name, exact: true })
const parameter = (page: Page, name: string) => new URL(page.url()).searchParams.get(name)
const says = (page: Page, selector: string) =>
  expect.poll(() => page.locator(selector).textContent())
const has = (text: string) => (event: LogEvent) =>
  JSON.stringify(event.payload).toLowerCase().includes(text)

async function search(page: Page, text: string): Promise<void> {
  await field(page).fill(text)
  await field(page).press('Enter')
}

async function finds(page: Page, count: number): Promise<void> {
  await says(page, '#spoken').toMatch(
    new RegExp(`^${count.toLocaleString('en')} events?\\. Searched`),
  )
}

/** The total, and the newest of them as rows. */
async function shows(page: Page, expected: readonly LogEvent[], listed = 100): Promise<void> {
  await finds(page, expected.length)
  const times = () =>
    rows(page)
      .locator('time')
      .evaluateAll((all) => all.map((time) => time.getAttribute('datetime')))
  await expect.poll(times).toEqual(
    expected
      .toReversed()
      .slice(0, listed)
      .map(({ timestamp }) => timestamp),
  )
}

function inRange(page: Page): LogEvent[] {
  const [since, until] = ['since', 'until'].map((name) => Date.parse(parameter(page, name)!))
  return LOGS.filter(
    ({ timestamp }) => Date.parse(timestamp) >= since! && Date.parse(timestamp) < until!,
  )
}

describe('searching', () => {
  test('words, a phrase and a field narrow the list, and back and forward walk through the queries', async () => {
    const { page, complaints, requested } = await open(`/explore?${ALL_LOGS}`)
    const timeouts = LOGS.filter(has('timeout'))
    const errors = timeouts
      .filter(has('the card'))
      .filter(({ payload }) => payload.level === 'error')
    await shows(page, LOGS)

    await page.keyboard.press('/')
    await page.keyboard.type('TIMEOUT\n')
    await shows(page, timeouts)
    expect(await rows(page).first().locator('mark').first().textContent()).toMatch(/^timeout$/i)
    await search(page, 'TIMEOUT "the card" level:error')
    await shows(page, errors)

    await page.goBack()
    await shows(page, timeouts)
    expect(await field(page).inputValue()).toBe('TIMEOUT')
    await page.goForward()
    await page.reload()
    await shows(page, errors)
    await button(page, 'Remove contains the card').click()
    await shows(
      page,
      timeouts.filter(({ payload }) => payload.level === 'error'),
    )
    await field(page).press('Escape')
    await shows(page, LOGS)
    expect(new Set(requested.map((url) => new URL(url).port))).toEqual(
      new Set([`${cluster.ports.basePort}`]),
    )
    expect(complaints).toEqual([])
  })

  test.runIf(IS_FULL)(
    'a URL or a time is text, and a host with a port is found at the second try',
    async () => {
      const { page } = await open('/explore?utm_source=mail')

      for (const pasted of [PASTED, '12:30:05']) {
        await search(page, pasted)
        await finds(page, 1)
        expect(await page.locator('#chips .term').textContent()).toBe(`contains ${pasted}`)
        await says(page, '#second-try').toBe('')
      }
      await search(page, 'db1:5432')

      await says(page, '#second-try').toMatch(/searched again as plain text/)
      await finds(page, 1)
      expect(await rows(page).locator('mark').textContent()).toBe('db1:5432')
    },
  )

  test('a click on a value, a source or a topic filters by it', async () => {
    const { page } = await open(`/explore?${ALL_LOGS}&q=upstream`)
    let expected = LOGS.filter(has('upstream'))
    const { source } = expected.at(-1)!
    const click = async (value: string) => {
      await shows(page, expected)
      await rows(page).first().locator('summary').click()
      await rows(page).getByRole('button', { name: value, exact: true }).click()
    }

    await click('504')
    await click(source)
    expected = expected.filter((event) => event.source === source)
    await click('logs.gateway')

    await shows(page, expected)
    expect(Object.fromEntries(new URL(page.url()).searchParams)).toEqual({
      q: `upstream http.status:504 source:${source} topic:logs.gateway`,
      topic: 'logs.**',
      since: '6h',
    })
  })

  test.runIf(IS_FULL)(
    'Older goes on to the first match, and says that it is the first',
    async () => {
      const { page } = await open(`/explore?${ALL_LOGS}&q=provider:bayar`)
      const expected = LOGS.filter(has('bayar'))
      expect(expected.length).toBeGreaterThan(100)

      for (let listed = 100; listed < expected.length; listed += 100) {
        await shows(page, expected, listed)
        await button(page, 'Older').click()
      }

      await shows(page, expected, expected.length)
      await says(page, '#listed').toBe(`${expected.length} events listed. There are no older ones.`)
      expect(await button(page, 'Older').isVisible()).toBe(false)
    },
  )

  test.runIf(IS_FULL)('an event outside the time range is one click away', async () => {
    const { page } = await open('/explore?topic=old')

    await says(page, '#advice').toContain(
      'outside this time range, such as one from May 4, 2019 10:02:01.',
    )
    await button(page, 'Search all time').click()

    await finds(page, 1)
    await says(page, '#events time').toBe('May 4, 2019 10:02:01.000')
  })

  test('All time counts every event, in whatever order the timestamps came', async () => {
    const years = [2024, 2025, 2021, 2090, 1999, 2040, 2023]
    await publish(
      years.map((year) => ({
        topic: 'import',
        event_id: `${year}`,
        timestamp: `${year}-06-01T00:00:00Z`,
      })),
    )

    const { page } = await open('/explore?topic=import&since=all')

    await finds(page, years.length)
    expect(await rows(page).locator('.day').allTextContents()).toEqual(
      years
        .toSorted()
        .reverse()
        .map((year) => `Jun 1, ${year} `),
    )
  })

  test.runIf(IS_FULL)('an event from the future is listed and counted', async () => {
    const times = [0, 10 * 60_000, 10 ** 12].map((ms) => new Date(Date.now() + ms).toISOString())
    await publish(times.map((timestamp) => ({ topic: 'ahead', event_id: timestamp, timestamp })))

    const { page } = await open('/explore?topic=ahead')

    await finds(page, 3)
    await says(page, '#shown-range').toMatch(/, with 2 from the future$/)
    expect(await rows(page).count()).toBe(3)
  })

  test.each([
    ['severity:error', 'No event in a sample has the field severity. The nearest is level.'],
    ['http.status_code:504', 'has the field http.status_code. The nearest is http.status.'],
    ['provider:Bayar', 'provider has values such as "bayar".'],
    ['unheard', 'A wider time range would not help.'],
  ])('%s finds nothing, and the page says why', async (q, reason) => {
    const { page } = await open(`/explore?${ALL_LOGS}&q=${q}`)

    await says(page, '#advice').toContain(reason)
  })

  test.runIf(IS_FULL)('an empty result names the other shards', async () => {
    const { page } = await open('/explore')
    await page.route(/\/(events|histogram|fields)\?/, async (route) => {
      const response = await route.fetch()
      await route.fulfill({ response, headers: { ...response.headers(), 'sekali-shard': '1/3' } })
    })

    await search(page, 'unheard')

    await says(page, '#advice').toContain('This node has only shard 1 of 3 shards.')
  })

  test('a click in the list of fields includes or excludes a value, and one on its chip negates it', async () => {
    const { page } = await open(`/explore?${ALL_LOGS}&q=bayar OR upstream`)
    const either = LOGS.filter((event) => has('bayar')(event) || has('upstream')(event))
    const from = (host: string) => either.filter(({ source }) => source === host)
    const value = (host: string) =>
      page
        .locator('[data-field=host]')
        .getByRole('button', { name: `${host} ${from(host).length}` })
    await shows(page, either)

    await value('gateway-2').click()
    await shows(page, from('gateway-2'))
    expect(await field(page).inputValue()).toBe('(bayar OR upstream) host:gateway-2')
    await value('gateway-2').click()
    await shows(page, either)
    await button(page, 'Exclude host:payments-1').click()
    await shows(
      page,
      either.filter(({ source }) => source !== 'payments-1'),
    )
    await button(page, 'not host:payments-1').click()

    await shows(page, from('payments-1'))
  })

  test.runIf(IS_FULL)('the keyboard completes a field and its value', async () => {
    const { page, complaints } = await open(`/explore?${ALL_LOGS}`)
    const offers = () => expect.poll(() => page.locator('#suggestions .name').allTextContents())
    const press = async (...keys: string[]) => {
      for (const key of keys) await page.keyboard.press(key)
    }
    await shows(page, LOGS)

    await field(page).pressSequentially('level:error -stat')
    await offers().toEqual(['http.status:'])
    await press('Escape')
    await offers().toEqual([])
    await press('ArrowDown')
    await offers().toEqual(['http.status:'])
    await press('ArrowDown', 'Enter', '5')
    await offers().toEqual(['http.status:504'])
    await press('ArrowUp', 'Tab', 'Enter')

    await shows(page, LOGS.filter(has('bayar')))
    expect([parameter(page, 'q'), complaints]).toEqual(['level:error -http.status:504', []])
  })

  test('the page of the cluster leads here, from its search field and from a topic', async () => {
    const { page } = await open('/')

    await page.getByLabel('Text or field').fill('"from db1"')
    await page.keyboard.press('Enter')
    await finds(page, 1)
    await page.getByRole('link', { name: 'Cluster' }).click()
    await page.getByRole('link', { name: 'digits' }).click()

    await finds(page, 2)
  })
})

describe.runIf(IS_FULL)('the time range', () => {
  test('a drag over the histogram zooms into it, and Zoom out widens it again', async () => {
    const { page } = await open('/explore?topic=logs.**')
    await says(page, '#spoken').toContain('Searched')
    const { x, y, width } = (await page.getByRole('slider').boundingBox())!

    await page.mouse.move(x + 0.6 * width, y + 20)
    await page.mouse.down()
    await page.mouse.move(x + 0.4 * width, y + 300, { steps: 3 })
    const readout = await page.locator('#readout').textContent()
    await page.mouse.up()

    const zoomed = inRange(page)
    await shows(page, zoomed)
    expect(Date.parse(parameter(page, 'until')!) - Date.parse(parameter(page, 'since')!)).toBe(
      13 * 60_000,
    )
    expect(readout).toMatch(`${zoomed.length.toLocaleString('en')} events (`)
    await button(page, 'Zoom out').click()
    await shows(page, inRange(page))
    expect(inRange(page).length).toBeGreaterThan(2.5 * zoomed.length)
  })

  test('the keyboard alone selects intervals, zooms, and unfolds a row', async () => {
    const { page } = await open('/explore?topic=logs.**')
    await says(page, '#spoken').toContain('Searched')

    await button(page, 'Zoom out').focus()
    for (const key of ['Tab', 'Home', ...Array(9).fill('ArrowRight'), 'Shift+ArrowRight']) {
      await page.keyboard.press(key)
    }
    const spoken = await page.getByRole('slider').getAttribute('aria-valuetext')
    await page.keyboard.press('Enter')

    await shows(page, inRange(page))
    expect(spoken).toMatch(new RegExp(`^${inRange(page).length} events\\b`))
    expect(Date.parse(parameter(page, 'until')!) - Date.parse(parameter(page, 'since')!)).toBe(
      120_000,
    )
    for (const key of ['Tab', 'Enter', 'ArrowDown', 'Enter']) await page.keyboard.press(key)
    await says(page, '#events > li:nth-child(2) .envelope').toContain(
      inRange(page).at(-2)!.event_id,
    )
  })

  test('is typed in local time, and a reversed one is refused', async () => {
    const { page } = await open('/explore')

    await page.getByLabel('Time range').selectOption('custom')
    await page.getByLabel('From', { exact: true }).fill('2019-05-04T10:00')
    await page.getByLabel('To', { exact: true }).fill('2019-05-04T09:00')
    await button(page, 'Search').click()
    await says(page, '#error').toBe('The time range must end after it starts.')
    await page.getByLabel('To', { exact: true }).fill('2019-05-04T11:00')
    await page.keyboard.press('Enter')

    await finds(page, 1)
    expect(parameter(page, 'since')).toBe('2019-05-04T03:00:00Z')
  })
})

describe('payloads', () => {
  test('markup in keys, values, topics, sources and the address stays text, and can be filtered by', async () => {
    const query = new URLSearchParams({ q: `"${MARKUP}"`, topic: MARKUP, source: MARKUP })
    const { page, complaints } = await open(`/explore?${query}`)

    await rows(page).locator('summary').click()
    await page.locator('.json summary').click()
    await says(page, '.json pre').toContain(`"${MARKUP}": "${MARKUP}"`)
    expect(await page.locator('.payload :is(dt, dd)').allTextContents()).toEqual([
      MARKUP,
      MARKUP,
      'a "b"\n',
      'c\\ "d"\n',
    ])
    expect(await page.locator('img').count()).toBe(0)
    await page.locator('.payload .value').last().click()
    await expect.poll(() => page.locator('#chips li').count()).toBe(3)
    await field(page).press('Enter')
    await finds(page, 1)

    await page.goto(new URL(`/explore?${new URLSearchParams({ since: MARKUP })}`, page.url()).href)
    await says(page, '#error').toMatch(/^The start of the time range must be/)
    expect(await page.locator('img').count()).toBe(0)
    expect(complaints).toEqual([])
  })

  test('long numbers keep every digit, in the row and in the filter', async () => {
    const { page } = await open('/explore?topic=digits')
    await finds(page, 2)

    await rows(page)
      .filter({ hasText: 'n=12345678901234567891  price=1.10' })
      .locator('summary')
      .click()
    await button(page, '12345678901234567891').click()

    await finds(page, 1)
    expect(await field(page).inputValue()).toBe('n:12345678901234567891')
  })

  test.runIf(IS_FULL)(
    'a huge one is cut to what matches, and leads to the whole event',
    async () => {
      const { page } = await open('/explore?topic=huge&q=needle')

      await rows(page).locator('summary').click()
      await page.locator('.json summary').click()
      await page.locator('.json pre').waitFor()

      expect(await rows(page).locator('mark').allTextContents()).toEqual(['needle', 'needle'])
      await page.getByText('19,801 more fields are not shown.').waitFor()
      expect((await rows(page).textContent())!.length).toBeLessThan(60_000)
      const href = await page.getByRole('link', { name: 'Whole event' }).getAttribute('href')
      const whole = await page.request.get(new URL(href!, page.url()).href)
      expect((await whole.json()).events[0].payload.dump).toHaveLength(600_006)
    },
  )
})

describe.each(['light', 'dark'] as const)('in the %s', (colorScheme) => {
  test.each(volume([colorScheme === 'light' ? WIDE : NARROW], [WIDE, NARROW]))(
    'at $width px, axe finds no fault and nothing is too wide',
    async (viewport) => {
      const { page, complaints } = await open('/explore', {
        colorScheme,
        viewport,
        bypassCSP: true,
      })
      const check = (name: string) => checkLooks(page, `${name}-${colorScheme}-${viewport.width}`)

      await search(page, 'timeout')
      await says(page, '#spoken').toContain('Searched')
      await rows(page).filter({ hasText: 'Upstream' }).first().locator('summary').click()
      await page.locator('.envelope').waitFor()
      await check('found')

      await search(page, 'v'.repeat(300))
      await finds(page, 1)
      await rows(page).locator('summary').click()
      await page.locator('.json summary').click()
      await check('long')

      await search(page, 'severity:error')
      await says(page, '#advice').toContain('The nearest is level.')
      await check('empty')

      await search(page, 'level:error (timeout')
      await says(page, '#error').toContain('not closed')
      await check('wrong')

      await search(page, '')
      await page.getByLabel('Time range').selectOption('custom')
      await page.getByLabel('From', { exact: true }).fill('2999-01-01T00:00')
      await button(page, 'Search').click()
      await says(page, '#error').not.toBe('')
      await check('refused')
      expect(complaints).toEqual([])
    },
  )
})

describe.runIf(IS_FULL)('a search in progress', () => {
  /** Ends the first response of /histogram halfway, and holds the request for the rest. */
  async function halfway(page: Page): Promise<Route[]> {
    // Otherwise the page's own timeout would abort the held request, too.
    await page.evaluate('AbortSignal.timeout = () => new AbortController().signal')
    const held: Route[] = []
    await page.route('**/histogram?*q=order*', async (route) => {
      const url = route.request().url()
      if (url.includes('after=')) return void held.push(route)
      if (url.includes('until=9999')) return route.continue()
      const body = await (await route.fetch()).json()
      await route.fulfill({ json: { ...body, next: String(Math.floor(body.last_position / 2)) } })
    })
    await search(page, 'order')
    await expect.poll(() => held.length).toBe(1)
    return held
  }

  test('says how far it has come, stops and continues', async () => {
    const { page } = await open(`/explore?${ALL_LOGS}`)
    const held = await halfway(page)

    await says(page, '#progress').toMatch(/^Searched 50 % of 12,\d+ positions, back to 6,\d+ …$/)
    await says(page, '#total').toMatch(/ events so far$/)
    await button(page, 'Stop').click()
    await says(page, '#progress').toMatch(/^Stopped after 50 % of/)
    await button(page, 'Continue').click()
    await expect.poll(() => held.length).toBe(2)
    await held[1]!.continue()

    await says(page, '#progress').toMatch(/^Searched 12,\d+ positions in /)
  })

  test('is aborted by the next one', async () => {
    const { page } = await open(`/explore?${ALL_LOGS}`)
    const [held] = await halfway(page)
    const aborted = page.waitForEvent('requestfailed', (request) => request === held!.request())

    await search(page, 'bayar')

    expect((await aborted).failure()?.errorText).toBe('net::ERR_ABORTED')
    await shows(page, LOGS.filter(has('bayar')))
    await says(page, '#error').toBe('')
  })
})

describe('live', () => {
  const line = (topic: string, id: number, level = 'error') => ({
    topic,
    event_id: `${id}`,
    payload: { level, id },
  })

  test('adds matching events to rows and total, and waits while a row is open', async () => {
    await publish(line('live', 1))
    const { page, complaints } = await open('/explore?topic=live&q=level:error')
    await finds(page, 1)

    await button(page, 'Live').click()
    await publish([line('live', 2, 'info'), line('other', 3), line('live', 4)])
    await says(page, '#total').toBe('2 events')
    await rows(page).first().locator('summary').click()
    await says(page, '#progress').toBe('Live mode waits while a row is open.')
    await publish(line('live', 5))
    await rows(page).first().locator('summary').first().click()

    await says(page, '#total').toBe('3 events')
    expect(await page.locator('.preview').allTextContents()).toEqual(['id=5', 'id=4', 'id=1'])
    expect([parameter(page, 'live'), complaints]).toEqual(['1', []])
  })

  test.runIf(IS_FULL)('jumps to the newest events of a burst, and counts them all', async () => {
    const { page } = await open('/explore?topic=burst&live=1')
    await says(page, '#progress').toBe('Following new events.')

    await publish(Array.from({ length: 5_000 }, (_, id) => line('burst', id)))

    await says(page, '#total').toBe('5,000 events')
    await says(page, '#events > li:first-child').toContain('id=4999')
    await button(page, 'Older').click()
    await says(page, '#events > li:nth-child(200)').toContain('id=4800')
    expect(parameter(page, 'live')).toBeNull()
  })

  test('says when the node is away, and goes on when it is back', async () => {
    await publish(line('outage', 1))
    const { page } = await open('/explore?topic=outage&live=1')
    await says(page, '#progress').toBe('Following new events.')

    await cluster.kill('n1')
    await says(page, '#error').toBe('This node does not answer. Trying again …')
    expect(await rows(page).count()).toBe(1)
    await startNode()
    await publish(line('outage', 2))

    await says(page, '#total').toBe('2 events')
    await says(page, '#error').toBe('')
  })

  test.runIf(IS_FULL)('says when the node is frozen', async () => {
    const { page } = await open('/explore?topic=digits&live=1')
    await says(page, '#progress').toBe('Following new events.')

    cluster.signal('n1', 'SIGSTOP')
    try {
      await page.getByText('This node does not answer in time.').waitFor()
      expect(await page.locator('#progress').textContent()).not.toContain('Following')
    } finally {
      cluster.signal('n1', 'SIGCONT')
    }

    await says(page, '#progress').toBe('Following new events.')
  })

  test('a context and a download go on after an outage, whose banner then goes', async () => {
    const { page } = await open('/explore?topic=digits')
    await finds(page, 2)
    const outage = async (banner: string, act: () => Promise<void>) => {
      await page.route('**/events?*', (route) => route.abort())
      await act()
      await says(page, banner).toBe('This node does not answer. Trying again …')
      await page.unrouteAll()
      await says(page, banner).toBe('')
    }

    await page.getByText('Download', { exact: true }).click()
    await outage('#error', () => button(page, 'CSV').click())
    await says(page, '#shared').toBe('Downloaded 2 events.')
    await outage('#context-error', () =>
      page.getByRole('link', { name: 'Context' }).first().click(),
    )

    await expect.poll(() => page.locator('#neighbours > li').count()).toBe(2)
  })
})

test('a chart of p95 shows the slowest routes, merges none, and has a table that can be sorted', async () => {
  const routes = [...'abcdefgh'].map((name) => [`/api/v1/${name}`, 60, 30] as const)
  const all = [...routes, ['/api/v1/orders', 400, 22], ['/api/v2/orders', 15, 4_000]] as const
  await publish(
    all.flatMap(([route, length, ms]) =>
      Array.from({ length }, (_, place) => ({
        ...{ topic: 'routes', event_id: `${route} ${place}`, payload: { route, ms } },
        timestamp: new Date(Date.now() - (place / length) * 3_000_000),
      })),
    ),
  )
  const { page, complaints } = await open('/explore?topic=routes&of=ms', { bypassCSP: true })
  const first = '#split-rows tr:first-child'

  await button(page, 'Split by route').click()

  await says(page, '#split-note').toBe(
    '10 groups. The chart shows the 7 with the highest p95, and leaves out 3.',
  )
  await says(page, '#peak').toMatch(/0 to 4,000$/)
  await says(page, `${first} [data-series="0"]`).toBe('/api/v2/orders')
  const dots = await page.locator('#lines .points[data-series="0"]').getAttribute('d')
  expect(dots!.match(/M/g)).toHaveLength(15)
  await checkLooks(page, 'slow-route')
  await page.locator('#split-head').getByRole('button', { name: 'Events' }).click()
  await says(page, `${first} [data-series=rest]`).toBe('/api/v1/orders')
  await page.keyboard.press('Enter')
  await says(page, '[aria-sort=ascending]').toBe('Events')
  await says(page, `${first} th`).toBe('/api/v2/orders')
  expect(complaints).toEqual([])
})

test('the form keeps what was typed and a period in a repeated hour, and refuses half a date', async () => {
  const [since, until] = ['2026-10-25T01:20:00Z', '2026-10-25T01:40:00Z']
  const payload = { level: 'error', message: 'late word' }
  await publish({ topic: 'autumn', event_id: 'a', timestamp: since, payload })
  const address = `/explore?topic=autumn&since=${since}&until=${until}`
  const { page } = await open(address, { timezoneId: 'Europe/Berlin' })
  await says(page, '#shown-range').toMatch(/02:20 GMT\+1 to 02:40 GMT\+1$/)

  await field(page).pressSequentially('late')
  await page.keyboard.press('Escape')
  await page.locator('#legend button').click()
  expect(parameter(page, 'q')).toBe('late level:error')
  await search(page, 'word')
  expect([parameter(page, 'since'), parameter(page, 'until')]).toEqual([since, until])
  await page.getByLabel('From', { exact: true }).press('Backspace')
  await button(page, 'Search').click()

  await says(page, '#error').toBe('The start of the time range is incomplete.')
  expect(parameter(page, 'since')).toBe(since)
})

describe('refusals', () => {
  test('a query that does not parse, and is in no event, is shown with the place', async () => {
    const { page } = await open('/explore')

    await search(page, 'level:error (timeout OR')

    await says(page, '#error').toMatch(/^The query needs a word.*, at character 24\.$/)
    expect(await field(page).getAttribute('aria-invalid')).toBe('true')
    await search(page, 'level:error "timeout')
    await says(page, '#fault-place mark').toBe('"')
  })

  test.runIf(IS_FULL)('400 names the fault and marks the field', async () => {
    const { page } = await open('/explore?topic=a.**.b')

    await says(page, '#error').toMatch(/topic/)
    expect(await page.getByLabel('Topic or pattern').getAttribute('aria-invalid')).toBe('true')
  })

  test('403 asks for a topic that the client may read, and no topic means all of those', async () => {
    const { page } = await open('/explore?topic=**', {}, 'auditor')

    await says(page, '#error').toMatch(/auditor.* Enter a topic that you may read\.$/)
    await page.getByLabel('Topic or pattern').fill('')
    await page.keyboard.press('Enter')

    await finds(page, 1)
    await says(page, '#error').toBe('')
    await rows(page).locator('summary').click()
    const href = await page.getByRole('link', { name: 'Whole event' }).getAttribute('href')
    const whole = await page.request.get(new URL(href!, page.url()).href)
    expect((await whole.json()).events).toMatchObject([{ event_id: 'url' }])
  })

  test('401 offers to log in again, and the query survives that', async () => {
    const { page } = await open('/explore?topic=digits&live=1', {}, 'guest')
    await says(page, '#total').toBe('2 events')

    writeClients(['operator', 'auditor'])
    await says(page, '#error').toBe('The node does not accept your token any more. Log in again.')
    writeClients(['operator', 'auditor', 'guest'])
    const asGuest = { headers: { authorization: 'Bearer guest' } }
    await expect.poll(async () => (await fetch(page.url(), asGuest)).status).toBe(200)
    await button(page, 'Log in').click()

    await says(page, '#progress').toBe('Following new events.')
    await says(page, '#total').toBe('2 events')
  })

  test.runIf(IS_FULL)('429 is shown while the search waits, and then retried', async () => {
    const { page } = await open('/explore?topic=digits')
    await finds(page, 2)
    const json = { title: 'Overloaded', detail: 'too many searches' }
    await page.route('**/histogram?*', (route) =>
      route.fulfill({ status: 429, headers: { 'retry-after': '1' }, json }),
    )

    await search(page, '567891')
    await says(page, '#error').toBe('Overloaded: too many searches. Trying again …')
    await page.unrouteAll()

    await finds(page, 1)
  })
})

test.runIf(IS_FULL)(
  'a context that cannot be read says why, and no longer that it is loading',
  async () => {
    const { page } = await open('/explore?topic=audit&context=999999999')

    await page.locator('#context-error', { hasText: 'never given out' }).waitFor()

    expect(await page.locator('#context-about').textContent()).toBe('')
  },
)

test('live mode counts groups and patterns anew, and their markup stays text', async () => {
  const line = (event_id: string) => ({
    topic: 'grouped',
    event_id,
    payload: { message: `<b>job</b> ${event_id}`, kind: MARKUP },
  })
  await publish(line('1'))
  const { page, complaints } = await open('/explore?topic=grouped&by=kind&tab=patterns&live=1')
  await says(page, '#spoken').toBe('Following new events.')

  await publish(line('2'))

  await says(page, '#split-rows').toBe(`${MARKUP}2`)
  await says(page, '#pattern-rows td').toBe('2')
  await says(page, '#pattern-rows button').toBe('<b>job</b> <*>')
  await page.locator('#split-rows button').click()
  await page.locator('#events-tab').click()
  await expect.poll(() => rows(page).count()).toBe(2)
  expect(complaints).toEqual([])
})

test.runIf(IS_FULL)(
  'patterns and a copied link say that they lack the events of a clock that is ahead',
  async () => {
    await publish({ topic: 'early', event_id: 'e', timestamp: new Date(Date.now() + 3_600_000) })
    const { page } = await open('/explore?topic=early&tab=patterns')
    await finds(page, 1)

    await button(page, 'Copy link').click()

    await says(page, '#shown-range').toContain('1 from the future that no group or pattern counts')
    await says(page, '#shared').toContain('leaves out the events from the future')
  },
)

test.runIf(IS_FULL)('a download says so if the browser cannot keep all digits', async () => {
  const { page } = await open('/explore?topic=digits')
  await finds(page, 2)
  await page.evaluate('delete JSON.rawJSON')

  await page.getByText('Download', { exact: true }).click()
  await button(page, 'NDJSON').click()

  await says(page, '#shared').toContain('Downloaded 2 events. This browser rounds')
})

test('among too many paths, the slow route is charted unless masking is switched off', async () => {
  const payloads = Array.from({ length: 2_400 }, (_, n) =>
    n < 50 ? { path: '/checkout', ms: 4_000 } : { path: `/users/${n}`, ms: n % 200 ? 30 : 5_000 },
  )
  const events = payloads.map((payload, n) => ({ topic: 'ids', event_id: `${n}`, payload }))
  while (events.length > 0) await publish(events.splice(0, 800))
  const { page } = await open('/explore?topic=ids&of=ms&by=path')

  await says(page, '#split-note').toContain('There are too many values')
  expect(await page.locator('#split-rows th').allTextContents()).toEqual([
    '/checkout',
    '/users/<*>',
  ])

  await page.getByLabel('Mask numbers and ids').uncheck()
  await says(page, '#split-note').toContain('There are too many groups')
  expect(parameter(page, 'mask')).toBe('false')
})

test.runIf(IS_FULL)(
  'a group whose value is cut within a character leads to its events',
  async () => {
    await publish(
      [`${'x'.repeat(299)}😀`, 'y'].map((k, n) => ({
        topic: 'cut',
        event_id: `${n}`,
        payload: { k },
      })),
    )
    const { page } = await open('/explore?topic=cut&by=k')

    await page.locator('#split-rows button').first().click()

    await finds(page, 1)
  },
)

test.runIf(IS_FULL)(
  'on the status page, an event that cannot be read hides only the arrival of its topic',
  async () => {
    const { page } = await open('/explore?topic=audit')
    await page.route(/\/events\?topic=audit/, (route) => route.abort())

    await page.getByRole('link', { name: 'Cluster' }).click()

    await says(page, '#topics li:has-text("audit") .hint').toBe('last arrival unknown')
    await says(page, '#topics li:has-text("digits") .hint').toMatch(/\d$/)
  },
)

test.runIf(IS_FULL)(
  'events without a level have one colour, also in a bar of their own',
  async () => {
    await publish([
      { topic: 'mixed', event_id: '1', timestamp: '2020-01-01T00:00:00Z' },
      { topic: 'mixed', event_id: '2', timestamp: '2020-02-01T00:00:00Z' },
      {
        topic: 'mixed',
        event_id: '3',
        timestamp: '2020-02-01T00:00:00Z',
        payload: { level: 'info' },
      },
    ])
    const { page } = await open('/explore?topic=mixed&since=all')
    const parts = page.locator('#bars [data-level=none]')
    await expect.poll(() => parts.count()).toBe(2)

    const [alone, stacked] = await parts.evaluateAll((all) =>
      all.map((part) => part.ownerDocument.defaultView.getComputedStyle(part).backgroundColor),
    )
    expect(alone).toBe(stacked)
  },
)
