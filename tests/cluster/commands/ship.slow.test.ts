// `sekali ship` with a real node: two ids that differ only in their checks never stand for each other.

import { once } from 'node:events'
import fs from 'node:fs'
import { createServer, request } from 'node:http'
import path from 'node:path'
import { expect, vi } from 'vitest'
import { test } from '../../fixture.ts'
import { run } from '../../programs.ts'

const SEKALI = path.join(import.meta.dirname, '../../../cluster/sekali.mjs')

test('a half line and its whole line are looked up, read, acked and erased apart', async ({
  newCluster,
  directory,
  teardown,
}) => {
  vi.stubEnv('XDG_STATE_HOME', directory)
  teardown.add(() => void vi.unstubAllEnvs())
  const cluster = await newCluster({ count: 1 })
  const sekali = cluster.client()
  const file = path.join(directory, 'app.log')
  const ship = async (text) => {
    fs.appendFileSync(file, text)
    const { code, output } = await run(process.execPath, [
      SEKALI,
      'ship',
      file,
      '--once',
      '--complete',
      '--nodes',
      cluster.urls[0],
    ])
    expect(code, output).toBe(0)
  }
  const post = (route, body) =>
    fetch(cluster.urls[0] + route, {
      method: 'POST',
      headers: { 'content-type': 'application/json' },
      body: JSON.stringify(body),
    })
  await ship('opened\ncard 4242')
  await ship(' declined\n')
  const ids = await Array.fromAsync(sekali.events(), ({ topic, event_id }) => ({ topic, event_id }))
  const [, half, whole] = ids
  const unknown = { ...half, event_id: half.event_id.replace(/.{8}$/, '00000000') }
  const textOf = async ({ event_id }) => (await sekali.get('logs', event_id))?.payload.line

  expect(half.event_id.slice(0, -8)).toBe(whole.event_id.slice(0, -8))
  expect((await sekali.seen([half, whole, unknown])).map(({ position }) => position)).toEqual([
    2,
    3,
    null,
  ])
  await post('/queue/consume', { topic: 'logs', max: 3 })
  const ack = async ({ event_id: id }) =>
    (await (await post('/queue/ack', { topic: 'logs', id })).json()).acked ?? []
  expect([await ack(unknown), await ack(whole), await ack(half)]).toEqual([[], [3], [2]])
  await sekali.retention.forget({ ids: [unknown] })
  expect([await textOf(unknown), await textOf(half)]).toEqual([undefined, 'card 4242'])
  await sekali.retention.forget({ ids: [half] })
  expect([await textOf(half), await textOf(whole)]).toEqual([undefined, 'card 4242 declined'])
})

test('a bare publish works behind a proxy that passes only publishes', async ({
  newCluster,
  directory,
  teardown,
}) => {
  const cluster = await newCluster({ count: 1 })
  const proxy = createServer((incoming, outgoing) => {
    if (incoming.url.split('?')[0] !== '/publish')
      return void outgoing.writeHead(404).end('not found')
    const { method, headers } = incoming
    const passed = request(cluster.urls[0] + incoming.url, { method, headers }, (response) =>
      response.pipe(outgoing.writeHead(response.statusCode, response.headers)),
    )
    incoming.pipe(passed.on('error', () => outgoing.destroy()))
  })
  await once(proxy.listen(0, '127.0.0.1'), 'listening')
  teardown.add(() => proxy.close())
  vi.stubEnv('XDG_STATE_HOME', directory)
  teardown.add(() => void vi.unstubAllEnvs())
  const file = path.join(directory, 'app.log')
  fs.writeFileSync(file, 'one\ntwo\n')
  const nodes = `http://127.0.0.1:${proxy.address().port}`

  const { code, output } = await run(process.execPath, [
    SEKALI,
    'publish',
    '--lines',
    file,
    '--nodes',
    nodes,
    '--deadline',
    '10',
  ])

  expect(code, output).toBe(0)
  const events = await Array.fromAsync(cluster.client().events({ consistency: 'linearizable' }))
  expect(events.map(({ payload }) => payload.line)).toEqual(['one', 'two'])
})
