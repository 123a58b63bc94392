// Commands over two shards of two nodes each: they do the whole job, or fail, or name their part. The
// nodes run in this process. `orders` belongs to shard 0, and `mails` to shard 1.

import { execFile } from 'node:child_process'
import { once } from 'node:events'
import { createServer } from 'node:net'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import type { Shard } from '../../../client/contract/api/shards.ts'
import { scopeOf } from '../../../cluster/commands/common/shards.ts'
import { createApiServer } from '../../../node/front/http/server.ts'
import { startNodes, type TestNode } from '../../node/harness.ts'

const COMMAND = join(import.meta.dirname, '../../../cluster/sekali.mjs')
const places = { orders: 0, mails: 1 }

async function serve(node: TestNode): Promise<string> {
  const server = createApiServer(node.api, node.app, 100)
  onTestFinished(() => server.close(0))
  return `http://127.0.0.1:${await server.listen('127.0.0.1', 0)}`
}

async function start(shard?: Shard) {
  const nodes = await startNodes(2, { ...(shard && { shard }) })
  const urls = await Promise.all(nodes.map(serve))
  return { node: nodes[0]!, urls, list: urls.join() }
}

async function startShards() {
  const zero = await start({ number: 0, of: 2, places })
  const one = await start({ number: 1, of: 2, places })
  await zero.node.publish({ topic: 'orders.7', event_id: '1' })
  await one.node.publish({ topic: 'mails.7', event_id: '1' })
  return { zero, one, all: `${zero.list};${one.list}` }
}

function run(nodes: string, words: string, input = '') {
  return new Promise<{ code: unknown; stdout: string; stderr: string }>((resolve) => {
    const all = [COMMAND, ...words.split(' '), '--nodes', nodes]
    const child = execFile(process.execPath, all, (error, stdout, stderr) => {
      resolve({ code: error?.code ?? 0, stdout, stderr })
    })
    child.stdin!.end(input)
  })
}

async function chosen(nodes: string, topic?: string, shard?: string) {
  return (await scopeOf({ nodes, shard }, { topic })).shards.map(({ name }) => name)
}

test('a job goes to the shards that it concerns, or to the one that is asked for', async () => {
  const { one, all } = await startShards()

  expect(await chosen(all)).toEqual(['shard 0 of 2', 'shard 1 of 2'])
  for (const nodes of [all, one.list]) {
    expect(await chosen(nodes, 'mails.**')).toEqual(['shard 1 of 2'])
    expect(await chosen(nodes, '*.7', '1')).toEqual(['shard 1 of 2'])
  }
  expect(await chosen((await start()).list, '**', '0')).toEqual([null])
})

test('missing shards, a wrong order and mixed lists are refused', async () => {
  const { zero, one, all } = await startShards()
  const unsharded = await start()

  await expect(chosen(zero.list, '*.7')).rejects.toThrow('shard 0 of 2, but this concerns all')
  await expect(chosen(zero.list, 'mails')).rejects.toThrow('mails belongs to shard 1')
  await expect(chosen(all, 'mails', '0')).rejects.toThrow('mails belongs to shard 1')
  await expect(chosen(zero.list, '**', '1')).rejects.toThrow('--shard is 1, but')
  await expect(chosen(all, '**', '2')).rejects.toThrow('from 0 to 1')
  await expect(chosen(`${one.list};${zero.list}`)).rejects.toThrow('shard 1 of 2, not 0 of 2')
  await expect(chosen(`${all};${unsharded.list}`)).rejects.toThrow('shard 0 of 2, not 0 of 3')
  await expect(chosen(`${zero.list},${one.list}`, 'orders')).rejects.toThrow('Put a semicolon')
})

test('a cluster counts as a shard as soon as one of its nodes says so', async () => {
  const [before, after] = [await start(), await start({ number: 0, of: 3, places })]
  const restarting = `${before.urls[0]},${after.urls[1]}`

  await expect(chosen(restarting)).rejects.toThrow('shard 0 of 3, but this concerns all')
  expect(await chosen(restarting, '**', '0')).toEqual(['shard 0 of 3'])
})

test('a node that hangs does not stop the check, but some node must respond', async () => {
  const silent = createServer((socket) => socket.resume()).listen(0, '127.0.0.1')
  await once(silent, 'listening')
  const url = `http://127.0.0.1:${(silent.address() as { port: number }).port}`

  expect(await chosen(`${url},${(await start()).list}`)).toEqual([null])
  silent.close()
  await expect(chosen(url)).rejects.toThrow('no node answers')
})

test('with the nodes of one shard, no command reports the whole job', async () => {
  const { zero } = await startShards()
  const commands = [
    'forget *.7 --yes',
    'retention',
    'tail --existing',
    'search',
    'work *.7 --exec true',
    'compare',
    'check --ledger -',
  ]

  const results = await Promise.all(commands.map((words) => run(zero.list, words)))

  const refused = { code: 2, stdout: '', stderr: expect.stringContaining('--shard 0') }
  expect(results).toEqual(commands.map(() => refused))
})

test('`forget` and `retention` reach every shard, and name each', async () => {
  const { one, all } = await startShards()

  const [forgot, kept] = await Promise.all([
    run(all, 'forget *.7 --yes'),
    run(all, 'retention mails.** --max-age 30d --yes'),
  ])

  expect(forgot.stdout).toBe(
    [
      'shard 0 of 2: *.7 is forgotten up to position 1; it had 1 event left',
      'shard 0 of 2:   orders.7: 1 event',
      'shard 1 of 2: *.7 is forgotten up to position 1; it had 1 event left',
      'shard 1 of 2:   mails.7: 1 event\n',
    ].join('\n'),
  )
  expect((await one.node.request('/events/mails.7/1')).status).toBe(410)
  expect(kept.stdout).toMatch(/^(shard 1 of 2: \w+: +mails\.\*\*: .*\n){2}$/)
})

test('a rule that one shard refuses is set in none', async () => {
  const { all } = await startShards()
  await run(all, 'retention mails.** --max-age 3650d --yes')

  expect((await run(all, 'retention ** --max-age 30d --yes')).code).toBe(1)

  expect((await run(all, 'retention')).stdout).not.toContain('30 days')
})

test('`forget` succeeds if one shard has a match, and fails if none has', async () => {
  const { one, all } = await startShards()
  await one.node.publish({ topic: 'mails.8', event_id: '1', payload: { to: 'ana' } })
  const codeOf = async (words: string) => (await run(all, `forget ${words} --yes`)).code

  expect(await codeOf('--where to:ana')).toBe(0)
  expect((await one.node.request('/events/mails.8/1')).status).toBe(410)
  expect(await Promise.all(['--where to:ana', '*.8', '*.9'].map(codeOf))).toEqual([1, 0, 1])
})

test('`tail` says on standard error that it has missed events', async () => {
  const { one, all } = await startShards()
  await one.node.publish({ topic: 'mails.7', event_id: '2' })
  const init = { method: 'POST', headers: { 'content-type': 'application/json' } }
  await one.node.request('/forget', { ...init, body: '{"topic":"mails.7"}' })

  const { stdout, stderr } = await run(all, 'tail --existing --after 0:0,1:1')

  expect(stdout).toBe('1  orders.7  1  {}\n')
  expect(stderr).toContain('up to position 2 of shard 1, some may be missing')
})

test('`check` compares each shard with its own events of the ledger', async () => {
  const { all } = await startShards()
  const ledger = (position: number) =>
    [
      { ledger: 1 },
      {
        call: 1,
        at: 0,
        publish: ['orders.7', 'mails.7'].map((topic) => ({ topic, event_id: '1' })),
      },
      {
        return: 1,
        at: 1,
        node: 'n1',
        results: [1, position].map((at) => ({ outcome: 'accepted', position: at })),
      },
    ]
      .map((line) => `${JSON.stringify(line)}\n`)
      .join('')

  const [right, wrong] = await Promise.all(
    [1, 2].map((position) => run(all, 'check --ledger -', ledger(position))),
  )

  expect(right).toMatchObject({ code: 0, stdout: expect.stringMatching(/shard 1 of 2.*\nPROVED/s) })
  expect(wrong).toMatchObject({ code: 1, stdout: expect.stringContaining('DISPROVED') })
})

test('search and tail filter all shards, and a worker begins at a time', async () => {
  const { zero, one, all } = await startShards()
  const timestamp = '2020-01-01T00:00:00Z'
  const payload = { line: 'a "Disk"\tfull \u001b[2J' }
  await zero.node.publish({ topic: 'orders.7', event_id: '2', timestamp, source: 'm1', payload })
  await one.node.publish({
    topic: 'mails.7',
    event_id: '2',
    timestamp,
    payload: { disk: { n: 7 } },
  })
  await one.node.publish({ topic: 'mails.8', event_id: '1', timestamp })
  await one.node.publish({ topic: 'mails.8', event_id: '2', timestamp: '2021-01-01T00:00:00Z' })
  await one.node.publish({ topic: 'mails.8', event_id: '3', timestamp })
  const work = (since: string) => run(all, `work mails.8 --exec cat --count 1 --since ${since}`)

  const [text, nothing, tail, first] = await Promise.all([
    run(all, 'search disk'),
    run(all, 'search --where n:7'),
    run(all, 'tail --where disk.n:7 --since 2019-01-01 --count 1'),
    work('2020-06-01'),
  ])
  const restarted = await work('2020-07-01')

  expect(text.code).toBe(0)
  expect(text.stdout.trimEnd().split('\n').sort()).toEqual([
    `${timestamp}  mails.7  {"disk":{"n":7}}`,
    `${timestamp}  orders.7  m1  a "Disk"\tfull \\u{1b}[2J`,
  ])
  expect(nothing).toEqual({ code: 1, stdout: '', stderr: expect.stringContaining('whole path') })
  expect(tail.stdout).toBe('2  mails.7  2  {"disk":{"n":7}}\n')
  expect([first, restarted].map(({ stdout }) => JSON.parse(stdout).position)).toEqual([4, 5])
})
