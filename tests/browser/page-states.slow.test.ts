// The page in a real browser, in states that a cluster is seldom in, or not for long: a store that differs, names that hold
// markup, a hidden tab. One node in this process answers the browser, without a socket; GET /overview is what a test says.

import axe from 'axe-core'
import type { Browser, BrowserContextOptions, Page } from 'playwright-core'
import { afterAll, afterEach, beforeAll, describe, expect, test } from 'vitest'
import type { Overview } from '../../client/contract/api/overview.ts'
import { readClients } from '../../client/contract/files/clients-file.ts'
import { hashToken } from '../../node/front/access/access.ts'
import { overview, report, node as row } from '../node/capabilities/page/status/samples.ts'
import { forget } from '../node/capabilities/retention/tools.ts'
import { startNode, type TestNode } from '../node/harness.ts'
import { IS_FULL, volume } from '../volume.ts'
import { launchBrowser, openTab, type Tab } from './browser.ts'

const ORIGIN = 'http://n2.test'
const WIDE = { width: 1_280, height: 900 }
const NARROW = { width: 360, height: 780 }
const MARKUP = '<img src=x onerror=alert(1)>'
const LONG = 'x'.repeat(255)

const NO_LEADER = overview({
  leader_id: null,
  nodes: [
    row('n1', { fresh: false, age_ms: 12_000 }),
    row('n2', { report: report({ role: 'preCandidate' }) }),
    row('n3', { fresh: false, linked: false, report: null, age_ms: null, digest_check: null }),
  ],
  leadership: [
    { term: 3, leader_id: 'n1', role: 'follower', age_ms: 60_000 },
    { term: 3, leader_id: null, role: 'preCandidate', age_ms: 11_500 },
  ],
})

const STRANGE = overview({
  nodes: [
    row('n1', { digest_check: { verdict: 'differs', index: 40, age_ms: 200 } }),
    row('n2', { report: report({ fsync: false }) }),
    row('n3', { report: report({ standing: 'suspect' }), lag: 12_345, url: 'javascript:alert(1)' }),
  ],
})

let browser: Browser
const opened: Tab[] = []

beforeAll(async () => {
  browser = await launchBrowser()
})

afterAll(() => browser?.close())

afterEach(async () => {
  await Promise.all(opened.splice(0).map(({ page }) => page.context().close()))
})

interface Shown extends Tab {
  readonly node: TestNode
  /** What GET /overview answers; null: no answer. */
  answer: Overview | null
}

/** The page at n2, which holds a few events. `prepare` comes before it is loaded. */
async function show(
  answer: Overview = overview(),
  options: BrowserContextOptions = { viewport: WIDE },
  prepare: (page: Page) => Promise<unknown> = async () => {},
): Promise<Shown> {
  const node = await startNode({ allowedHosts: ['n2.test'] })
  await node.publish([
    { topic: 'orders', event_id: 'o-1', payload: { digits: '#' } },
    { topic: 'orders.paid', event_id: 'p-1', source: 'till' },
    { topic: MARKUP, event_id: MARKUP, payload: { [MARKUP]: MARKUP } },
    { topic: LONG, event_id: LONG, source: LONG },
  ])
  const tab = await openTab(browser, options)
  opened.push(tab)
  const shown: Shown = { ...tab, node, answer }
  await tab.page.route('**/*', async (route) => {
    const request = route.request()
    const url = new URL(request.url())
    if (url.pathname === '/overview') {
      return shown.answer === null ? route.abort() : route.fulfill({ json: shown.answer })
    }
    const body = request.postData()
    const reply = await node.request(url.pathname + url.search, {
      method: request.method(),
      headers: { ...request.headers(), host: url.host },
      ...(body !== null && { body }),
    })
    await route.fulfill({
      status: reply.status,
      headers: Object.fromEntries(reply.headers),
      body: reply.text,
    })
  })
  await prepare(tab.page)
  await tab.page.goto(ORIGIN)
  await tab.page.locator('.node').first().waitFor()
  await tab.page.locator('.topics li').first().waitFor()
  return shown
}

const text = (page: Page, selector: string) => page.locator(selector).textContent()

describe('every state, light and dark, narrow and wide', () => {
  const states: [string, Overview][] = [
    ['all is well', overview()],
    ['no leader', NO_LEADER],
    ['what should not be', STRANGE],
  ]
  const looks = (['light', 'dark'] as const).flatMap((colorScheme) =>
    [WIDE, NARROW].map((viewport) => ({ colorScheme, viewport })),
  )
  const cases = states.flatMap(([name, state]) =>
    looks.map((look) => [name, look.colorScheme, look.viewport.width, state, look] as const),
  )

  // Every fifth case has another state and another look.
  test.each(cases.filter((_, place) => place % volume(5, 1) === 0))(
    '%s, %s, %d px: no fault that axe knows of, nothing too wide',
    async (...one) => {
      const [, , width, state, look] = one
      // axe misjudges the colours of an element that a refresh has replaced meanwhile.
      const stopRefresh = (page: Page) => page.addInitScript('window.setInterval = () => {}')
      const { page, complaints } = await show(state, { ...look, bypassCSP: true }, stopRefresh)
      await page.locator('#figures summary').click()

      await page.evaluate(axe.source)
      const result = (await page.evaluate('axe.run()')) as axe.AxeResults

      const faults = result.violations.map(({ id, nodes }) => [id, nodes.map(({ html }) => html)])
      expect(faults).toEqual([])
      expect(await page.evaluate('document.documentElement.scrollWidth')).toBe(width)
      expect(complaints).toEqual([])
    },
  )
})

describe('what users and peers say is text', () => {
  test('markup in a topic is shown, and does nothing', async () => {
    const { page, complaints } = await show()

    const href = await page.getByRole('link', { name: MARKUP }).getAttribute('href')

    expect(new URL(href!, ORIGIN).searchParams.get('topic')).toBe(MARKUP)
    expect(await page.locator('main img').count()).toBe(0)
    expect(complaints).toEqual([])
  })

  test('an URL that a peer tells is a link only if it leads to a page', async () => {
    const { page } = await show(STRANGE)

    const targets = await page
      .locator('.node a')
      .evaluateAll((links) => links.map((link) => link.getAttribute('href')))

    expect(targets).toEqual(['http://n1.test/'])
  })

  test('an event leads to itself as JSON, whatever it is called, a CloudEvent too', async () => {
    const { page, node } = await show()
    await node.publish(
      { specversion: '1.0', id: '..', source: '/till', type: 'paid', data: { total: 1 } },
      'application/cloudevents+json',
    )
    await page.goto(`${ORIGIN}/explore?topic=paid&since=all`)

    await page.locator('.events summary').click()
    await page.getByText('cloudevent', { exact: true }).waitFor()
    const href = await page.getByRole('link', { name: 'Whole event' }).getAttribute('href')

    const { body } = await node.request(`/${href}`)
    expect(body.events).toMatchObject([{ topic: 'paid', event_id: '..', cloudevent: true }])
  })
})

describe('by keyboard alone', () => {
  test('Tab reaches everything that can be used, in the order it is read', async () => {
    const { page } = await show()
    const name = `((at) => at.tagName + ' ' + (at.id || at.getAttribute('aria-label') || at.textContent.trim()).slice(0, 30))`
    const all = (await page.evaluate(
      `[...document.querySelectorAll('a[href], button:not([hidden]), input, summary')].map(${name})`,
    )) as string[]

    const reached: string[] = []
    for (const _ of all) {
      await page.keyboard.press('Tab')
      reached.push((await page.evaluate(`${name}(document.activeElement)`)) as string)
      expect(
        await page.evaluate(`getComputedStyle(document.activeElement).outlineStyle`),
        `the focus shows on ${reached.at(-1)}`,
      ).not.toBe('none')
    }

    expect(all.length).toBeGreaterThan(15)
    expect(reached).toEqual(all)
  })

  test('an id that was seen, and one that was not', async () => {
    const { page } = await show()

    await page.locator('#seen-topic').focus()
    await page.keyboard.type('orders')
    await page.keyboard.press('Tab')
    await page.keyboard.type('o-1')
    await page.keyboard.press('Enter')
    await page.getByText('Yes, at position 1.').waitFor()

    await page.keyboard.type('0')
    await page.keyboard.press('Enter')
    await page.getByText('No: this node has stored no event o-10 in orders.').waitFor()
    expect(await page.locator('#seen-answer').getAttribute('role')).toBe('status')
  })
})

test('an erased event is not called stored', async () => {
  const { page, node } = await show()
  for (const form of ['seen', 'send']) {
    await page.locator(`#${form}-topic`).fill('orders')
    await page.locator(`#${form}-id`).fill('o-1')
  }
  await page.getByRole('button', { name: 'Ask' }).click()
  const href = await page.getByRole('link', { name: 'Whole event' }).getAttribute('href')
  expect((await node.request(`/${href}`)).body.events).toMatchObject([{ event_id: 'o-1' }])

  await forget(node, { ids: [{ topic: 'orders', event_id: 'o-1' }] })
  await page.getByRole('button', { name: 'Ask' }).click()
  await page.getByRole('button', { name: 'Send' }).click()

  await page.getByText('No: it was deleted.').waitFor()
  await page.getByText('Duplicate of an event that was deleted').waitFor()
  expect((await node.request(`/${href}`)).body.events).toEqual([])
})

test('a missing right and a withdrawn token are refusals, and no outage', async () => {
  const extraHTTPHeaders = { authorization: 'Bearer t' }
  const { page, node } = await show(overview(), { extraHTTPHeaders })
  const grant = (token: string) => {
    const clients = [{ name: 'ayu', tokens: [{ sha256: hashToken(token) }], may: ['observe'] }]
    node.api.access.replace(readClients(JSON.stringify({ clients })))
  }

  grant('t')
  await page.getByText('To see the topics, you need the right to read all of them.').waitFor()
  grant('another')
  await page.route('**/overview', async (route) => {
    const { status, text } = await node.request('/overview', { headers: extraHTTPHeaders })
    await route.fulfill({ status, body: text })
  })

  await page.getByRole('heading', { name: 'n2 refuses the requests of this page.' }).waitFor()
  expect(await text(page, '#trouble')).toContain('Log in again.')
  expect(await page.getByRole('button', { name: 'Log in' }).isVisible()).toBe(true)
  expect(await page.locator('body').innerText()).not.toMatch(/no answer|not answer/i)
})

test('the forms say when the node does not answer them', async () => {
  const { page } = await show(overview(), {}, ({ clock }) => clock.install())
  await page.route(/\/(publish|seen)$/, () => {})

  for (const form of ['send', 'seen']) {
    await page.locator(`#${form}-topic`).fill('orders')
    await page.locator(`#${form}-id`).fill('o-1')
    await page.locator(`#${form}-id`).press('Enter')
  }
  await page.clock.runFor(4_000)

  const overdue = 'This node does not answer in time. Still waiting …'
  await expect.poll(() => text(page, '#send-answer')).toBe(`It may still be stored. ${overdue}`)
  expect(await text(page, '#seen-answer')).toBe(overdue)
})

test('the refusal of a second Kill leaves the card when the node is back', async () => {
  const control_url = `${ORIGIN}/control`
  const nodes = [row('n1'), row('n2'), row('n3', { fresh: false })]
  const shown = await show(overview({ control_url, nodes }))
  const { page } = shown
  const json = { error: 'n3 does not run' }
  await page.route('**/kill', (route) => route.fulfill({ status: 409, json }))

  await page.getByRole('button', { name: 'Kill n3' }).click()
  await page.getByText(json.error).waitFor()
  shown.answer = overview({ control_url })

  await page.getByText(json.error).waitFor({ state: 'detached' })
})

describe.runIf(IS_FULL)('time', () => {
  const asked = ({ requested }: Tab) => requested.filter((url) => url.endsWith('/overview')).length
  /** From now on, time passes in the page only in `clock.runFor()`, even if the machine is slow. */
  const stopClock = async ({ clock }: Page) => {
    const nowMs = Date.now()
    await clock.install({ time: nowMs })
    await clock.pauseAt(nowMs + 1_000)
  }

  test('a hidden page asks nothing, and at once when it is seen again', async () => {
    const shown = await show(overview(), {}, stopClock)
    const { page } = shown
    const hide = (hidden: boolean) =>
      page.evaluate(
        `Object.defineProperty(document, 'hidden', { value: ${hidden}, configurable: true })
         document.dispatchEvent(new Event('visibilitychange'))`,
      )

    await hide(true)
    const before = asked(shown)
    await page.clock.runFor(60_000)
    const whileHidden = asked(shown)
    const title = await page.title()
    shown.answer = null
    await hide(false)
    const awake = [await text(page, 'h1'), await text(page, '#liveness')]
    shown.answer = NO_LEADER
    await page.clock.runFor(500)
    await page.getByText('No leader: new events must wait.').waitFor()

    expect(whileHidden).toBe(before)
    expect(title).toBe('n2 sekali')
    expect(awake).toEqual(['n1 is the leader in term 3.', 'asking again']) // no blame for what nobody asked
    expect(asked(shown)).toBe(before + 2)
  })

  test('what is old is called old, while it waits for an answer', async () => {
    const shown = await show(overview(), {}, stopClock)
    const { page } = shown

    shown.answer = null
    await page.clock.runFor(34_500)

    expect(await text(page, 'h1')).toBe('n2 does not answer.')
    expect(await text(page, '#detail')).toContain('Its last answer came 34 s ago')
    expect(await text(page, '#liveness')).toBe('no answer for 34 s')
    expect(await page.locator('.node[data-fresh=yes]').count()).toBe(0)
    expect(await page.locator('.legend b').allTextContents()).toEqual(['–/s', '–/s'])
  })

  test('paused, it stands still and says so', async () => {
    const shown = await show(overview(), {}, stopClock)
    const { page } = shown

    await page.getByRole('button', { name: 'Pause' }).click()
    shown.answer = NO_LEADER
    await page.clock.runFor(5_500)
    const paused = [
      await text(page, 'h1'),
      await text(page, '#detail'),
      await text(page, '#liveness'),
    ]
    const trouble = await text(page, '.node:first-child .trouble')
    const pressed = await page.getByRole('button', { name: 'Pause' }).getAttribute('aria-pressed')
    await page.getByRole('button', { name: 'Pause' }).click()
    await page.getByText('No leader: new events must wait.').waitFor()

    expect(paused).toEqual([
      'n1 is the leader in term 3.',
      expect.stringMatching(/^Paused: .* 5 s ago/),
      'paused',
    ])
    expect(trouble).toBe('This is from 5 s ago.')
    expect(pressed).toBe('true')
  })

  test('nothing moves by itself', async () => {
    const { page } = await show()

    expect(await page.evaluate('document.getAnimations().length')).toBe(0)
  })
})

test('the chart says in words and in a table what it draws', async () => {
  const rates = {
    interval_ms: 1_000,
    age_ms: 0,
    accepted: [...Array(20).fill(50), null, ...Array(9).fill(200)],
    duplicates: [...Array(20).fill(5), null, ...Array(9).fill(20)],
  }
  const { page } = await show(overview({ rates }))

  const label = await page.getByRole('img').getAttribute('aria-label')
  await page.getByText('Show the numbers as a table').click()
  const cells = page.locator('#figures-rows tr')
  await cells.first().filter({ hasText: '200' }).waitFor()

  expect(label).toContain(
    'Accepted: 200 per second, at most 200 in the last two minutes. Duplicates: 20 per second.',
  )
  expect(await cells.nth(0).locator('td, th').allTextContents()).toEqual([
    '0 to 10',
    '200',
    '20',
    'n1',
  ])
  expect(await cells.nth(1).locator('td, th').allTextContents()).toEqual([
    '10 to 20',
    '50',
    '5',
    'n1',
  ])
  const bars = await page.locator('.chart path.accepted').getAttribute('d')
  expect(bars?.match(/v200h/g)).toHaveLength(9)
})
