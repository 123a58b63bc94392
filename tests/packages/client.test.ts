// The package sekali-client as a user gets it: packed, installed into an empty project, and used there by each runtime.

import { readFileSync } from 'node:fs'
import path from 'node:path'
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest'
import { clusterOfFile } from '../fixture.ts'
import { Project, ROOT, tarball } from './project.ts'

const NODE_VERSIONS = [20, 22, 24]

const project = new Project()
const cluster = await clusterOfFile({ count: 1 })
const [url] = cluster.urls

beforeAll(async () => {
  const runtimes = NODE_VERSIONS.map((version) => `node${version}@npm:node@${version}`)
  await project.install(tarball('sekali-client'), ...runtimes, 'bun', 'deno')
})

afterAll(() => project.remove())

const USE = `
  const sekali = new Sekali({ nodes: process.env.SEKALI_NODES })
  const topic = process.env.TOPIC
  const event = { topic, event_id: 'o-1', payload: { total: 42 } }
  const outcomes = (await Promise.all([event, { topic }].map((one) => sekali.publish(one)))).map(({ outcome }) => outcome)
  outcomes.push((await sekali.publish(event)).outcome)
  for await (const { payload } of sekali.follow({ topic, after: 0 })) {
    console.log(...outcomes, payload.total)
    break
  }
  const lock = await sekali.lock(topic)
  await new Promise((resolve) => sekali.work(topic, { concurrency: 2 }, resolve))
  await lock.release()
  await sekali.close()`
const MODULES = {
  'use.mjs': `import { Sekali } from 'sekali-client'\n${USE}`,
  'use.cjs': `const { Sekali } = require('sekali-client')\nvoid (async () => {${USE}})()`,
}

describe.each(Object.entries(MODULES))('%s publishes, follows, locks and works', (file, text) => {
  beforeAll(() => project.write(file, text))

  test.each(NODE_VERSIONS)('in Node.js %i', async (version) => {
    const node = project.program(`node${version}`, 'bin/node')

    expect(await use(node, [file])).toBe('accepted accepted duplicate 42\n')
  })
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
  const tsc = path.join(ROOT, 'node_modules', 'typescript', 'bin', 'tsc')

  expect(await project.run(process.execPath, [tsc, '-p', '.'])).toBe('')
})

test('its types show neither the quarantine nor what only the SDK gives to a worker', () => {
  const sdk = path.join(project.directory, 'node_modules', 'sekali-client', 'sdk')
  const types = ['call/ports.d.ts', 'work/work.d.ts'].map((file) =>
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

test('it installs at most three other packages, and 15 MB', async () => {
  const alone = new Project()
  onTestFinished(() => alone.remove())
  await alone.install(tarball('sekali-client'))

  const packages = await alone.run('npm', ['ls', '--all', '--parseable'])
  const [kilobytes] = (await alone.run('du', ['-sk', 'node_modules'])).split('\t')

  expect(packages.match(/node_modules/g)!.length).toBeLessThanOrEqual(1 + 3)
  expect(Number(kilobytes)).toBeLessThan(15 * 1024)
})
