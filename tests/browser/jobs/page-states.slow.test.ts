// The page /jobs in Chromium, in front of a node without a socket, whose clock the test advances.

import { afterAll, expect, onTestFinished, test } from 'vitest'
import { readClients } from '../../../client/contract/files/clients-file.ts'
import { hashToken } from '../../../node/front/access/access.ts'
import { startNode, type TestNode } from '../../node/harness.ts'
import { launchBrowser, openTab } from '../browser.ts'
import { checkLooks } from '../looks.ts'

const MARKUP = '<img src=x onerror=alert(1)>'

const browser = await launchBrowser()
afterAll(() => browser.close())

async function call(node: TestNode, method: string, route: string, content = {}) {
  const reply = await node.request(`/queue/${route}`, {
    method,
    headers: { 'content-type': 'application/json' },
    body: JSON.stringify({ topic: 'jobs', ...content }),
  })
  expect(reply.status, reply.text).toBeLessThan(300)
  return reply.body
}

async function nodeWith(ids: string[], fields = {}) {
  const node = await startNode()
  await call(node, 'PUT', 'groups', { max_deliveries: 1 })
  const events = ids.map((event_id) => ({ topic: 'jobs', event_id, ...fields }))
  while (events.length > 0) await node.publish(events.splice(0, 1_000))
  return node
}

async function kill(node: TestNode, max: number, reason: string) {
  await call(node, 'POST', 'nack', {
    token: (await call(node, 'POST', 'consume', { max })).token,
    reason,
  })
}

const numbered = (length: number) => Array.from({ length }, (_, at) => `job${at}`)
const figuresOf = async (node: TestNode) => (await node.request('/queue/groups')).body.groups[0]

async function show(node: TestNode, query: string, extraHTTPHeaders = {}) {
  const { page, complaints } = await openTab(browser, { bypassCSP: true, extraHTTPHeaders })
  onTestFinished(() => page.context().close())
  await page.route('**/*', async (route) => {
    const request = route.request()
    const { pathname, search, host } = new URL(request.url())
    const { status, headers, text } = await node.request(pathname + search, {
      method: request.method(),
      headers: { ...request.headers(), host },
      body: request.postData(),
    })
    await route.fulfill({ status, headers: Object.fromEntries(headers), body: text })
  })
  await page.goto(`http://n1/jobs${query}`)
  return {
    page,
    complaints,
    sees: (text: string | RegExp) =>
      page.getByText(text).filter({ visible: true }).first().waitFor(),
    button: (name: string) => page.getByRole('button', { name, exact: true }),
    refresh: () => page.evaluate(() => document.dispatchEvent(new Event('visibilitychange'))),
  }
}

test('the focus stays with its button, or goes to the nearest link or heading', async () => {
  const node = await nodeWith(['a', 'b', 'c', 'd', 'e', 'f'])
  const { token } = await call(node, 'POST', 'consume', { max: 6 })
  await call(node, 'POST', 'nack', { token })
  const { page, button, refresh } = await show(node, '?topic=jobs&state=dead')
  const focus = () => expect.poll(() => page.locator(':focus').allTextContents())
  const retryElsewhere = async (position: number, left: number) => {
    await call(node, 'POST', 'redrive', { positions: [position] })
    await refresh()
    await page.locator('#reasons').getByText(`Retry ${left}`).waitFor()
  }

  await button('Retry').nth(1).press('Enter')
  await focus().toEqual(['c'])
  await retryElsewhere(1, 4)
  await focus().toEqual(['c'])

  await button('Discard 4').first().focus()
  await retryElsewhere(3, 3)
  await focus().toEqual(['Discard 3'])

  await button('Retry 3').last().press('Enter')
  await focus().toEqual(['Cancel'])
  await retryElsewhere(4, 2)
  await page.keyboard.press('Escape')
  await focus().toEqual(['Retry 2'])

  await button('Discard').last().press('Enter')
  await page.locator('#yes:visible').press('Enter')
  await focus().toEqual(['e'])

  await button('Retry').press('Enter')
  await focus().toEqual(['Messages that are dead'])
})

test('an old backlog says that nothing is running, and shows its events as text', async () => {
  const node = await nodeWith(['a', 'b'], {
    source: MARKUP,
    payload: { to: MARKUP, text: 'x'.repeat(300) },
  })
  node.clock.advance(90_000)

  const { page, sees, button } = await show(node, '?topic=jobs')

  await sees('nothing is running')
  await sees(`from ${MARKUP}`)
  await sees(`{"to":"${MARKUP}"`)
  await checkLooks(page, 'jobs-stalled')
  await page.setViewportSize({ width: 360, height: 900 })
  await checkLooks(page, 'jobs-stalled-narrow')
  await button('Pause').click()
  await page.getByText('nothing is running').waitFor({ state: 'hidden' })
})

test('a client sees the payloads only of the topics that it may read or work on', async () => {
  const node = await nodeWith(['a'], { payload: { to: 'ayu' } })
  const rights = {
    reader: { read: ['jobs'] },
    worker: { work: ['jobs'] },
    observer: { may: ['observe'] },
  }
  const clients = Object.entries(rights).map(([name, right]) => ({
    name,
    tokens: [{ sha256: hashToken(name) }],
    ...right,
  }))
  node.api.access.replace(readClients(JSON.stringify({ clients })))

  for (const { name } of clients) {
    const { page, sees } = await show(node, '?topic=jobs', { authorization: `Bearer ${name}` })

    await sees(name === 'observer' ? 'you need the right read or work' : '{"to":"ayu"}')
    expect(await page.locator('[data-label="waiting"] a').textContent()).toBe('1')
    expect(await page.locator('#trouble').textContent()).toBe('')
  }
})

test('the link Logs finds the lines of a job in the topics that the client may read', async () => {
  const node = await nodeWith(['a'])
  await node.publish(
    ['logs.billing', 'audit'].map((topic) => ({
      ...{ topic, event_id: 'l-1' },
      payload: { message: `a line of ${topic}`, job_id: 'a' },
    })),
  )
  const clients = [{ name: 'ayu', tokens: [{ sha256: hashToken('t') }], read: ['jobs', 'logs.**'] }]
  node.api.access.replace(readClients(JSON.stringify({ clients })))
  const { page, sees } = await show(node, '?id=a', { authorization: 'Bearer t' })

  await page.getByRole('link', { name: 'Logs' }).click()

  await sees('a line of logs.billing')
  expect(await page.locator('body').innerText()).not.toMatch(/audit|may not/)
})

test.each([{}, { delay_sec: 600 }])(
  'a discarded job with %j does not look as if it had run',
  async (time) => {
    const node = await nodeWith(['a'], time)
    const { page, sees, button } = await show(node, '?id=a')

    await button('Discard').press('Enter')
    await page.locator('#yes:visible').press('Enter')

    await sees(/^discarded$/)
    expect(await page.locator('#messages .actions a').allTextContents()).toEqual(['Event', 'Logs'])
    expect(await page.locator(':focus').allTextContents()).toEqual(['default'])
    node.clock.advance(700_000)
    await node.publish([{ topic: 'jobs', event_id: 'b' }])
    await call(node, 'POST', 'consume')
    await page.getByRole('link', { name: 'default' }).click()
    await sees('Messages that are discarded')
    expect(await page.locator('#messages .badge').allTextContents()).toEqual(['discarded'])
    const counts = page.locator('[data-label="done"], [data-label="discarded"]')
    expect(await counts.allTextContents()).toEqual(['0', '1'])
  },
)

test('a job that ended before the upgrade is not called a success', async () => {
  const node = await startNode({ logFormatMax: 10 })
  await node.publish([{ topic: 'jobs', event_id: 'a' }])
  await call(node, 'POST', 'ack', { token: (await call(node, 'POST', 'consume')).token })

  const { page, sees } = await show(node, '?id=a')

  await sees('done or discarded')
  expect(await page.locator('#messages [data-tone="good"]').count()).toBe(0)
})

test('a discard of dead messages leaves those alone that somebody has redriven meanwhile', async () => {
  const node = await nodeWith([...'abcdefg'])
  await kill(node, 7, 'no such customer')
  const { page, sees, button } = await show(node, '?topic=jobs&state=dead')
  await button('Discard 7').first().click()
  await sees('Discard 7 dead messages')

  await call(node, 'POST', 'redrive')
  await page.locator('#yes').click()

  await sees('Discarded 0 of 7 messages. The others are no longer dead.')
  expect(await figuresOf(node)).toMatchObject({ waiting: 7 })
})

test('a discard of a job that a worker has just taken says that it is running', async () => {
  const node = await nodeWith(['a'])
  const { page, sees, button } = await show(node, '?id=a')
  await button('Discard').click()

  await call(node, 'POST', 'consume')
  await page.locator('#yes').click()

  await sees('Discarded 0 of 1 message. It is running.')
})

test('the page warns before it is left during a bulk action, and not after it', async () => {
  const node = await nodeWith(numbered(1_010))
  const { page, sees, button, complaints } = await show(node, '?topic=jobs')
  const second = Promise.withResolvers<void>()
  let parts = 0
  await page.route('**/queue/discard', async (route) => {
    if (++parts === 2) await second.promise
    await route.fallback()
  })
  await button('Discard 1,010').click()
  await page.locator('#yes').click()
  await sees('Discarding … 1,000 of 1,010 messages so far. Keep this page open.')

  const warning = page.waitForEvent('dialog')
  await page.getByRole('link', { name: 'Events' }).click({ noWaitAfter: true })
  expect((await warning).type()).toBe('beforeunload')
  second.resolve()

  await sees('Discarded 1,010 of 1,010 messages.')
  await page.reload()
  expect(complaints).toHaveLength(1)
})

test.each([
  ['goes on', 200, 'Discarded at least 10 of 1,010 messages. A response was lost.', 0],
  ['is refused', 403, 'Discarded at least 0 of 1,010 messages. This node answered', 10],
])(
  'after a lost response, the count of a discard that %s is a lower bound',
  async (_, status, text, waiting) => {
    const node = await nodeWith(numbered(1_010))
    const { page, sees, button } = await show(node, '?topic=jobs')
    let parts = 0
    await page.route('**/queue/discard', async (route) => {
      if (++parts > 1) return status === 200 ? route.fallback() : route.fulfill({ status })
      await call(node, 'POST', 'discard', route.request().postDataJSON())
      await route.abort()
    })

    await button('Discard 1,010').click()
    await page.locator('#yes').click()

    await sees(text)
    expect(await figuresOf(node)).toMatchObject({ waiting })
  },
)

test('a retry stops at the first part for which the group has no room, and says so', async () => {
  const node = await nodeWith(numbered(1_010))
  await kill(node, 1_000, 'HTTP 503')
  await kill(node, 10, 'HTTP 503')
  const { page, sees, button } = await show(node, '?topic=jobs&state=dead')
  let parts = 0
  await page.route('**/queue/redrive', (route) => {
    parts += 1
    return route.fulfill({ json: { status: 'ok', redriven: 7, stopped_early: true } })
  })

  await button('Retry 1,010').first().click()
  await page.locator('#yes').click()

  await sees('Retried 7 of 1,010 messages. The group is full.')
  expect(parts).toBe(1)
})

test('jobs that died with different status codes have different reasons', async () => {
  const node = await nodeWith(numbered(15))
  await kill(node, 9, 'HTTP 503')
  await kill(node, 6, 'HTTP 404')
  const { page, sees, button } = await show(node, '?topic=jobs')

  await button('Retry 6').click()
  await sees('Their reason is “HTTP 404”.')
  await page.locator('#yes').click()

  await expect.poll(() => page.locator('#reasons a').allTextContents()).toEqual(['HTTP 503'])
})

test('any source is found by a search or from a row, and its pages are full', async () => {
  const node = await nodeWith(['first'], { source: 'rare' })
  await node.publish([
    ...numbered(600).map((event_id, at) => ({ topic: 'jobs', event_id, source: `s${at % 10}` })),
    { topic: 'jobs', event_id: 'tomorrow', source: 'patient', delay_sec: 86_400 },
  ])
  const { page, sees, button } = await show(node, '?topic=jobs')
  const listed = () => expect.poll(() => page.locator('#messages a > bdi').allTextContents())

  await page.getByRole('link', { name: 'from s9' }).first().click()
  await sees('Messages that are waiting, from s9')
  await listed().toEqual(numbered(500).filter((id) => id.endsWith('9')))

  await page.getByLabel('The source of the jobs').fill('patient')
  await button('List').click()
  await sees('Messages that are scheduled, from patient')
  await listed().toEqual(['tomorrow'])
  await page.locator('#sources li', { hasText: 'patient' }).getByText('Discard all').click()
  await button('Discard 1').click()
  await sees('Discarded 1 of 1 message.')
})

test('a banner is painted over the rows, and a removed group loses its rows and buttons', async () => {
  const node = await nodeWith(numbered(50))
  const { page, sees, refresh } = await show(node, '?topic=jobs')
  await sees('job49')
  await page.route('**/queue/groups?*', (route) => route.abort())
  await refresh()
  await sees('This node does not answer')

  const topmost = await page.evaluate(() => {
    scrollTo(0, 1_000)
    const { x, y, width, height } = document.querySelector('#trouble').getBoundingClientRect()
    return document.elementFromPoint(x + width / 2, y + height / 2).id
  })
  expect(topmost).toBe('trouble')

  await node.request('/queue/groups?topic=jobs', { method: 'DELETE' })
  await page.unroute('**/queue/groups?*')
  await refresh()
  await sees('the group default does not exist')
  expect(await page.getByRole('button').allTextContents()).toEqual(['Find'])
})

test('a second stall shows as soon as the first', async () => {
  const { page, sees } = await show(await nodeWith(['a']), '')
  await page.clock.install()
  await page.reload()
  await sees('default')
  await page.clock.pauseAt(Date.now() + 1_000)
  let thaw = Promise.withResolvers<void>()
  await page.route('**/queue/groups?*', (route) => thaw.promise.then(() => route.fallback()))
  const banner = () => expect.poll(() => page.locator('#trouble').textContent())
  const stall = async () => {
    for (let second = 0; second < 8; second++) await page.clock.runFor(1_000)
    await banner().toContain('does not answer in time')
  }

  await stall()
  const first = thaw
  thaw = Promise.withResolvers()
  first.resolve()
  await banner().toBe('')

  await stall()
})

test('a search for an id finds the CloudEvents of all sources', async () => {
  const node = await nodeWith(['other'])
  for (const source of ['/shop', '/bank']) {
    const body = JSON.stringify({ specversion: '1.0', id: 'c-1', source, type: 'jobs' })
    const headers = { 'content-type': 'application/cloudevents+json' }
    await node.request('/publish', { method: 'POST', headers, body })
  }

  const { page, sees } = await show(node, '?id=c-1')

  await sees('from /shop')
  expect(await page.locator('#messages .badge').allTextContents()).toEqual(['waiting', 'waiting'])
  await (await show(node, '?id=c-2')).sees(/^No event that you may read has this id\.$/)
})

test('a token that may only read is offered no change', async () => {
  const node = await nodeWith([...'abcd'], { source: 'shop' })
  await kill(node, 2, 'no such customer')
  const clients = [
    { name: 'ayu', tokens: [{ sha256: hashToken('t') }], read: ['jobs'], may: ['observe'] },
  ]
  node.api.access.replace(readClients(JSON.stringify({ clients })))

  for (const [query, last, buttons] of [
    ['?topic=jobs', 'Why they died', ['Find', 'List']],
    ['?id=a', 'no such customer', ['Find']],
  ]) {
    const { page, sees } = await show(node, query, { authorization: 'Bearer t' })

    await sees(last)
    expect(await page.getByRole('button').allTextContents()).toEqual(buttons)
  }
})

test('a group over many topics says when it was counted', async () => {
  const node = await startNode()
  await node.publish(
    Array.from({ length: 600 }, (_, at) => ({ topic: `jobs.${at}`, event_id: 'a' })),
  )
  await call(node, 'PUT', 'groups', { topic: 'jobs.*' })

  const { sees } = await show(node, '')

  await sees(/counted .*\d\d:\d\d:\d\d/)
})

test('Pause does not create a group again that is removed just before it arrives', async () => {
  const node = await nodeWith(['a'])
  const { page, sees, button } = await show(node, '')
  await page.route('**/queue/groups', async (route) => {
    await node.request('/queue/groups?topic=jobs&group=default', { method: 'DELETE' })
    await route.fallback()
  })

  await button('Pause').click()

  await sees('was removed, or never created')
  expect((await node.request('/queue/groups')).body.groups).toEqual([])
})

test('a group is removed after a question that says what that drops', async () => {
  const node = await nodeWith(['a', 'b'])
  const { sees, button } = await show(node, '?topic=jobs')

  await button('Remove this group').click()
  await sees('its unfinished jobs (2 waiting)')
  await button('Cancel').click()
  await node.publish([{ topic: 'jobs', event_id: 'c' }])
  await button('Remove this group').click()
  await sees('its unfinished jobs (3 waiting)')
  await button('Remove').click()

  await sees('There is no consumer group')
  expect((await node.request('/queue/groups')).body.groups).toEqual([])
})

test('a fair group shows its largest sources as text, and one is listed and discarded', async () => {
  const source = `${MARKUP}&state=dead#`
  const node = await nodeWith(['held', 'a', 'b'], { source })
  await call(node, 'PUT', 'groups', { fair: true })
  await call(node, 'POST', 'consume', { visibility_timeout_sec: 3_600 })
  await node.publish([
    { topic: 'jobs', event_id: 'later', source, delay_sec: 3_600 },
    { topic: 'jobs', event_id: 'other', source: 'small' },
    { topic: 'jobs', event_id: 'nameless' },
  ])
  const { page, sees, button } = await show(node, '?topic=jobs')
  const listed = () => expect.poll(() => page.locator('#messages a > bdi').allTextContents())
  const largest = page.locator('#sources li').first()

  await sees('jobs · fair')
  await page.locator('#sources li', { hasText: 'no source' }).getByText('1 waiting').click()
  await listed().toEqual(['nameless'])
  await largest.getByText('2 waiting').click()
  await sees(`Messages that are waiting, from ${source}`)
  await listed().toEqual(['a', 'b'])
  await largest.waitFor()
  await checkLooks(page, 'jobs-sources')
  await page.setViewportSize({ width: 360, height: 900 })
  await checkLooks(page, 'jobs-sources-narrow')
  await page.locator('#bulk').getByText('Discard all').click()
  await sees('Discard 2 waiting messages of the group default?')
  await button('Cancel').click()

  await largest.getByText('Discard all').click()
  await sees(`Their source is “${source}”.`)
  await button('Discard 3').click()

  await sees('Discarded 3 of 3 messages.')
  const { groups } = (await node.request('/queue/groups')).body
  expect(groups).toMatchObject([{ scheduled: 0, waiting: 2, held: 1 }])
  expect(await page.locator('img').count()).toBe(0)
})
