// Copies rows of the explorer to the clipboard of a real browser, and pastes them into its search field: each must find its
// own event. `PASTES` says how many of each kind, and `LOG_FILES` names a folder of *.log files to take the lines from.

import { execFile } from 'node:child_process'
import { globSync, readFileSync, writeFileSync } from 'node:fs'
import { createRequire } from 'node:module'
import path from 'node:path'
import { promisify } from 'node:util'
import type { Browser, Page } from 'playwright-core'
import { afterAll, beforeAll, expect, test, vi } from 'vitest'
import { queryFault } from '../../client/contract/query/query.mjs'
import { enteredText, plainQuery } from '../../node/capabilities/page/explorer/second-try.mjs'
import { clusterOfFile, directoryOfFile } from '../fixture.ts'
import fc from '../properties.ts'
import { IS_FULL } from '../volume.ts'
import { launchBrowser, openTab } from './browser.ts'

const { LOG_FILES } = process.env
const PASTES = Number(process.env.PASTES ?? 30)
const SEKALI = path.join(import.meta.dirname, '../../cluster/sekali.mjs')
const WAIT_MS = 60_000
const ROWS_A_PAGE = 100
/** The search field takes a second for a row. Further rows are copied in the browser, and searched without it. */
const ROWS_IN_FIELD = 30

const FIELD_LIKE = [
  'connect to db1:5432 refused',
  'sync done status:ok retries:0',
  'worker started',
]
const LINES = [
  '2026-03-04 10:01:00,456 ERROR [pool-1] c.s.Pay: card declined (code:51\n\tat Pay.run(Pay.java:7)\n\tat Main.main(Main.java:3)',
  '2026-03-04T10:01:01Z level=warn msg="slow \\"query\\"" took=1.5s -v NOT OR',
  '2026-03-04 10:01:02 INFO Loaded C:\\Windows\\new folder\\ size:>big *:"x" ) 100%',
  '2026-03-04 10:01:03 INFO Grüße\u00a0aus İzmir \u202eשלום 😀 …  \x1b[31mred\x1b[0m',
  `2026-03-04 10:01:04 DEBUG ${Array.from({ length: 300 }, (_, place) => `w${place}`).join(' ')}`,
]

const directory = directoryOfFile()
const cluster = await clusterOfFile({ count: 1 })
let browser: Browser
let origin: string
let [lister, seeker]: Page[] = []
/** The query that the seeker has last listed events for. */
let asked = ''

beforeAll(async () => {
  browser = await launchBrowser()
  origin = new URL(cluster.url('n1')).origin
  await vi.waitFor(async () => expect((await fetch(`${origin}/readyz`)).ok).toBe(true), WAIT_MS)
  const permissions = ['clipboard-read', 'clipboard-write']
  lister = (await openTab(browser, { timezoneId: 'Asia/Kathmandu', permissions })).page
  seeker = await lister.context().newPage()
  seeker.on('request', (request) => {
    const { searchParams } = new URL(request.url())
    if (searchParams.has('min_position')) asked = searchParams.get('q') ?? ''
  })
  await seeker.goto(`${origin}/explore?since=all`)
})

afterAll(() => browser?.close())

async function publishLines(name: string, lines: readonly string[], ...options: string[]) {
  const file = path.join(directory, `${name}.log`)
  writeFileSync(file, `${lines.join('\n')}\n`)
  const all = [SEKALI, 'publish', '--lines', file, '--topic', name, ...options]
  const env = { ...process.env, SEKALI_NODES: origin, XDG_STATE_HOME: directory }
  await promisify(execFile)(process.execPath, all, { env })
}

/** Pastes what is on the clipboard. */
async function paste(position?: number) {
  const field = seeker!.locator('#q')
  await field.selectText()
  await seeker!.keyboard.press('Control+V')
  await seeker!.keyboard.press('Enter')
  const finds = async () => {
    await seeker!
      .locator('#spoken:not(:empty), #error:not(:empty)')
      .first()
      .waitFor({ state: 'attached' })
    const keys = await seeker!.evaluate<string[]>(
      `[...document.querySelectorAll('#events > li')].map((row) => row.dataset.key)`,
    )
    if (keys.some((key) => key.startsWith(`${position} `))) return true
    if (keys.length < ROWS_A_PAGE) return false
    const own = new URLSearchParams({ q: asked, after: `${position! - 1}`, limit: '1' })
    return (await (await fetch(`${origin}/events?${own}`)).json()).events[0]?.position === position
  }
  if (await finds())
    return (await seeker!.locator('#second-try').textContent()) ? 'second try' : 'query'
  const offer = seeker!.getByRole('button', { name: 'Search as plain text' })
  if (!(await offer.isVisible())) return 'lost'
  await offer.click()
  return (await finds()) ? 'click' : 'lost'
}

/** The page's two tries, with its own functions. */
async function pasteWithoutField(text: string, position: number) {
  const first = async (q: string, after: number | string) => {
    asked = q
    const query = new URLSearchParams({ q, after: `${after}`, limit: '1' })
    const { events, next } = await (await fetch(`${origin}/events?${query}`)).json()
    return events.length > 0 || next === null ? events[0]?.position : first(q, next)
  }
  const q = enteredText(text).trim().toWellFormed()
  const findsAny = queryFault(q) === null && (await first(q, 0)) !== undefined
  if (findsAny && (await first(q, position - 1)) === position) return 'query'
  const plain = plainQuery(q)
  if (plain === null || (await first(plain, position - 1)) !== position) return 'lost'
  return findsAny ? 'click' : 'second try'
}

const copy = (text: string) =>
  seeker!.evaluate(`navigator.clipboard.writeText(${JSON.stringify(text)})`)

/** Pastes each row whole, and then some of its words. Some rows are unfolded first. */
async function pasteRowsOf(topic: string, unfoldsEvery = 10): Promise<void> {
  await lister!.goto(`${origin}/explore?topic=${topic}&since=all`)
  for (const older = lister!.locator('#more'); ; await older.click()) {
    await lister!.locator('#spoken', { hasText: 'Searched' }).waitFor()
    if (!(await older.isVisible())) break
  }
  const outcomes = { whole: {}, words: {} }
  const lost: string[] = []
  const rows = await lister!.locator('#events > li').elementHandles()
  // Chromium lays out all visible rows for each copy.
  await lister!.locator('#events > li').evaluateAll((items) => {
    for (const item of items) item.style.display = 'none'
  })
  for (const [place, row] of rows.entries()) {
    const position = Number.parseInt((await row.getAttribute('data-key'))!, 10)
    await row.evaluate((item) => item.style.removeProperty('display'))
    if ((place + 1) % unfoldsEvery === 0) {
      await row.evaluate((item) => item.querySelector('time').click())
      await row.waitForSelector('.envelope')
    }
    await row.evaluate((item) => item.ownerDocument.getSelection().selectAllChildren(item))
    await lister!.keyboard.press('Control+C')
    const whole = await lister!.evaluate<string>('navigator.clipboard.readText()')
    await row.evaluate((item) => item.style.setProperty('display', 'none'))
    const words = whole.match(/\S+\s*/g)!
    const from = (place * 7) % Math.max(1, words.length - 3)
    const some = words.slice(from, from + 4 + (place % 5)).join('')
    for (const [kind, text] of Object.entries({ whole, words: some })) {
      const isInField = place < ROWS_IN_FIELD
      if (isInField && kind === 'words') await copy(text)
      const outcome = await (isInField ? paste(position) : pasteWithoutField(text, position))
      outcomes[kind][outcome] = (outcomes[kind][outcome] ?? 0) + 1
      if (outcome === 'lost' || (outcome === 'click' && kind === 'whole'))
        lost.push(`${text.slice(0, 600)}\nasked: ${asked}`)
    }
  }
  console.log(`${rows.length} rows of ${topic}:`, JSON.stringify(outcomes))
  expect(rows.length).toBeGreaterThan(0)
  expect(lost).toEqual([])
}

test('a line with words that look like fields is found at the second try, which the page names', async () => {
  await publishLines('app', FIELD_LIKE)
  const outcomes = []

  for (const [place, text] of [...FIELD_LIKE, 'db1:5432'].entries()) {
    await copy(text)
    outcomes.push([await paste(1 + (place % 3)), await seeker!.locator('#total').textContent()])
  }

  expect(outcomes).toEqual(
    ['second try', 'second try', 'query', 'second try'].map((outcome) => [outcome, '1 event']),
  )
})

test.runIf(IS_FULL)('a line that finds only another one as a query is one click away', async () => {
  await publishLines('shell', ['ran tar -x done', 'ran tar done'])

  await copy('ran tar -x done')

  expect(await paste(4)).toBe('click')
})

test('unfolded rows with odd keys, backslashes or an OR find their events', {
  timeout: WAIT_MS,
}, async () => {
  const payloads = [
    { 'two  spaces': 1, 'a\ttab': 2, 'a\nbreak': 3, 'no\u00a0break': 4, 'a\0nul': 5 },
    { text: 'before\\\0behind' },
    { text: 'either OR "before\\\\" OR neither' },
  ]
  const body = JSON.stringify(
    payloads.map((payload, place) => ({ topic: 'odd', event_id: `e${place}`, payload })),
  )
  await fetch(`${origin}/publish`, {
    method: 'POST',
    headers: { 'content-type': 'application/json' },
    body,
  })

  await pasteRowsOf('odd', 1)
})

test.runIf(IS_FULL)(
  'each row of a log line finds its event',
  { timeout: WAIT_MS + PASTES * 3_000 },
  async () => {
    const files = LOG_FILES === undefined ? [] : globSync(path.join(LOG_FILES, '*.log')).sort()
    if (files.length === 0) {
      await publishLines('lines.raw', LINES)
      await publishLines('lines.parsed', LINES, '--parse')
    }
    for (const [place, file] of files.entries()) {
      const all = readFileSync(file, 'utf8').trimEnd().split(/\r?\n/)
      const count = Math.floor((PASTES + place) / files.length)
      const lines = Array.from(
        { length: count },
        (_, at) => all[Math.floor((at * all.length) / count)]!,
      )
      // With --parse, a line in an unknown format of time would be refused, or join the line before.
      const parses = /Apache|Hadoop|Linux|Mac|OpenSSH|OpenStack|Windows|Zookeeper/.test(file)
      await publishLines(`lines.${place}`, lines, ...(parses ? ['--parse'] : []))
    }

    await pasteRowsOf('lines.*')
  },
)

test.runIf(IS_FULL)(
  'each row of a JSON payload finds its event',
  {
    timeout: WAIT_MS + PASTES * 3_000,
  },
  async () => {
    const hooks = createRequire(import.meta.url)('@octokit/webhooks-examples').flatMap(
      ({ examples }) => examples,
    )
    const unit = fc.constantFrom(
      ...'ab1 0.:="\\/(),-*[]{}\n\t\0é😀\u00a0\u2028…',
      ' OR ',
      'level',
      'msg',
    )
    const text = fc.oneof(fc.string({ unit }), fc.string({ unit: 'grapheme' }), fc.lorem())
    const key = fc.oneof(
      text,
      fc.constantFrom('level', 'msg', 'host', 'data', 'attributes', 'v4', '10'),
    )
    const values = [
      text,
      fc.integer(),
      fc.double({ noNaN: true }),
      fc.constantFrom(true, null, 'WARN', 50),
    ]
    const count = Math.min(hooks.length, Math.floor(PASTES / 4))
    const made = await fc.sample(fc.object({ key, values, maxDepth: 2 }), PASTES - count)
    const payloads = [
      ...Array.from({ length: count }, (_, at) => hooks[Math.floor((at * hooks.length) / count)]),
      ...made,
    ]
    const events = payloads.map((payload, place) => ({
      topic: 'json',
      event_id: `e${place}`,
      source: place % 2 === 0 ? `web-${place % 7}` : '',
      timestamp: new Date(Date.now() - place ** 3 * 70).toISOString().replace('.000Z', 'Z'),
      payload,
    }))
    const headers = { 'content-type': 'application/json' }
    const response = await fetch(`${origin}/publish`, {
      method: 'POST',
      headers,
      body: JSON.stringify(events),
    })
    expect(await response.json()).toMatchObject({ accepted: PASTES })

    await pasteRowsOf('json')
  },
)
