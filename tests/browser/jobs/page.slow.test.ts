// The page /jobs in Chromium: with the application of the guide, with hostile texts, and with very many jobs.
// With `SCREENSHOTS=FOLDER`, `jobs-groups.png` is the README's picture.

import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { cpSync, mkdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs'
import { createServer } from 'node:http'
import path from 'node:path'
import { afterAll, afterEach, expect, vi } from 'vitest'
import { hashToken } from '../../../node/front/access/access.ts'
import { nodeOf } from '../../damage/last-copy.ts'
import { ROOT } from '../../docs/pages.ts'
import { test } from '../../fixture.ts'
import { IS_FULL } from '../../volume.ts'
import { launchBrowser, openTab } from '../browser.ts'
import { checkLooks } from '../looks.ts'

const EXAMPLE = path.join(ROOT, 'docs/examples/billing')
const WIDE = { width: 1280, height: 720 }
const LONG = { timeout: 600_000 }
const HOSTILE = '<img src=x onerror=alert(1)>&"\u202e'

const browser = await launchBrowser()
afterEach(() => Promise.all(browser.contexts().map((context) => context.close())))
afterAll(() => browser.close())

const until = (isSo) => vi.waitUntil(isSo, { timeout: 240_000, interval: 100 })
const press = (page, name) => page.getByRole('button', { name, exact: true }).first().click()
const follow = (page, name) => page.getByRole('link', { name, exact: true }).first().click()
const sees = (page, text) => page.getByText(text).filter({ visible: true }).first().waitFor()

async function checkBothLooks(page, name) {
  await page.setViewportSize({ width: 360, height: 900 })
  await page.emulateMedia({ colorScheme: 'dark' })
  await checkLooks(page, `jobs-${name}-narrow`)
  await page.setViewportSize(WIDE)
  await page.emulateMedia({ colorScheme: 'light' })
  await checkLooks(page, `jobs-${name}`)
}

/** Each message dies of its own id. */
async function kill(cluster, ids) {
  const sekali = cluster.client()
  const worker = sekali.work(
    'jobs',
    { concurrency: 200, maxDeliveries: 1, onError() {} },
    ({ id }) => {
      throw new Error(id)
    },
  )
  for (let first = 0; first < ids.length; first += 1_000)
    await Promise.all(
      ids
        .slice(first, first + 1_000)
        .map((event_id) => sekali.publish({ topic: 'jobs', event_id })),
    )
  const figures = async () => (await sekali.queue.groups({ topic: 'jobs' }))[0]
  await until(async () => (await figures())?.dead === ids.length)
  await worker.stop()
  return figures
}

test(
  'three clicks lead from an id to its traceback, and one retries it after the fix',
  LONG,
  async ({ directory, teardown }) => {
    const file = (name) => path.join(directory, name)
    cpSync(EXAMPLE, directory, { recursive: true })
    mkdirSync(file('node_modules'))
    symlinkSync(ROOT, file('node_modules/sekali'))
    const example = spawn(process.execPath, [file('run.ts')], {
      cwd: ROOT,
      stdio: ['ignore', 'pipe', 'inherit'],
    })
    teardown.add(() => example.kill() && once(example, 'close'))
    let output = ''
    example.stdout.on('data', (text) => {
      output += text
    })
    const mails = (kind) => output.split(`mails.${kind} to`).length - 1
    const [url] = await until(() => /http\S+/.exec(output))
    await until(() => mails('invoice') === 27)
    const { page, complaints } = await openTab(browser, { viewport: WIDE, bypassCSP: true })
    await page.goto(url)
    await page.locator('[data-label="dead"]').getByText('3').waitFor()
    await checkBothLooks(page, 'groups')

    await page.getByLabel('The id of a job').fill('evt_123')
    await press(page, 'Find')
    await sees(page, /^dead 2 failures.*KeyError: 'ID'/)
    await checkBothLooks(page, 'one')
    await follow(page, 'Logs')
    await page.locator('#events summary').first().click()
    await sees(page, /Traceback.*billing\.py.*KeyError/s)
    await checkLooks(page, 'jobs-traceback')

    writeFileSync(
      file('billing.py'),
      readFileSync(file('billing.py'), 'utf8').replace('"DE": 19', '"DE": 19, "ID": 11'),
    )
    await until(() => output.includes('billing.py has restarted'))
    await page.goBack()
    await press(page, 'Retry')
    await follow(page, 'Results')
    await sees(page, '1353')
    await page.locator('li summary', { hasText: 'mails.reminder' }).click()
    await sees(page.locator('.row-jobs'), 'scheduled')
    await checkLooks(page, 'jobs-results')
    await until(() => mails('invoice') === 28)

    await follow(page, 'mailer')
    await press(page, 'Pause')
    await sees(page, 'The group mailer is paused')
    await press(page, 'Run now')
    await page.locator('[data-label="waiting"]').getByText('1').waitFor()
    await checkBothLooks(page, 'scheduled')
    expect(mails('reminder')).toBe(0)
    await press(page, 'Resume')
    await until(() => mails('reminder') === 1)

    await follow(page, 'Jobs')
    await follow(page, 'billing')
    await sees(page, 'Why they died')
    await checkBothLooks(page, 'dead')
    await press(page, 'Retry 2')
    await press(page.getByRole('dialog'), 'Retry 2')
    await until(() => mails('invoice') === 30)
    expect(complaints).toEqual([])
  },
)

test.runIf(IS_FULL)(
  'many dead messages are grouped, texts stay text, and a button for many asks first',
  LONG,
  async ({ newCluster }) => {
    const cluster = await newCluster({ count: 1 })
    // Their different reasons fit into a group's half of REASONS_BYTES_MAX.
    const length = 80_000
    const count = length.toLocaleString('en')
    const figures = await kill(cluster, [
      HOSTILE,
      ...Array.from({ length }, (_, number) => `no customer ${number}`),
    ])
    const sekali = cluster.client()
    for (let number = 1; number < 1_000; number++) {
      await sekali.queue.group(`tenant.${number}`, HOSTILE).setUp()
      await sekali.publish({ topic: `tenant.${number}` })
    }
    const { page, complaints } = await openTab(browser)

    for (const [query, rows] of Object.entries({
      '': '#groups tr',
      '?topic=jobs': '#messages li',
    })) {
      await page.goto(`${cluster.urls[0]}/jobs${query}`, { waitUntil: 'commit' })
      const shownMs = await (
        await page.waitForFunction(
          (rows) => document.querySelector(rows) && performance.now(),
          rows,
        )
      ).jsonValue()
      console.log(`/jobs${query} has its first rows after ${Math.round(shownMs)} ms`)
      expect.soft(shownMs).toBeLessThan(1_000)
      await sees(page, HOSTILE)
      if (query !== '') continue
      await page.locator('#filter').fill('tenant.59')
      await sees(page, 'tenant.59')
    }
    await press(page, `Discard ${count}`)
    await sees(page, `Discard ${count} dead messages of the group default?`)
    await page.keyboard.press('Enter')
    await press(page, `Discard ${count}`)
    expect(await figures()).toMatchObject({ dead: length + 1 })
    await press(page.getByRole('dialog'), `Discard ${count}`)

    await sees(page, `Discarded ${count} of ${count} messages.`)
    expect(await figures()).toMatchObject({ dead: 1 })
    expect([await page.locator('img').count(), complaints]).toEqual([0, []])
  },
)

test('a button for many leaves out the messages that a worker takes while it asks', async ({
  newCluster,
}) => {
  const cluster = await newCluster({ count: 1 })
  const sekali = cluster.client()
  await sekali.queue.group('jobs').setUp()
  await sekali.publish(['a', 'b', 'c'].map((event_id) => ({ topic: 'jobs', event_id })))
  const { page } = await openTab(browser)
  await page.goto(`${cluster.urls[0]}/jobs?topic=jobs&state=waiting`)
  await press(page, 'Discard 3')
  await sees(page, 'Discard 3 waiting messages')
  await fetch(`${cluster.urls[0]}/queue/consume`, {
    method: 'POST',
    headers: { 'content-type': 'application/json' },
    body: JSON.stringify({ topic: 'jobs', max: 1 }),
  })

  await press(page.getByRole('dialog'), 'Discard 3')

  await sees(page, 'Discarded 2 of 3 messages. The others are no longer waiting.')
  expect(await sekali.queue.groups({ topic: 'jobs' })).toMatchObject([{ waiting: 0 }])
})

test(
  'a bulk discard goes on through a failover, and ends all of its messages',
  LONG,
  async ({ cluster }) => {
    const leader = await cluster.waitForAll()
    const watched = cluster.ids.find((id) => id !== leader)
    const sekali = cluster.client()
    await sekali.queue.group('jobs').setUp()
    for (const source of ['big', 'big', 'small', 'big'])
      await sekali.publish(Array.from({ length: 1_000 }, () => ({ topic: 'jobs', source })))
    const { page } = await openTab(browser)
    let parts = 0
    await page.route('**/queue/discard', async (route) => {
      if (++parts !== 2) return route.continue()
      // The leader dies with this part, and the page never learns what has become of it.
      await Promise.all([route.fetch(), cluster.kill(leader)])
      await route.abort()
    })
    await page.goto(`${cluster.url(watched)}/jobs?topic=jobs&state=waiting&source=big`)

    await page.locator('#bulk').getByText('Discard all').click()
    await press(page.getByRole('dialog'), 'Discard 3,000')

    await sees(page, /Discarded (at least 2,000|3,000) of 3,000 messages\./)
    expect(await sekali.queue.groups({ topic: 'jobs' })).toMatchObject([
      { waiting: 1_000, discarded: 3_000 },
    ])
    await page.locator('[data-label="discarded"]').getByText('3,000').waitFor()
  },
)

test('neither another website nor a reader can press a button, and the page names its shard', async ({
  newCluster,
  directory,
  teardown,
}) => {
  const cluster = await newCluster({ count: 1 })
  const { url, untilOk } = nodeOf(cluster, 'n1')
  const figures = await kill(cluster, ['evt_1'])
  const site = createServer((_, response) =>
    response
      .setHeader('content-type', 'text/html')
      .end(`<iframe src="${url}/jobs?topic=jobs"></iframe>`),
  )
  await once(site.listen(0, '127.0.0.1'), 'listening')
  teardown.add(() => site.close())
  const { page, complaints } = await openTab(browser, {
    httpCredentials: { username: 'ayu', password: 't' },
  })

  await page.goto(`http://127.0.0.1:${site.address().port}`)
  await page.evaluate((url) => {
    const init = {
      method: 'POST',
      headers: { 'content-type': 'application/json' },
      body: '{"topic":"jobs"}',
    }
    return Promise.allSettled(
      ['cors', 'no-cors'].map((mode) => fetch(`${url}/queue/redrive`, { ...init, mode })),
    )
  }, url)
  expect(complaints.join()).toContain('frame-ancestors')
  expect(await figures()).toMatchObject({ dead: 1 })

  const CLIENTS_FILE = path.join(directory, 'clients.json')
  writeFileSync(
    CLIENTS_FILE,
    JSON.stringify({
      clients: [{ name: 'ayu', tokens: [{ sha256: hashToken('t') }], read: ['jobs'] }],
    }),
  )
  await cluster.stop('n1')
  cluster.start('n1', { CLIENTS_FILE, SHARD: '0/2', SHARD_PLACES: 'jobs:0' })
  await untilOk('/readyz')
  await page.goto(`${url}/jobs?id=evt_2`)
  await sees(page, 'has this id in this shard')
  await follow(page, 'Jobs')
  await follow(page, 'default')
  await sees(page, 'you need the right work or observe')
  expect(await page.getByRole('button').allTextContents()).toEqual(['Find', 'List'])
})
