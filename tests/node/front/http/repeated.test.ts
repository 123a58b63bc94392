// Requests with a head that the connection has sent before. Most of them skip node:http, but nobody may notice it.

import { Hono } from 'hono'
import { expect, onTestFinished, test } from 'vitest'
import type { Node } from '../../../../node/front/api.ts'
import type { Answer } from '../../../../node/front/http/answer.ts'
import { type Env, onGone } from '../../../../node/front/http/env.ts'
import { type HotRequest, hot } from '../../../../node/front/http/hot.ts'
import {
  createApiServer,
  SERVER_TIMES,
  type ServerTimes,
} from '../../../../node/front/http/server.ts'
import fc from '../../../properties.ts'
import { startNode, turnsUntil } from '../../harness.ts'
import { LOOPBACK, Wire } from './wire.ts'

/** More than the operating system keeps for a client that does not read. */
const LARGE_BYTES = 16_000_000

interface Seen {
  /** The request did not come through node:http. */
  readonly isDirect: boolean
  isGone: boolean
}

/** An app whose only route is hot. `isDirect`: the request did not come through Hono. */
function appOf(
  node: Node,
  handle: (path: string, isDirect: boolean, request: HotRequest) => Promise<Answer>,
): Hono<Env> {
  return new Hono<Env>().all('*', (c, next) => {
    c.set('node', node)
    c.set('need', 'nothing')
    let isDirect = false
    const answer = hot((request) => handle(c.req.path, isDirect, request))(c, next)
    isDirect = true
    return answer
  })
}

/**
 * A server that answers with the path and the body. While the gate is closed, answers wait. The answer to
 * `/nowhere` does not wait for the body.
 */
async function echo(times?: ServerTimes) {
  const { api } = await startNode()
  const calls: Seen[] = []
  let opened = Promise.withResolvers<void>()
  opened.resolve()
  const gate = {
    close: () => {
      opened = Promise.withResolvers()
    },
    open: () => opened.resolve(),
  }
  const app = appOf(api, async (path, isDirect, request) => {
    const seen = { isDirect, isGone: false }
    calls.push(seen)
    request.onGone(() => {
      seen.isGone = true
    })
    if (path === '/nowhere') return { status: 404, body: '<nowhere>' }
    const body = Buffer.from(await request.body()).toString()
    await opened.promise
    if (body === 'large') return { body: Buffer.alloc(LARGE_BYTES, '.') }
    return { body: `<${path} ${body}>` }
  })
  const server = createApiServer(api, app, 100, times)
  const port = await server.listen(LOOPBACK, 0)
  onTestFinished(() => server.close(0))
  return { api, server, port, calls, gate }
}

/** The server reads what is on its way. */
const turn = () => new Promise((resolve) => setImmediate(resolve))

const post = (body: string, path = '/publish', more = ''): string =>
  `POST ${path} HTTP/1.1\r\nHost: a\r\n${more}Content-Length: ${Buffer.byteLength(body)}\r\n\r\n${body}`

test('only a head that was accepted before goes directly to the app', async () => {
  const { port, calls, api } = await echo()
  const wire = new Wire(port)
  const ask = async (request: string, answer: string): Promise<boolean> => {
    wire.send(request)
    await wire.until(answer)
    return calls.at(-1)!.isDirect
  }

  expect(await ask(post('one'), '</publish one>')).toBe(false)
  expect(await ask(post('second'), '</publish second>')).toBe(true)
  expect(await ask(post('ü'), '</publish ü>')).toBe(true)
  expect(await ask(post('x', '/other'), '</other x>')).toBe(false)
  expect(await ask(post('y', '/other'), '</other y>')).toBe(true)
  expect(await ask(post('z', '/other', 'Authorization: Bearer b\r\n'), '</other z>')).toBe(false)
  expect(await ask('GET /get HTTP/1.1\r\nHost: a\r\n\r\n', '</get >')).toBe(false)
  expect(await ask('GET /get HTTP/1.1\r\nHost: a\r\n\r\n', '</get >')).toBe(false)
  expect(api.memory.bytes).toBe(0)
})

/** How a client sends one request: cut in two, joined with the next one, or before the last answer has come. */
const sending = fc.record({
  path: fc.constantFrom('/a', '/a', '/a', '/b'),
  body: fc.string({ maxLength: 30 }),
  cutAt: fc.nat(400).map((at) => (at < 120 ? at : null)),
  isJoined: fc.nat(4).map((number) => number === 0),
  waits: fc.nat(3).map((number) => number > 0),
})

test('however the bytes are cut, each request gets its own answer, in order', async () => {
  const { port, calls } = await echo()

  await fc.assert(
    fc.property(fc.array(sending, { minLength: 1, maxLength: 15 }), async (sendings) => {
      const wire = new Wire(port)
      const answers = sendings.map(({ path, body }, place) => `<${path} ${place}:${body}>`)
      let joined = ''
      for (const [place, { path, body, cutAt, isJoined, waits }] of sendings.entries()) {
        joined += post(`${place}:${body}`, path)
        if (isJoined && place < sendings.length - 1) continue
        const bytes = Buffer.from(joined)
        joined = ''
        const cut = cutAt === null ? bytes.length : cutAt % bytes.length
        for (const part of [bytes.subarray(0, cut), bytes.subarray(cut)]) {
          if (part.length > 0) wire.send(part)
          await turn()
        }
        if (waits) await wire.until(answers[place]!)
      }
      await wire.until(answers.at(-1)!)
      wire.hangUp()
      const bodies = wire.received.split(/HTTP\/1\.1 200 OK\r\n.*?\r\n\r\n/s)
      expect(bodies.slice(1)).toEqual(answers)
    }),
  )
  // About 80 on average, but it varies with the seed.
  expect(calls.filter(({ isDirect }) => isDirect).length).toBeGreaterThan(20)
})

/** A connection whose second request came directly to the app and has no answer yet. */
async function inWork({ port, calls, gate }: Awaited<ReturnType<typeof echo>>, body = 'second') {
  const wire = new Wire(port)
  wire.send(post('first'))
  await wire.until('first')
  gate.close()
  wire.send(post(body))
  await turnsUntil(() => calls.length === 2)
  return wire
}

test('a request in work is answered before the server closes, and its connection ends', async () => {
  const scene = await echo()
  const { server, port, calls, gate } = scene
  const wire = await inWork(scene)

  const closed = server.close(60_000)
  const late = new Wire(port)
  await late.untilClosed()
  gate.open()
  await closed
  await wire.untilClosed()

  expect(calls[1]!.isDirect).toBe(true)
  expect(wire.received).toContain('connection: close')
  expect(wire.received).toContain('second')
})

test('a route hears that the client has gone', async () => {
  const scene = await echo()
  const { calls, gate } = scene
  const wire = await inWork(scene)

  wire.hangUp()
  await turnsUntil(() => calls[1]!.isGone)
  gate.open()

  expect(calls.map(({ isDirect, isGone }) => [isDirect, isGone])).toEqual([
    [false, false],
    [true, true],
  ])
})

test('a request that waits for an earlier answer ends with its connection', async () => {
  const scene = await echo()
  const { port, calls, gate } = scene
  const gone = await inWork(scene)
  gone.send('GET /secret HTTP/1.1\r\nHost: a\r\n\r\n')
  gone.hangUp()
  await turnsUntil(() => calls[1]!.isGone)

  // node:http gives the parser of the lost connection to this one.
  const other = new Wire(port)
  other.send(post('other'))
  await turnsUntil(() => calls.length === 3)
  gate.open()
  await other.until('other')

  expect(other.received).not.toContain('secret')
  expect(calls).toHaveLength(3)
})

test('a body never counts as a request, even if its head came in one packet with another request', async () => {
  const { port, calls } = await echo()
  const wire = new Wire(port)
  const inner = post('inner')
  const bodyBytes = 1_000
  const head = `POST /nowhere HTTP/1.1\r\nHost: a\r\nX-Long: ${'x'.repeat(99)}\r\nContent-Length: ${bodyBytes}\r\n\r\n`

  wire.send(post('first') + head)
  await wire.until('nowhere')
  // If the server took both heads for one request, it would expect the next one after these bytes.
  const before = bodyBytes - 'first'.length - head.length
  for (const part of ['.'.repeat(before), inner, '.'.repeat(bodyBytes - before - inner.length)]) {
    await turn()
    wire.send(part)
  }
  await turn()
  wire.send(post('last'))
  await wire.until('last')

  expect(wire.received).not.toContain('inner')
  expect(calls).toHaveLength(3)
})

test('a content length without digits is refused', async () => {
  const { port } = await echo()
  const wire = new Wire(port)
  wire.send(post('first'))
  await wire.until('first')

  wire.send('POST /publish HTTP/1.1\r\nHost: a\r\nContent-Length: \r\n\r\n')
  await wire.untilClosed()

  expect(wire.received).toContain('HTTP/1.1 400 ')
})

test('a client that does not read gets no second answer, and is disconnected', async () => {
  const { api, port, calls } = await echo({ ...SERVER_TIMES, stallTimeoutMs: 100 })
  const wire = new Wire(port)
  wire.send(post('first'))
  await wire.until('first')

  wire.stopReading()
  wire.send(post('large'))
  await turnsUntil(() => api.memory.bytes > LARGE_BYTES)
  wire.send(post('third'))
  await expect.poll(() => api.memory.bytes).toBe(0)

  expect(calls.map(({ isDirect, isGone }) => [isDirect, isGone])).toEqual([
    [false, false],
    [true, true],
  ])
})

test('a large answer is sent to its end before the server closes', async () => {
  const scene = await echo()
  const { server, gate } = scene
  const wire = await inWork(scene, 'large')

  const closed = server.close(60_000)
  gate.open()
  await closed
  await wire.untilClosed()

  expect(wire.received.length).toBeGreaterThan(LARGE_BYTES)
})

test('memory that a route takes after its client has gone is given back', async () => {
  const { api } = await startNode()
  const begun = Promise.withResolvers<void>()
  const held = Promise.withResolvers<void>()
  const app = new Hono<Env>().post('*', async (c) => {
    begun.resolve()
    await new Promise<void>((resolve) => onGone(c)(resolve))
    api.memory.of(c.env.outgoing).take(100)
    held.resolve()
    return c.json({})
  })
  const server = createApiServer(api, app, 100)
  onTestFinished(() => server.close(0))
  const wire = new Wire(await server.listen(LOOPBACK, 0))
  wire.send(post('first'))
  await begun.promise

  wire.hangUp()
  await held.promise
  await turnsUntil(() => api.memory.bytes === 0)
})
