// The package sekali-client as a user gets it: packed, installed into an empty project, and used there by each runtime.

import { readFileSync } from 'node:fs'
import path from 'node:path'
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest'
import { program as printed } from '../docs/pages.ts'
import { clusterOfFile } from '../fixture.ts'
import { Project, ROOT, tarball } from './project.ts'

const project = new Project()
const cluster = await clusterOfFile({ count: 1 })
const [url] = cluster.urls

beforeAll(async () => {
  await project.install(tarball('sekali-client'), 'bun', 'deno', 'esbuild', 'pino')
})

afterAll(() => project.remove())

const USE = `
  const sekali = new Sekali({ nodes: process.env.SEKALI_NODES })
  const topic = process.env.TOPIC
  const event = { topic, event_id: 'o-1', payload: { total: 42, id: 9007199254740993n } }
  const outcomes = (await Promise.all([event, { topic }].map((one) => sekali.publish(one)))).map(({ outcome }) => outcome)
  outcomes.push((await sekali.publish(event)).outcome)
  for await (const { payload } of sekali.follow({ topic, after: 0 })) {
    console.log(...outcomes, payload.id === event.payload.id ? payload.total : payload.id)
    break
  }
  const lock = await sekali.lock(topic)
  await new Promise((resolve) => sekali.work(topic, { concurrency: 2 }, resolve))
  await lock.release()
  sekali.topic(topic).recur('yearly', {}, { cron: '0 9 1 1 *', timeZone: 'Europe/Berlin' })
  for await (const _ of sekali.follow({ topic: 'sekali-recurring.' + topic + '.yearly', after: 0 })) break
  await sekali.close()`
const MODULES = {
  'use.mjs': `import { Sekali } from 'sekali-client'\n${USE}`,
  'use.cjs': `const { Sekali } = require('sekali-client')\nvoid (async () => {${USE}})()`,
}

test.each(Object.entries(MODULES))('%s publishes, follows, locks and works', async (file, text) => {
  project.write(file, text)

  expect(await use(process.execPath, [file])).toBe('accepted accepted duplicate 42\n')
})

test.each([
  ['bun', 'bin/bun.exe', ['run']],
  ['deno', 'bin.cjs', ['run', '--allow-all']],
])('%s does the same', async (name, file, args) => {
  project.write('use.mjs', MODULES['use.mjs'])

  expect(await use(project.program(name, file), [...args, 'use.mjs'])).toBe(
    'accepted accepted duplicate 42\n',
  )
})

test.each([
  ['esm', 'use.mjs'],
  ['cjs', 'use.cjs'],
])('so does a bundle of esbuild in the format %s', async (format, file) => {
  project.write(file, MODULES[file])
  const flags = [
    '--bundle',
    '--minify',
    '--platform=node',
    `--format=${format}`,
    `--outfile=out/${file}`,
  ]
  await project.run(project.program('.bin', 'esbuild'), [file, ...flags])

  expect(await use(process.execPath, [`out/${file}`])).toMatch(/ accepted duplicate 42\n$/)
})

test('so does Jest in a CommonJS project, with the setting of its page', async () => {
  const other = new Project()
  onTestFinished(() => other.remove())
  await other.install(tarball('sekali-client'), 'jest@30', '@babel/preset-env@7')
  other.write('package.json', '{}')
  other.write('jest.config.js', printed('client/README.md', 'jest.config.js'))
  other.write(
    'use.test.js',
    `const { Sekali } = require('sekali-client')\ntest('it works', async () => {${USE}}, 60_000)`,
  )

  const output = await other.run(process.execPath, [other.program('jest', 'bin/jest.js')], {
    SEKALI_NODES: url,
    TOPIC: 'jest',
  })

  expect(output).toContain('accepted accepted duplicate 42')
})

test('the logger of the manual names the job', async () => {
  project.write('logger.mjs', printed('docs/guides/workers.md', 'logger.mjs'))
  project.write(
    'logged.mjs',
    `import { Sekali } from 'sekali-client'
    import { logger } from './logger.mjs'
    const sekali = new Sekali({ nodes: process.env.SEKALI_NODES })
    const topic = sekali.topic(process.env.TOPIC)
    await topic.publish('i-1', {})
    await new Promise((resolve) => topic.work({ group: 'mailer' }, () => resolve(logger.info('sent'))))
    await sekali.close()`,
  )

  const line = await use(process.execPath, ['logged.mjs'])

  expect(JSON.parse(line)).toMatchObject({ job_id: 'i-1', job_group: 'mailer' })
})

test('TypeScript takes interfaces as payloads, and names the field of a wrong one', async () => {
  project.write(
    'typed.ts',
    `import { type JobHandler, messageOf, Sekali } from 'sekali-client'
    import { z } from 'zod'
    interface Mail { to: string }
    declare const mail: Mail, handler: JobHandler<Mail>, sekali: Sekali
    await sekali.publish({ topic: 'mails', payload: mail, timestamp: new Date(), run_at: null })
    sekali.work('mails', async () => ({ topic: 'sent', payload: mail }))
    sekali.topic<Mail>('mails').work({ group: 'g' }, handler)
    await handler(messageOf(mail), new AbortController())
    const invoices = sekali.topic('invoices', z.object({ amount: z.number(), due: z.coerce.date() }))
    for await (const { payload } of invoices.follow()) payload.due.getTime()
    await invoices.publish('1', { due: '' })
    invoices.work({ group: 'g' }, ({ payload }) => console.log(payload.amont))
    const wrong = { to: 1 }
    await sekali.topic<Mail>('mails').publish('1', wrong)`,
  )
  const compilerOptions = {
    strict: true,
    target: 'es2022',
    module: 'nodenext',
    noEmit: true,
    types: [],
  }
  project.write('typed.json', JSON.stringify({ compilerOptions, files: ['typed.ts'] }))
  const tsc = path.join(ROOT, 'node_modules', '.bin', 'tsc')

  const { message } = await project
    .run(process.execPath, [tsc, '-p', 'typed.json'])
    .catch((error) => error)

  expect(message.split(' error ').slice(1)).toEqual(
    ["'amount'", "'amont'", "'to'"].map((field) => expect.stringContaining(field)),
  )
})

async function use(program: string, args: readonly string[]): Promise<string> {
  const TOPIC = `t.${path.basename(program)}.${expect.getState().currentTestName!.replace(/\W+/g, '-')}`
  return project.run(program, args, { SEKALI_NODES: url, TOPIC })
}

test('TypeScript, strict, checks the types of the package and finds a mistake in their use', async () => {
  project.write(
    'use.ts',
    `import { PublishError, Sekali, type Published } from 'sekali-client'
    const sekali = new Sekali({ nodes: 'http://127.0.0.1:8001', outbox: 'outbox' })
    export const published: Published = await sekali.publish({ topic: 'orders', payload: { total: 42 } })
    for await (const event of sekali.events({ topic: 'orders' })) event.payload.total satisfies unknown
    export const isOurs = (error: unknown) => error instanceof PublishError && error.retryable
    // @ts-expect-error: the types must refuse a topic that is a number
    void sekali.publish({ topic: 42 })`,
  )
  const options = { strict: true, target: 'es2022', module: 'nodenext', noEmit: true, types: [] }
  project.write('tsconfig.json', JSON.stringify({ compilerOptions: options, files: ['use.ts'] }))
  const tsc = path.join(ROOT, 'node_modules', '.bin', 'tsc')

  expect(await project.run(process.execPath, [tsc, '-p', '.'])).toBe('')
})

test('its types show neither the quarantine nor what only the SDK gives to a worker', () => {
  const sdk = path.join(project.directory, 'node_modules', 'sekali-client', 'sdk')
  const types = ['call/ports.d.ts', 'work/worker.d.ts'].map((file) =>
    readFileSync(path.join(sdk, file), 'utf8'),
  )

  expect(types.join()).not.toMatch(/Quarantine|OtherShards/)
})

test('the first example of its page runs as it stands', async () => {
  const [, example] = /```ts\n(.*?)```/s.exec(
    readFileSync(path.join(ROOT, 'client/README.md'), 'utf8'),
  )!
  project.write('example.mjs', example!.replace('http://127.0.0.1:8001', url))

  expect(await use(process.execPath, ['example.mjs'])).toMatch(
    /^accepted\nduplicate\n\d+ \{ total: 42 \}\n$/,
  )
})

test('no link of its page leads out of the package', () => {
  const page = path.join(project.directory, 'node_modules', 'sekali-client', 'README.md')

  expect(readFileSync(page, 'utf8')).not.toContain('](../')
})

test('it installs at most four other packages, and 15 MB', async () => {
  const alone = new Project()
  onTestFinished(() => alone.remove())
  await alone.install(tarball('sekali-client'))

  const packages = await alone.run('npm', ['ls', '--all', '--parseable'])
  const [kilobytes] = (await alone.run('du', ['-sk', 'node_modules'])).split('\t')

  expect(packages.match(/node_modules/g)!.length).toBeLessThanOrEqual(1 + 4)
  expect(Number(kilobytes)).toBeLessThan(15 * 1024)
})
