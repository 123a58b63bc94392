// Runs the TypeScript examples of the guides as they are printed, against a real node.

import { EventEmitter, once } from 'node:events'
import { stripTypeScriptTypes } from 'node:module'
import { expect, onTestFinished } from 'vitest'
import { z } from 'zod'
import * as library from '../../client/index.ts'
import { clusterOfFile, test } from '../fixture.ts'
import { pages, program } from './pages.ts'

const GUIDE = 'docs/guides/from-bullmq-or-celery.md'
const WORKERS = 'docs/guides/workers.md'
const AsyncFunction = (async () => {}).constructor
const cluster = await clusterOfFile({ count: 1 })
const sekali = cluster.client()
const textOf = (page: string) => pages().find(({ file }) => file === page)!.text
const stored = (topic: string) => Array.fromAsync(sekali.events({ topic }))
const stateOf = async (topic: string, id: string) => (await sekali.queue.states(topic, id))[0]

/** `given` has the names that the code takes for granted. Returns the value of the expression `result`. */
function evaluate(code: string, given: object, result = '') {
  const client = cluster.client()
  onTestFinished(() => client.close())
  const body = stripTypeScriptTypes(code)
    .replaceAll(/^import (\w+) from/gm, 'import { default: $1 } from')
    .replaceAll(/^import (.+) from (.+)/gm, 'const $1 = await load($2)')
    .replace("const sekali = new Sekali({ nodes: 'http://127.0.0.1:8001' })", '')
  const load = (name: string) => (name === 'sekali-client' ? library : import(name))
  const scope = { sekali: client, load, ...given }
  return AsyncFunction(...Object.keys(scope), `${body}\nreturn ${result}`)(...Object.values(scope))
}

const run = (name: string, given = {}, result = '') => evaluate(program(GUIDE, name), given, result)

async function firstLineOf(code: string, given = {}) {
  const { promise, resolve } = Promise.withResolvers()
  await evaluate(code, { ...given, console: { log: (...words) => resolve(words) } })
  return promise
}

test.for([
  ['docs/guides/getting-started.md', [42]],
  ['docs/guides/workers.md', ['inv-17 is for 1200']],
])('the first example of %s works', async ([page, printed]) => {
  const [, code] = /^```ts.*?\n(.*?)^```/ms.exec(textOf(page))!

  expect(await firstLineOf(code)).toEqual(printed)
})

test('no example for users of BullMQ or Celery has more than 15 lines', () => {
  const examples = [...textOf(GUIDE).matchAll(/^```\w.*?\n(.*?)\n```/gms)].map(([, code]) => code)

  expect(examples.filter((code) => code.split('\n').length > 15)).toEqual([])
})

test('the example of a delay schedules its job', async () => {
  await evaluate(/^```ts\n(.*?)^```/ms.exec(textOf('docs/guides/jobs.md'))![1], {})

  expect((await sekali.get('reminders', 'trial-16')).run_at).toBeDefined()
})

test('the shared schema takes a null, and its topic builds the result of a chain', async () => {
  const receipts = await evaluate(program(WORKERS, 'shared.ts'), { z }, 'receipts')
  const invoices = sekali.topic('chained')
  await invoices.publish('inv-1', { amount: 5 })

  await evaluate(program(WORKERS, 'chain.ts'), { invoices, receipts })

  await expect.poll(() => stored('receipts')).toMatchObject([{ payload: { amount: 5 } }])
  expect(() => receipts.event({ amount: 5, note: null })).not.toThrow()
  await evaluate(program(WORKERS, 'handler.test.ts'), { receipts })
})

test('a moved reminder is scheduled only under its new id', async () => {
  await run('reminder.ts')

  expect(await stateOf('reminders', 'visit-17-v1')).toMatchObject({ state: 'done' })
  expect(await stateOf('reminders', 'visit-17-v2')).toMatchObject({ state: 'scheduled' })
})

test('the example of a recurring job begins its schedule', async () => {
  await evaluate(program('docs/guides/jobs.md', 'recurring.ts'), {})

  await expect
    .poll(() => stored('sekali-recurring.reports.daily'))
    .toMatchObject([{ payload: { cron: '0 9 * * 1-5', time_zone: 'Europe/Berlin' } }])
})

test('an urgent job runs beside a backlog that never ends', async () => {
  const bulk = { topic: 'mails.bulk' }
  await sekali.publish([...Array(100).fill(bulk), { topic: 'mails.urgent', event_id: 'reset' }])

  await run('urgent.ts', { send: () => bulk })

  await expect.poll(() => stateOf('mails.urgent', 'reset')).toMatchObject({ state: 'done' })
})

test('a busy tenant gets all free slots, and holds up no other', async () => {
  await sekali.publish(Array(20).fill({ topic: 'imports', source: 'busy' }))
  const { promise, resolve } = Promise.withResolvers()

  await run('tenants.ts', { runImport: ({ source }) => (source === 'busy' ? promise : undefined) })
  onTestFinished(() => resolve(undefined))

  await expect
    .poll(() => sekali.queue.groups({ topic: 'imports' }))
    .toMatchObject([{ held: 16, waiting: 4, done: 1 }])
})

test('a caller gets its result, also if it asks again', async () => {
  const render = ({ invoice }) => `/${invoice}.pdf`
  const renderAndWait = await run('result.ts', { render }, 'renderAndWait')

  for (const invoice of [1, 2, 1])
    expect(await renderAndWait(`pdf-${invoice}`, { invoice })).toBe(`/${invoice}.pdf`)
})

test('progress goes from 0 to 100', async () => {
  const progressOf = await run('progress.ts', { encode() {} }, 'progressOf')
  expect(await progressOf('v-1')).toBe(0)

  await sekali.publish({ topic: 'videos', event_id: 'v-1', payload: { parts: 4 } })

  await expect.poll(() => progressOf('v-1')).toBe(100)
})

test('a log line has the trace id of its job', async () => {
  expect(await firstLineOf(program(GUIDE, 'trace.ts'), { traceId: 'abc' })).toMatchObject([
    { trace_id: 'abc' },
  ])
})

test('a deploy gives a running job back without a failure', async () => {
  await sekali.publish({ topic: 'uploads', event_id: 'u-1' })
  const process = new EventEmitter()
  const fetch = (_, { signal }) => {
    process.emit('SIGTERM')
    return once(process, 'never', { signal })
  }
  const code = program(WORKERS, 'deploy.ts').replace(': 20', ': 0')

  await evaluate(`const invoices = sekali.topic('uploads')\n${code}`, { process, fetch })

  await expect.poll(() => stateOf('uploads', 'u-1')).toMatchObject({ state: 'waiting' })
  expect((await stateOf('uploads', 'u-1')).failures ?? 0).toBe(0)
})
