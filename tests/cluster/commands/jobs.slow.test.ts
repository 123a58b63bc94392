// The commands with scheduled events, and with groups that an operator steers.

import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { writeFileSync } from 'node:fs'
import { createServer } from 'node:http'
import path from 'node:path'
import { afterAll, expect, onTestFinished, test } from 'vitest'
import { Sekali } from '../../../client/index.ts'
import { clusterOfFile, directoryOfFile } from '../../fixture.ts'

const directory = directoryOfFile()
const cluster = await clusterOfFile({ count: 1 })
const sekali = new Sekali({ nodes: cluster.urls })
afterAll(() => sekali.close())

function run(command, ...parameters) {
  const script = path.join(import.meta.dirname, `../../../cluster/commands/${command}.ts`)
  const child = spawn(process.execPath, [script, '--nodes', cluster.urls[0], ...parameters])
  onTestFinished(() => void child.kill('SIGKILL'))
  const printed = { stdout: '', stderr: '' }
  for (const name of ['stdout', 'stderr'])
    child[name].on('data', (text) => {
      printed[name] += text
    })
  return Object.assign(
    once(child, 'close').then(([code]) => ({ code, ...printed })),
    { printed },
  )
}

function fileWith(name, content) {
  writeFileSync(path.join(directory, name), content)
  return path.join(directory, name)
}

test('an export and an import keep run_at', async () => {
  await sekali.publish({ topic: 'exported', event_id: 'a', delay_sec: 9_000 })
  await sekali.queue.group('imported').setUp()
  const { run_at } = await sekali.get('exported', 'a')

  const { stdout } = await run('tail', 'exported', '--existing', '--json')
  const file = fileWith('export.ndjson', stdout.replace('"exported"', '"imported"'))
  const ledger = path.join(directory, 'ledger.ndjson')

  expect(await run('publish', '--ndjson', file, '--ledger', ledger)).toMatchObject({ code: 0 })
  expect(await sekali.queue.states('imported', 'a')).toMatchObject([
    { state: 'scheduled', due_at: run_at },
  ])
  expect(await run('check', '--ledger', ledger)).toMatchObject({ code: 0 })
})

const CLOUD_EVENT = { specversion: '1.0', id: '1', source: '/s', type: 'ways' }

test.each([
  ['/publish', 'application/cloudevents+json', { ...CLOUD_EVENT, delay_sec: 60 }],
  ['/publish?delay_sec=60', 'application/cloudevents+json', CLOUD_EVENT],
  ['/publish', 'application/json', { events: [{ topic: 'ways', event_id: '1' }], delay_sec: 60 }],
  ['/queue/publish?delay_sec=60', 'application/json', { topic: 'ways' }],
  ['/v1/lines?topic=ways&delay_sec=60', 'text/plain', 'a line'],
])('%s in %s refuses a time that it would not keep', async (route, type, body) => {
  const request = { method: 'POST', headers: { 'content-type': type }, body: JSON.stringify(body) }

  const response = await fetch(cluster.urls[0] + route, request)

  expect(response.ok).toBe(false)
  expect(await response.text()).toContain('delay_sec')
})

test('`work` says that its group is paused, and passes a replay on', async () => {
  const group = sekali.queue.group('replayed')
  await group.setUp({ paused: true })
  await sekali.publish({ topic: 'replayed', event_id: 'a' })
  await group.discard({ id: 'a' })
  await group.replay({ id: 'a', name: 'fix' })

  const worker = run('work', 'replayed', '--exec', 'cat', '--count', '1', '--order', 'none')
  await expect.poll(() => worker.printed.stderr).toContain('is paused')
  await group.resume()

  expect(JSON.parse((await worker).stdout)).toMatchObject({ id: 'a', replay: 'fix' })
})

test.each([
  ['hung', 'sleep 600', '1', /not done after 1 s/],
  ['killed', 'echo starting >&2; kill -9 $$', '600', /^the command ended with SIGKILL: starting$/],
  [
    'wordy',
    'seq 999 >&2; echo KeyError >&2; exit 3',
    '600',
    /^the command ended with code 3: .*KeyError$/s,
  ],
])('`work` stores why a %s command has failed', async (topic, command, seconds, reason) => {
  await sekali.publish({ topic, event_id: 'a' })

  const { code, stderr } = await run(
    'work',
    topic,
    '--exec',
    command,
    '--count',
    '1',
    '--max-seconds',
    seconds,
  )

  expect(code).toBe(1)
  expect(stderr).toContain(`message a of ${topic}, group default`)
  expect((await sekali.queue.states(topic, 'a'))[0].reason).toMatch(reason)
})

test.each(['work', 'push'])('a busy `%s` ends when its group is removed', async (topic) => {
  await sekali.publish({ topic })
  const server = createServer(async (_, response) => {
    await fetch(`${cluster.urls[0]}/queue/groups?topic=${topic}`, { method: 'DELETE' })
    response.end()
  }).listen(0, '127.0.0.1')
  onTestFinished(() => void server.close())
  await once(server, 'listening')
  const url = `http://127.0.0.1:${server.address().port}`
  const options = {
    work: ['--exec', `curl -s --noproxy '*' ${url}`],
    push: ['--group', 'default', '--url', url, '--secret-file', fileWith('secret', 'A'.repeat(32))],
  }

  expect(await run(topic, topic, ...options[topic])).toMatchObject({
    code: 1,
    stderr: expect.stringContaining('was removed'),
  })
  expect(await sekali.queue.groups({ topic })).toEqual([])
})
