// `sekali queue`, with nodes that run in this process.

import { execFile } from 'node:child_process'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { createApiServer } from '../../../../node/front/http/server.ts'
import { oneInEachState, startJobs } from '../../../node/capabilities/queue/jobs.ts'

const COMMAND = join(import.meta.dirname, '../../../../cluster/sekali.mjs')

const run = (nodes, words, ...more) =>
  new Promise((resolve) => {
    const all = [COMMAND, 'queue', ...words.split(' '), ...more, '--nodes', nodes]
    execFile(process.execPath, all, (error, out, err) =>
      resolve(`${out}${err}exit ${error?.code ?? 0}`),
    )
  })

async function start(options = {}) {
  const jobs = await startJobs(options)
  const server = createApiServer(jobs.node.api, jobs.node.app, 100)
  onTestFinished(() => server.close(0))
  const url = `http://127.0.0.1:${await server.listen('127.0.0.1', 0)}`
  return { jobs, url, queue: (...words) => run(url, ...words) }
}

test('it shows groups, reasons and one event, and a reason stays text', async () => {
  const { jobs, queue } = await start()
  await oneInEachState(jobs)
  await jobs.fail({ mode: 'dead', reason: 'HTTP 503\n\u001b[2J' })

  expect(await queue('pause jobs')).toContain('default of jobs is paused')
  expect(await queue('list')).toMatch(/default of jobs +1 +1 +1 +1 +2 +1 +0 +0 s +paused\n/)
  expect(await queue('show jobs')).toContain('1 dead: no such customer\n1 dead: HTTP 503\n')
  expect(await queue('show jobs waiting')).toBe(
    'default of jobs: dead, 1 failure: HTTP 503\\u{a}\\u{1b}[2J\nexit 0',
  )
  expect(await queue('list jobs --state dead --limit 1 --json')).toMatch(
    /^\{.*"id":"dead".*\}\nthere are more/,
  )
  expect(await queue('resume jobs --group misspelt')).toMatch(/misspelt.*exit 1/s)
  await queue('resume jobs')
  expect(await jobs.figures()).toMatchObject({ paused: false })
})

test('one message is changed at once, and many only with --yes', async () => {
  const { jobs, queue } = await start()
  await oneInEachState(jobs)
  await jobs.fail({ mode: 'dead', reason: 'HTTP 503' })

  expect(await queue('retry jobs')).toContain('nothing was changed; add --yes to retry 2 messages')
  expect(await queue('discard jobs --state waiting --yes')).toBe('discarded 1 of 1 message\nexit 0')
  expect(await queue('discard jobs held')).toMatch(/it is held.*exit 1/s)
  await queue('retry jobs --yes --reason', 'HTTP 503')
  await queue('retry jobs scheduled')

  expect(await jobs.work()).toEqual(['waiting', 'scheduled'])
})

test('a group is removed only with --yes, after a preview of what that drops', async () => {
  const { jobs, queue } = await start()
  await oneInEachState(jobs)
  const drops =
    '(1 done) and its unfinished jobs (1 scheduled, 2 waiting, 1 held, 1 retrying, 1 dead)'

  expect(await queue('remove jobs')).toContain(`${drops}\nIts workers end.`)
  expect(await queue('remove jobs dead --yes')).toContain('remove does not take --id')
  expect(await queue('remove jobs --group misspelt --yes')).toMatch(/misspelt.*exit 1/s)
  expect(await queue('remove jobs --yes')).toBe(
    `default of jobs is removed, with its settings, its progress ${drops}\nexit 0`,
  )
  expect(await queue('list')).toBe('there is no such group\nexit 0')
})

test('a replay over two shards takes the matches that are done, once', async () => {
  const topics = ['orders', 'mails']
  const shards = []
  for (const [number, topic] of topics.entries()) {
    const shard = await start({ shard: { number, of: 2, places: { orders: 0, mails: 1 } } })
    const events = Array.from({ length: 2_400 }, (_, id) => [
      id,
      { topic, payload: { odd: id % 2 } },
    ])
    await shard.jobs.publish(Object.fromEntries(events))
    await shard.jobs.work({ topic: '*' })
    await shard.jobs.publish({ later: { topic, payload: { odd: 1 } } })
    shards.push(shard)
  }
  const replay = (...more) =>
    run(shards.map(({ url }) => url).join(';'), 'replay * --name fix --query odd:1', ...more)

  expect(await replay()).toMatch(/are not done: 1\n.*shard 1 of 2: .* replay 1,200 messages/s)
  for (const { jobs } of shards) await jobs.work({ topic: '*' })
  for (const count of [1_201, 0]) {
    expect(await replay('--yes')).toContain('exit 0')
    for (const { jobs } of shards) expect(await jobs.work({ topic: '*' })).toHaveLength(count)
  }
})

test('a replay undoes a discard only on request, and runs no cancelled job before its time', async () => {
  const { jobs, queue } = await start()
  await jobs.work()
  await jobs.publish({ now: {}, later: { run_at: '2099-01-01T00:00:00Z' } })
  for (const id of ['now', 'later']) await queue(`discard jobs ${id}`)

  const replay = 'replay jobs --name undo --query topic:jobs --yes'

  expect(await queue('show jobs now')).toBe('default of jobs: discarded\nexit 0')
  expect(await queue('list jobs --state discarded')).toMatch(
    /now {2}discarded\n.*later {2}discarded/,
  )
  expect(await queue('list jobs --state done')).toContain('no such message is done')
  expect(await queue(replay)).toContain('(--state discarded replays them): 1\nreplayed 0 of 0')
  expect(await queue(`${replay} --state discarded`)).toBe(
    'left out, because their run_at has not come: 1\nreplayed 1 of 1 message\nexit 0',
  )
  expect(await jobs.work()).toEqual(['now'])
})

test('two groups of one name are told apart by their patterns', async () => {
  const { jobs, queue } = await start()
  for (const topic of ['*', '**']) await jobs.setUp({ topic, group: 'g', allow_overlap: true })
  await jobs.publish({ one: {} })

  expect(await queue('discard jobs one --group g')).toMatch(/g of \*, g of \*\*.*exit 1/s)
  expect(await queue('discard jobs one --group', 'g of *')).toContain('discarded 1 of 1')
  expect(await jobs.work({ topic: '**', group: 'g' })).toEqual(['one'])
})

test.each([
  ['discard jobs.* one', 'instead of a pattern'],
  ['discard jobs --yes', 'say which messages'],
  ['retry jobs  --yes', '--id is empty'],
  ['retry jobs --since 1h', 'retry does not take --since'],
  ['retry jobs --state done', '--state must be one of dead, retrying, scheduled'],
  ['replay jobs --since 1h', 'give the replay a --name'],
])('%s is a usage error', async (words, message) => {
  expect(await run('no node is asked', words)).toMatch(new RegExp(`${message}.*exit 2`, 's'))
})

test('a replay since a time warns of the jobs that were scheduled into it, or includes them', async () => {
  const { jobs, queue } = await start()
  await jobs.publish({ old: {}, reminder: { delay_sec: 600 } })
  const since = jobs.inSeconds(300)
  await jobs.fallDue(600)
  await jobs.publish({ recent: {} })
  await jobs.work()
  const replay = `replay jobs --name fix --since ${since} --yes`

  expect(await queue(replay)).toContain('--include-scheduled replays them): 1')
  expect(await jobs.work()).toEqual(['recent'])
  await queue(replay, '--include-scheduled')
  expect(await jobs.work()).toEqual(['reminder'])
})

test('scheduled jobs are replayed in the order in which they became available', async () => {
  const { jobs, queue } = await start()
  await jobs.publish({ expire: { delay_sec: 600 } })
  jobs.node.clock.advance(300_000)
  const since = jobs.inSeconds(0)
  await jobs.publish({ remind: { delay_sec: 400 }, extend: {} })
  await jobs.fallDue(401)
  await jobs.publish({ renew: {} })
  const order = await jobs.work()

  await queue(`replay jobs --name fix --since ${since} --include-scheduled --yes`)

  expect([order, await jobs.work()]).toEqual(Array(2).fill(['extend', 'expire', 'remind', 'renew']))
})

test('it edits a group only in safe ways, and says when nothing is running', async () => {
  const { jobs, queue } = await start()
  await jobs.setUp()
  await jobs.publish({ a: {} })
  jobs.node.clock.advance(60_000)

  expect(await queue('set-up *')).toMatch(/overlaps.*--allow-overlap.*exit 1/s)
  expect(await queue('set-up jobs --order source')).toMatch(/--change-order.*exit 1/s)
  expect(await queue('set-up job --order source --change-order')).toContain('exit 1')
  expect(await queue('set-up jobs.** --allow-overlap')).toMatch(/is set up.*exit 0/s)
  await queue('set-up jobs --order source --change-order')
  expect(await jobs.figures()).toMatchObject({ order: 'source' })
  expect(await queue('list')).toContain('nothing is running')
})

test('it makes a group fair, and shows, lists and discards the jobs of one source', async () => {
  const { jobs, queue } = await start()
  const big = { source: 'big\u202e' }
  expect(await queue('set-up jobs --fair')).toBe('default of jobs is set up, and fair\nexit 0')
  await jobs.publish({ dead: big, retrying: big })
  await jobs.fail({ mode: 'dead' })
  await jobs.fail({ delay_sec: 3_600 })
  await jobs.publish({
    a: big,
    b: big,
    later: { ...big, delay_sec: 60 },
    c: { source: 's' },
    d: {},
  })
  await queue('set-up jobs')

  expect(await queue('show jobs')).toMatch(
    / fair\n.*source +waiting +held +retrying\n"big\\u\{202e\}" +2 +0 +1\n"s" +1 /s,
  )
  expect((await queue('list jobs --source', big.source)).match(/(?<=jobs {2})\w+/g)).toEqual(
    'retrying a b later dead'.split(' '),
  )
  expect(await queue('discard jobs --source', big.source)).toContain('--yes to discard 4 messages')
  expect(await queue('discard jobs --yes --source', '')).toMatch(/--source is empty.*exit 2/s)
  expect(await queue('discard jobs --yes --source', big.source)).toContain('discarded 4 of 4')
  expect(await queue('discard jobs --yes --state waiting --source', '')).toContain('1 of 1')
  expect(await queue('set-up job --no-fair')).toContain('exit 1')
  await queue('set-up jobs --no-fair')
  expect(await queue('list')).not.toContain('fair')
  expect([await jobs.work(), (await jobs.figures()).dead]).toEqual([['c'], 1])
})
