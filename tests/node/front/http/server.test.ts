// The listening side, byte by byte over real sockets: what is not HTTP, what is announced and not sent, what is asked
// before sending, and how it closes.

import { createHmac } from 'node:crypto'
import { describe, expect, onTestFinished, test } from 'vitest'
import {
  createApiServer,
  SERVER_TIMES,
  type ServerTimes,
} from '../../../../node/front/http/server.ts'
import { Descriptors } from '../../../../node/util/descriptors.ts'
import {
  type NodeOptions,
  startNode,
  startNodes,
  type TestNode,
  turnsUntil,
} from '../../harness.ts'
import { LOOPBACK, Wire } from './wire.ts'

async function listen(options: NodeOptions = {}, times?: ServerTimes, connectionsMax = 100) {
  const node = await startNode(options)
  const server = createApiServer(node.api, node.app, connectionsMax, times)
  const port = await server.listen(LOOPBACK, 0)
  onTestFinished(() => server.close(0))
  return { node, server, port }
}

const BODY = JSON.stringify({ topic: 'a', event_id: '1' })

const post = (headers: string, body = BODY): string =>
  `POST /publish HTTP/1.1\r\nHost: node\r\nContent-Type: application/json\r\n${headers}\r\n\r\n${body}`

const publishRequest = (body = BODY): string => post(`Content-Length: ${body.length}`, body)

const stored = (node: TestNode): number => node.backend.events.stats().unique

describe('what is not HTTP is refused, with a reason, and the connection closed', () => {
  test.each([
    ['length and chunked at once', post('Content-Length: 5\r\nTransfer-Encoding: chunked')],
    ['an obfuscated coding', post('Transfer-Encoding: chunked, identity')],
    ['a coding that is not chunked last', post('Transfer-Encoding: xchunked')],
    ['no Host', 'GET /stats HTTP/1.1\r\n\r\n'],
    ['two Hosts', 'GET /stats HTTP/1.1\r\nHost: a\r\nHost: b\r\n\r\n'],
    ['a bare LF', 'GET /stats HTTP/1.1\nHost: a\n\n'],
    ['NUL in a header', 'GET /stats HTTP/1.1\r\nHost: a\r\nX-A: b\0c\r\n\r\n'],
    ['space before the colon', 'GET /stats HTTP/1.1\r\nHost: a\r\nX-A : b\r\n\r\n'],
    ['a folded line', 'GET /stats HTTP/1.1\r\nHost: a\r\n folded\r\n\r\n'],
    ['two lengths', post('Content-Length: 5\r\nContent-Length: 6')],
    ['a length that is no number', post('Content-Length: 5x')],
    ['a backslash in the path', 'GET /stats\\x HTTP/1.1\r\nHost: a\r\n\r\n'],
    ['a Host with a path', 'GET /stats HTTP/1.1\r\nHost: a/b\r\n\r\n'],
    ['bytes of a TLS hello', '\x16\x03\x01\x02\x00\x01\x00\x01'],
  ])('%s', async (_, bytes) => {
    const { node, port } = await listen()
    const wire = new Wire(port)

    wire.send(bytes)
    await wire.untilClosed()

    expect(wire.received).toMatch(/^HTTP\/1\.1 400 /)
    expect(wire.received).toContain('"code":"malformed_request"')
    expect(wire.received).toContain('sekali-node: n1')
    expect(stored(node)).toBe(0)
  })

  test('headers above the limit', async () => {
    const { port } = await listen()
    const wire = new Wire(port)

    wire.send(`GET /stats HTTP/1.1\r\nHost: a\r\nX-A: ${'x'.repeat(20_000)}\r\n\r\n`)
    await wire.untilClosed()

    expect(wire.received).toMatch(/^HTTP\/1\.1 431 /)
    expect(wire.received).toContain('"limit":{"name":"headerBytesMax","value":16384}')
  })

  test('more headers than the limit', async () => {
    const { port } = await listen()
    const wire = new Wire(port)

    wire.send(`GET /stats HTTP/1.1\r\nHost: a\r\n${'X-A: 1\r\n'.repeat(100)}\r\n`)
    await wire.untilClosed()

    expect(wire.received).toContain('"limit":{"name":"headersCountMax","value":100}')
  })

  test('a method nobody knows; CONNECT is closed', async () => {
    const { port } = await listen()
    const unknown = new Wire(port)
    const tunnel = new Wire(port)

    unknown.send('FOO /stats HTTP/1.1\r\nHost: a\r\n\r\n')
    tunnel.send('CONNECT other.test:443 HTTP/1.1\r\nHost: a\r\n\r\n')
    await Promise.all([unknown.untilClosed(), tunnel.untilClosed()])

    expect(unknown.received).toMatch(/^HTTP\/1\.1 405 .*\r\n/)
    expect(unknown.received).toContain('allow: GET')
    expect(tunnel.received).not.toContain('200')
  })

  test('a refusal never overtakes the answer that is owed on the same connection', async () => {
    const { node, port } = await listen()
    node.sequencer.stall()
    const wire = new Wire(port)

    wire.send(publishRequest())
    await turnsUntil(() => node.sequencer.pending === 1)
    wire.send('this is not HTTP\r\n\r\n')
    await wire.untilClosed()

    // "Not stored" would be a lie: the publish is in the log. A lost connection leaves it open.
    expect(wire.received).toBe('')
    node.sequencer.heal()
    await node.replica.settle()
    expect(stored(node)).toBe(1)
  })
})

describe('bodies', () => {
  test('a length above the limit is refused before anything is read', async () => {
    const { node, port } = await listen()
    const wire = new Wire(port)

    wire.send(post('Content-Length: 999999999', ''))
    await wire.until('"code":"body_too_large"')

    expect(wire.received).toMatch(/^HTTP\/1\.1 413 /)
    await wire.untilClosed()
    expect(node.admission.rejected).toBe(1)
  })

  test('a chunked body above the limit is cut off', async () => {
    const { node, port } = await listen({ limits: { bodyBytesMax: 1_000 } })
    const wire = new Wire(port)

    wire.send(post('Transfer-Encoding: chunked', `800\r\n${' '.repeat(2_048)}\r\n`))
    await wire.until('"code":"body_too_large"')

    expect(stored(node)).toBe(0)
  })

  test('who asks before sending too much is told no, who asks before sending enough goes on', async () => {
    const { node, port } = await listen()
    const tooMuch = new Wire(port)
    const enough = new Wire(port)

    tooMuch.send(post('Expect: 100-continue\r\nContent-Length: 999999999', ''))
    await tooMuch.until('"code":"body_too_large"')
    enough.send(post(`Expect: 100-continue\r\nContent-Length: ${BODY.length}`, ''))
    await enough.until('HTTP/1.1 100 Continue')
    enough.send(BODY)
    await enough.until('"accepted":1')

    expect(tooMuch.received).not.toContain('100 Continue')
    expect(stored(node)).toBe(1)
  })

  test('a client with HTTP/1.0 is never told to go on, but gets its answer', async () => {
    const { port } = await listen()
    const wire = new Wire(port)

    wire.send(
      publishRequest()
        .replace('HTTP/1.1', 'HTTP/1.0')
        .replace('Host', 'Expect: 100-continue\r\nHost'),
    )
    await wire.until('"accepted":1')

    expect(wire.received).toMatch(/^HTTP\/1\.1 200 /)
  })

  test('who still sends what was refused gets the whole answer', async () => {
    const { port } = await listen({ limits: { bodyBytesMax: 1_000 } })
    const wire = new Wire(port)

    wire.send(post('Content-Length: 300000', ''))
    for (let part = 0; part < 30; part += 1) wire.send(' '.repeat(10_000))
    await wire.until('"limit":{"name":"bodyBytesMax","value":1000}')
  })

  test('an answer that a client does not read counts until the client has gone', async () => {
    const { node, port } = await listen()
    const payload = { text: 'x'.repeat(900_000) }
    for (const event_id of ['1', '2', '3', '4', '5']) {
      await node.publish({ topic: 'a', event_id, payload })
    }
    const wire = new Wire(port)
    await turnsUntil(() => node.api.memory.bytes === 0)

    wire.stopReading()
    wire.send('GET /events HTTP/1.1\r\nHost: a\r\n\r\n'.repeat(4))
    await expect.poll(() => node.api.memory.bytes).toBeGreaterThan(4_000_000)
    wire.hangUp()

    await expect.poll(() => node.api.memory.bytes).toBe(0)
  })

  test('a client that goes away in the middle of its body leaves nothing behind', async () => {
    const { node, port } = await listen()
    const wire = new Wire(port)

    wire.send(post('Content-Length: 1000'))
    await turnsUntil(() => node.admission.requests === 1)
    wire.hangUp()
    await turnsUntil(() => node.admission.rejected === 1)

    expect(node.admission.pending).toBe(0)
    expect(stored(node)).toBe(0)
    expect(node.faults).toEqual([])
  })

  test('who announces a body and falls silent is told so, and nothing is proposed', async () => {
    const times = {
      ...SERVER_TIMES,
      headersTimeoutMs: 250,
      requestTimeoutMs: 250,
      connectionsCheckMs: 5,
    }
    const { node, port } = await listen({}, times)
    const wire = new Wire(port)
    const entries = [...node.sequencer.entries]

    wire.send(post('Content-Length: 1000'))
    await wire.untilClosed()

    expect(wire.received).toMatch(/^HTTP\/1\.1 408 /)
    expect(wire.received).toContain('"code":"request_timeout"')
    expect(node.sequencer.entries).toEqual(entries)
    await turnsUntil(() => node.admission.rejected === 1)
    expect(node.faults).toEqual([])
  })

  test('a GET with a small body is answered, with a large one refused', async () => {
    const { port } = await listen()
    const small = new Wire(port)
    const large = new Wire(port)

    small.send('GET /livez HTTP/1.1\r\nHost: a\r\nContent-Length: 4\r\n\r\nbody')
    large.send('GET /livez HTTP/1.1\r\nHost: a\r\nContent-Length: 100000\r\n\r\n')
    await small.until('"alive"')
    await large.untilClosed()

    expect(small.received).toMatch(/^HTTP\/1\.1 200 /)
    expect(large.received).toMatch(/^HTTP\/1\.1 413 /)
  })

  test('a body that no route reads does not spoil the connection', async () => {
    const { port } = await listen()
    const wire = new Wire(port)

    wire.send(
      `POST /nowhere HTTP/1.1\r\nHost: a\r\nContent-Length: 5\r\n\r\n12345${publishRequest()}`,
    )
    await wire.until('"accepted":1')

    expect(wire.received).toMatch(/^HTTP\/1\.1 404 /)
  })
})

describe('paths', () => {
  test.each([
    '/../events',
    '/x/../events',
    '/events/../admin',
    '/%2e%2e/events',
    '/./events',
    '//events',
    '/%65vents',
    '*',
  ])('nothing is at %s, and nothing is normalised', async (path) => {
    const { port } = await listen()
    const wire = new Wire(port)

    wire.send(`GET ${path} HTTP/1.1\r\nHost: a\r\nConnection: close\r\n\r\n`)
    await wire.untilClosed()

    expect(wire.received).toMatch(/^HTTP\/1\.1 (404|400) /)
    expect(wire.received).toMatch(/"code":"((event_)?not_found|malformed_request)"/)
    expect(wire.received).toContain('sekali-node: n1')
  })

  test('OPTIONS * asks about the server as a whole', async () => {
    const { port } = await listen()
    const wire = new Wire(port)

    wire.send('OPTIONS * HTTP/1.1\r\nHost: a\r\n\r\n')
    await wire.until('\r\n\r\n')

    expect(wire.received).toMatch(/^HTTP\/1\.1 204 /)
  })

  test('the host of a whole URL counts, not the header', async () => {
    const { port } = await listen()
    const wire = new Wire(port)

    wire.send('GET http://evil.example/stats HTTP/1.1\r\nHost: node\r\n\r\n')
    await wire.until('"code":"wrong_host"')
  })

  test('the absolute form, as a proxy sends it', async () => {
    const { port } = await listen()
    const wire = new Wire(port)

    wire.send('GET http://node/livez HTTP/1.1\r\nHost: node\r\n\r\n')
    await wire.until('"alive"')
  })

  test('dots are part of a name', async () => {
    const { node, port } = await listen()
    await node.publish({ topic: 'a', event_id: '..' })
    const wire = new Wire(port)

    wire.send('GET /events/a/.. HTTP/1.1\r\nHost: a\r\n\r\n')
    await wire.until('"position":1')
  })
})

describe('connections', () => {
  test('1,000 requests in one packet are answered in order', async () => {
    const { node, port } = await listen()
    const wire = new Wire(port)
    const bodies = Array.from({ length: 1_000 }, (_, id) =>
      JSON.stringify({ topic: 'a', event_id: `${id}` }),
    )

    wire.send(bodies.map(publishRequest).join(''))
    await wire.until('"event_id":"999"')

    const answered = [...wire.received.matchAll(/"event_id":"(\d+)"/g)].map((match) =>
      Number(match[1]),
    )
    expect(answered).toEqual(bodies.map((_, id) => id))
    expect(stored(node)).toBe(1_000)
  })

  test('an HTTP/1.0 client needs no Host', async () => {
    const { port } = await listen()
    const wire = new Wire(port)

    wire.send('GET /livez HTTP/1.0\r\n\r\n')
    await wire.untilClosed()

    expect(wire.received).toMatch(/^HTTP\/1\.1 200 /)
  })

  test('one address cannot take all connections', async () => {
    const { port } = await listen({}, undefined, 8)
    const wires = Array.from({ length: 8 }, () => new Wire(port))
    const request = 'GET /livez HTTP/1.1\r\nHost: a\r\n\r\n'

    await wires[7]!.untilClosed()
    const other = new Wire(port, '127.0.0.2')
    for (const wire of [...wires.slice(0, 7), other]) wire.send(request)

    await Promise.all([...wires.slice(0, 7), other].map((wire) => wire.until('"alive"')))
  })

  test('one address cannot take all descriptors that the tables leave, and gives them back', async () => {
    const node = await startNode()
    const descriptors = Object.assign(new Descriptors(20), { tables: 2 })
    const server = createApiServer({ ...node.api, descriptors }, node.app, 100)
    const port = await server.listen(LOOPBACK, 0)
    onTestFinished(() => server.close(0))

    const wires = Array.from({ length: 8 }, () => new Wire(port))
    await wires[7].untilClosed()
    const other = new Wire(port, '127.0.0.2')
    other.send('GET /livez HTTP/1.1\r\nHost: a\r\n\r\n')
    await other.until('"alive"')
    await new Wire(port, '127.0.0.3').untilClosed()

    expect(descriptors.connections).toBe(8)
    for (const wire of [...wires, other]) wire.hangUp()
    await expect.poll(() => descriptors.connections).toBe(0)
  })

  test('OPS_PORT answers probes and scrapers, and nothing else', async () => {
    const node = await startNode()
    const server = createApiServer(node.api, node.ops, 8)
    const port = await server.listen(LOOPBACK, 0)
    onTestFinished(() => server.close(0))
    const status = async (path: string) => (await fetch(`http://${LOOPBACK}:${port}${path}`)).status

    expect(await Promise.all(['/livez', '/readyz', '/metrics'].map(status))).toEqual([
      200, 200, 200,
    ])
    expect(await Promise.all(['/', '/events', '/stats'].map(status))).toEqual([404, 404, 404])
  })

  test('HOOKS_PORT shows neither the state of the cluster nor the address of its leader', async () => {
    const follower = (await startNodes(2))[1]!
    follower.replica.diskLow = true
    const server = createApiServer({ ...follower.api, isPublic: true }, follower.hooks, 8)
    const port = await server.listen(LOOPBACK, 0)
    onTestFinished(() => server.close(0))
    const signature = createHmac('sha256', 'example').digest('hex')
    const signed = `X-GitHub-Delivery: 1\r\nX-Hub-Signature-256: sha256=${signature}\r\n`

    for (const [head, status] of [
      [`POST /hooks/code HTTP/1.1\r\n${signed}`, 503],
      ['POST /hooks/code HTTP/1.1\r\n', 401],
      ['GET /stats HTTP/1.1\r\n', 404],
      ['GET /a\\b HTTP/1.1\r\n', 400],
      ['no HTTP\r\n', 400],
    ] as const) {
      const wire = new Wire(port)
      wire.send(`${head}Host: a\r\nConnection: close\r\n\r\n`)
      await wire.untilClosed()

      expect(wire.received).toContain(`HTTP/1.1 ${status} `)
      expect(wire.received).not.toMatch(/sekali-|n1/)
    }
  })

  test('a port in use is an error, not a crash', async () => {
    const { node, port } = await listen()
    const second = createApiServer(node.api, node.app, 100)

    await expect(second.listen(LOOPBACK, port)).rejects.toMatchObject({ code: 'EADDRINUSE' })
  })
})

describe('closing', () => {
  test('what is in flight is finished, idle connections go, new ones are refused', async () => {
    const { node, server, port } = await listen()
    const idle = new Wire(port)
    idle.send('GET /livez HTTP/1.1\r\nHost: a\r\n\r\n')
    await idle.until('alive')
    node.sequencer.stall()
    const busy = new Wire(port)
    busy.send(publishRequest())
    await turnsUntil(() => node.sequencer.pending === 1)

    const closed = server.close(60_000)
    await idle.untilClosed()
    const late = new Wire(port)
    await late.untilClosed()
    node.sequencer.heal()
    await closed
    await busy.untilClosed()

    expect(busy.received).toContain('"accepted":1')
    expect(busy.received.toLowerCase()).toContain('connection: close')
    expect(late.received).toBe('')
  })

  test('what does not finish within the bound is cut', async () => {
    const { node, server, port } = await listen()
    node.sequencer.stall()
    const wire = new Wire(port)
    wire.send(publishRequest())
    await turnsUntil(() => node.sequencer.pending === 1)

    await server.close(1)

    await wire.untilClosed()
    expect(wire.received).toBe('')
  })
})
