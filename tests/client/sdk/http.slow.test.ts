// The SDK over real sockets: nodes that refuse, hang or die in the middle of an answer, and the example of the README.

import { execFileSync, spawn } from 'node:child_process'
import { hash } from 'node:crypto'
import { once } from 'node:events'
import { readFileSync } from 'node:fs'
import { createServer, type RequestListener } from 'node:http'
import { type AddressInfo, connect, createServer as createTcpServer, type Socket } from 'node:net'
import path from 'node:path'
import { pipeline } from 'node:stream'
import { EnvHttpProxyAgent } from 'undici'
import { describe, expect, onTestFinished, test } from 'vitest'
import type { Message } from '../../../client/contract/api/queue.ts'
import { readClients } from '../../../client/contract/files/clients-file.ts'
import { systemPorts } from '../../../client/sdk/call/ports.ts'
import { Lookups } from '../../../client/sdk/platform/lookups.ts'
import { HttpTransport } from '../../../client/sdk/platform/node.ts'
import { type Transport, wasNeverSent } from '../../../client/sdk/platform/transport.ts'
import { HttpTransport as FetchTransport } from '../../../client/sdk/platform/web.ts'
import { Sekali, type SekaliOptions } from '../../../client/sekali.ts'
import { createApiServer } from '../../../node/front/http/server.ts'
import { startNodes } from '../../node/harness.ts'
import { eventNumber, events, problem } from './world.ts'

const LOOPBACK = '127.0.0.1'
const ROOT = path.resolve(import.meta.dirname, '../../..')

/** Real nodes over one order, on real ports. */
async function listenNodes(count: number, clients?: readonly object[]): Promise<string[]> {
  const nodes = await startNodes(count)
  if (clients !== undefined) {
    const records = readClients(JSON.stringify({ clients }))
    for (const { api } of nodes) api.access.replace(records)
  }
  return Promise.all(
    nodes.map(async (node) => {
      const server = createApiServer(node.api, node.app, 100)
      const port = await server.listen(LOOPBACK, 0)
      onTestFinished(() => server.close(0))
      return `http://${LOOPBACK}:${port}`
    }),
  )
}

async function listen(listener: RequestListener): Promise<string> {
  const server = createServer(listener)
  server.listen(0, LOOPBACK)
  await once(server, 'listening')
  onTestFinished(() => {
    server.closeAllConnections()
    server.close()
  })
  return `http://${LOOPBACK}:${(server.address() as AddressInfo).port}`
}

/** Nothing listens here: the port is reserved, and no service uses it. */
const NOWHERE = `http://${LOOPBACK}:2`

/** An address that takes no connection and refuses none: its queue is full, and the process that should take them sleeps. */
async function silentMachine(): Promise<string> {
  const code = `
    const server = require('node:net').createServer()
    server.listen({ port: 0, host: '${LOOPBACK}', backlog: 1 }, () => {
      require('node:fs').writeSync(1, String(server.address().port))
      Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0)
    })`
  const child = spawn(process.execPath, ['--eval', code])
  onTestFinished(() => void child.kill('SIGKILL'))
  const port = Number(String((await once(child.stdout, 'data'))[0]))
  for (let place = 0; place < 2; place += 1) {
    const socket = connect(port, LOOPBACK)
    socket.on('error', () => {})
    onTestFinished(() => void socket.destroy())
    await once(socket, 'connect')
  }
  return `http://${LOOPBACK}:${port}`
}

function clientOf(
  nodes: readonly string[],
  options: Partial<SekaliOptions> = {},
  transport: Transport = systemPorts().transport,
): Sekali {
  const sekali = new Sekali({ nodes, tryMs: 1_000, ...options }, { ...systemPorts(), transport })
  onTestFinished(() => sekali.close())
  return sekali
}

const bad: Record<string, () => Promise<string>> = {
  'refuses connections': async () => NOWHERE,
  'never answers': () => listen(() => {}),
  'hangs up': () => listen((request) => void request.socket.destroy()),
  'dies within its headers': () =>
    listen(({ socket }) => {
      socket.end('HTTP/1.1 200 OK\r\ncontent-ty')
    }),
  'dies within its body': () =>
    listen((_, response) => {
      response.writeHead(200, { 'content-length': '1000' })
      response.write('{"status":"committed"', () => response.destroy())
    }),
  'does not speak HTTP': () => listen(({ socket }) => void socket.end('220 mail ready\r\n')),
  'says 503, with Retry-After': () =>
    listen((_, response) => {
      const { status, text } = problem({ code: 'stopping' })
      response.writeHead(status, { 'retry-after': '30' }).end(text)
    }),
  'says 429': () =>
    listen((_, response) => {
      const { status, text } = problem({ code: 'overloaded' })
      response.writeHead(status).end(text)
    }),
  'sends elsewhere': () =>
    listen((_, response) => void response.writeHead(302, { location: '/other' }).end()),
  'is another site': () =>
    listen((_, response) => {
      response.writeHead(200, { 'content-type': 'text/html' }).end('<html>')
    }),
}

const transports: Record<string, () => Transport> = {
  undici: () => new HttpTransport({}),
  fetch: () => new FetchTransport({}),
}

test.each([
  ['undici', HttpTransport],
  ['fetch', FetchTransport],
])('over %s, a token shows who the client is', async (_, Made) => {
  const sha256 = hash('sha256', 'secret')
  const client = { name: 'billing', tokens: [{ sha256 }], publish: ['orders'], read: ['orders'] }
  const [node] = await listenNodes(1, [client])
  const withToken = (token?: string) => clientOf([node!], {}, new Made({ token }))

  const [event] = events(1)
  const ours = withToken('secret')
  expect(await ours.publish({ ...event!, topic: 'orders' })).toMatchObject({ position: 1 })
  for await (const { topic } of ours.follow({ topic: 'orders', after: 0 })) {
    expect(topic).toBe('orders')
    break
  }
  await expect(ours.publish({ ...event!, topic: 'stock' })).rejects.toMatchObject({
    code: 'forbidden',
  })
  await expect(withToken().publish(event!)).rejects.toMatchObject({ code: 'unauthenticated' })
})

/** No try at `node` times out. On a busy machine one could, and the node would rightly receive its events again. */
function patientWith(node: string, transport: Transport): Transport {
  const request = transport.request.bind(transport)
  transport.request = (url, asked) =>
    request(url, url === node ? { ...asked, signal: new AbortController().signal } : asked)
  return transport
}

describe.each(Object.keys(transports))('over %s, a node that', (by) => {
  test.each(Object.keys(bad))('%s is passed over, and nothing is stored twice', async (name) => {
    const [good] = await listenNodes(1)
    const transport = patientWith(good!, transports[by]!())
    const sekali = clientOf([await bad[name]!(), good!], { tryMs: 300 }, transport)

    const results = await Promise.all(events(20).map((event) => sekali.publish(event)))

    expect(results.map(({ position }) => position).sort((a, b) => a - b)).toEqual(
      events(20).map((_, at) => at + 1),
    )
    expect(await sekali.stats(good)).toMatchObject({ unique_processed: 20, received: 20 })
  })
})

test('a connection on which a proxy has responded by itself is not used again', async () => {
  const sockets: Socket[] = []
  const proxy = await listen(({ socket }, response) => {
    if (sockets.push(socket) === 4) stop.abort()
    response.writeHead([502, 200][sockets.length % 2]!, { 'content-type': 'text/html' }).end('<p>')
  })
  const stop = new AbortController()

  await expect(clientOf([proxy]).stats(undefined, { signal: stop.signal })).rejects.toThrow()

  expect(new Set(sockets).size).toBe(4)
})

test('a node that stores and dies before it answers: stored once, and told so', async () => {
  const [good] = await listenNodes(1)
  const behind = clientOf([good!])
  let isFirst = true
  const dying = await listen(async (request, response) => {
    const body = Buffer.concat(await request.toArray()).toString()
    if (isFirst && request.url === '/publish') await behind.publish(JSON.parse(body).events)
    isFirst = false
    response.destroy()
  })
  const sekali = clientOf([dying])

  const published = sekali.publish({ topic: 'orders' }, { deadlineMs: 1_500 })

  await expect(published).rejects.toMatchObject({ code: 'outcome_unknown' })
  const [event] = await published.catch((error) => error.events)
  expect(await behind.publish(event)).toMatchObject({ outcome: 'duplicate', position: 1 })
})

test('nowhere to go: unreachable, certainly not stored', async () => {
  const sekali = clientOf([NOWHERE, `http://${LOOPBACK}:3`], { deadlineMs: 300 })

  await expect(sekali.publish(eventNumber(1))).rejects.toMatchObject({ code: 'unreachable' })
})

test('a signal ends a try at once, and its connection', async () => {
  const { promise: hungUp, resolve } = Promise.withResolvers<void>()
  const controller = new AbortController()
  const node = await listen((request) => {
    request.socket.once('close', () => resolve())
    controller.abort(new Error('enough'))
  })
  const { signal } = controller

  await expect(clientOf([node]).publish(eventNumber(1), { signal })).rejects.toThrow('enough')
  await hungUp
})

test('an answer that came while the program stood still is read before its time is over', async () => {
  const server = createTcpServer().listen(0, LOOPBACK)
  await once(server, 'listening')
  const ours = connect((server.address() as AddressInfo).port, LOOPBACK)
  const [theirs] = (await once(server, 'connection')) as [Socket]
  onTestFinished(() => {
    for (const end of [ours, theirs]) end.destroy()
    server.close()
  })
  const order: string[] = []
  ours.on('data', () => order.push('answer'))
  const over = new Promise<void>((resolve) => {
    systemPorts().after(10, () => resolve(void order.push('time is over')))
  })

  theirs.write('answer')
  execFileSync('sleep', ['0.2'])
  await over

  expect(order).toEqual(['answer', 'time is over'])
})

test.each(Object.keys(transports))(
  'over %s, events are followed until the client closes',
  async (by) => {
    const nodes = await listenNodes(2)
    const sekali = clientOf(nodes, {}, transports[by]!())
    await sekali.publish(events(3))
    const followed: number[] = []

    for await (const { position } of sekali.follow({ after: 0 })) {
      followed.push(position)
      if (position === 3) await sekali.publish(eventNumber(3))
      if (position === 4) void sekali.close()
    }

    expect(followed).toEqual([1, 2, 3, 4])
  },
)

test('a path before the API is kept', async () => {
  const asked: (string | undefined)[] = []
  const node = await listen((request, response) => {
    asked.push(request.url)
    response.writeHead(200, { 'content-type': 'application/json' }).end('{"results":[]}')
  })

  await clientOf([`${node}/sekali/`]).seen([eventNumber(1)])

  expect(asked[0]).toBe('/sekali/seen')
})

test('a payload keeps every digit and key, whichever way it is read', async () => {
  const sekali = clientOf(await listenNodes(1), {
    parsePayload: (json) => ({ json }),
    stringifyPayload: ({ json }) => json as string,
  })
  const json = '{"id":9007199254740993,"big":1e400,"share":0.12345678901234567891,"__proto__":{}}'
  const payload = { json }
  await sekali.publish({ topic: 'ids', event_id: '1', payload })

  expect((await sekali.get('ids', '1'))!.payload).toEqual(payload)
  for await (const event of sekali.events({ topic: 'ids' })) expect(event.payload).toEqual(payload)
  const message = await new Promise<Message>((resolve) => {
    sekali.work('ids', (taken) => {
      resolve(taken)
      return { topic: 'copies', payload: taken.payload }
    })
  })
  expect(message.payload).toEqual(payload)
  for await (const event of sekali.follow({ topic: 'copies', after: 0 })) {
    expect(event.payload).toEqual(payload)
    break
  }
})

test('a follower gets a large integer as a bigint', async () => {
  const sekali = clientOf(await listenNodes(1))
  const payload = { id: 9007199254740993n, total: 1.5 }
  await sekali.publish({ topic: 'ids', payload })

  for await (const event of sekali.follow({ after: 0 })) {
    expect(event.payload).toEqual(payload)
    break
  }
})

test('a program whose own parsePayload fails gets its error', async () => {
  const parsePayload = () => {
    throw new Error('not mine')
  }
  const sekali = clientOf(await listenNodes(1), { parsePayload })
  await sekali.publish(eventNumber(1))

  await expect(sekali.events().next()).rejects.toThrow('not mine')
  await expect(sekali.follow({ after: 0 }).next()).rejects.toThrow('not mine')
})

test('a large list goes through, and comes back', async () => {
  const sekali = clientOf(await listenNodes(2), { tryMs: 30_000 })

  const results = await sekali.publish(events(12_000))
  let position = 0
  for await (const event of sekali.events()) {
    position += 1
    if (event.position !== position || event.event_id !== `o-${position - 1}`) break
  }

  expect(results.at(-1)).toEqual({ ...eventNumber(11_999), outcome: 'accepted', position: 12_000 })
  expect(position).toBe(12_000)
})

describe('what was certainly never sent', () => {
  test('what a machine that is gone was to get, found out before the try ends', async () => {
    const transport = new HttpTransport({})
    const silent = await silentMachine()
    const signal = new AbortController().signal

    const request = transport.request(silent, { method: 'GET', path: '/', body: null, signal })

    const error = await request.catch((reason: unknown) => reason)
    expect(wasNeverSent(error)).toBe(true)
  })

  test('what still waited for its connection at the deadline', async () => {
    // It never answers the TLS handshake.
    const server = createTcpServer().listen(0, LOOPBACK)
    onTestFinished(() => void server.close())
    await once(server, 'listening')
    const sekali = clientOf([`https://${LOOPBACK}:${(server.address() as AddressInfo).port}`], {
      deadlineMs: 100,
    })

    await expect(sekali.publish({ topic: 'a', event_id: '1' })).rejects.toMatchObject({
      code: 'unreachable',
    })
  })

  test('a refused connection and an unknown name were not; a lost connection may have been', async () => {
    const transport = new HttpTransport({})
    onTestFinished(() => transport.close())
    const failure = (url: string): Promise<unknown> =>
      transport
        .request(url, {
          method: 'GET',
          path: '/',
          body: null,
          signal: new AbortController().signal,
        })
        .catch((error: unknown) => error)

    expect(wasNeverSent(await failure(NOWHERE))).toBe(true)
    expect(wasNeverSent({ code: 'ENOTFOUND' })).toBe(true)
    expect(wasNeverSent(await failure(await bad['hangs up']!()))).toBe(false)
    expect(
      wasNeverSent(new AggregateError([{ code: 'ECONNREFUSED' }, { code: 'ECONNRESET' }])),
    ).toBe(false)
    expect(wasNeverSent(null)).toBe(false)
  })
})

test('a name lookup that outlasts the connect timeout delays a call, and fails none', async () => {
  const node = (await listenNodes(1))[0]!.replace(LOOPBACK, 'localhost')
  const timedOut = Promise.withResolvers<string>()
  const slow = () =>
    new Lookups(() => timedOut.promise.then(() => [{ address: LOOPBACK, family: 4 }]))
  const single = new HttpTransport({ waitsForLookup: true }, slow())
  onTestFinished(() => single.close())
  const onRetry = ({ reason }: { reason: string }) => timedOut.resolve(reason)
  const sekali = clientOf([node], { tryMs: 60_000, onRetry }, new HttpTransport({}, slow()))

  const signal = new AbortController().signal
  const asked = single.request(node, { method: 'GET', path: '/livez', body: null, signal })
  const published = await sekali.publish({ topic: 'a', event_id: '1' })

  // The timeout is what moves a client on to the next node.
  expect(await timedOut.promise).toMatch(/Connect Timeout.*1500ms/)
  expect(published.outcome).toBe('accepted')
  expect((await asked).status).toBe(200)
})

describe('a dispatcher', () => {
  /** A proxy that leads every tunnel to `node`, whatever name was asked for. */
  async function proxyTo(node: string, asked: Set<string>): Promise<string> {
    const server = createServer().listen(0, LOOPBACK)
    server.on('connect', ({ url }, socket) => {
      asked.add(url!)
      socket.write('HTTP/1.1 200 OK\r\n\r\n')
      pipeline(socket, connect(Number(new URL(node).port), LOOPBACK), socket, () => {})
    })
    onTestFinished(() => void server.close())
    await once(server, 'listening')
    return `http://${LOOPBACK}:${(server.address() as AddressInfo).port}`
  }

  test('takes calls and streams through a proxy, and outlives the client', async () => {
    const asked = new Set<string>()
    const httpProxy = await proxyTo((await listenNodes(1))[0]!, asked)
    const dispatcher = new EnvHttpProxyAgent({ httpProxy, noProxy: '', proxyTunnel: true })
    onTestFinished(() => dispatcher.destroy())
    const first = new Sekali({ nodes: NOWHERE, dispatcher })
    const second = new Sekali({ nodes: NOWHERE, dispatcher })
    onTestFinished(() => second.close())

    await first.publish({ topic: 'a', event_id: '1' })
    await first.close()
    const following = second.follow({ after: 0 })

    expect((await following.next()).value).toMatchObject({ event_id: '1' })
    expect(asked).toContain(new URL(NOWHERE).host)
    await following.return(undefined)
  })

  test('is refused if it is none, or beside options that it would override', () => {
    const dispatcher = { dispatch: () => true }
    const client = (options: object) => () => new Sekali({ nodes: NOWHERE, ...options })

    expect(client({ dispatcher: 'http://proxy' })).toThrow(/must be a dispatcher of undici/)
    expect(client({ dispatcher, ca: '' })).toThrow(/^ca has no effect/)
    expect(client({ dispatcher, connectionsPerNode: 2 })).toThrow(/^connectionsPerNode has no/)
  })
})

test('the example of the README runs, and prints what it says', async () => {
  const readme = readFileSync(path.join(ROOT, 'client/README.md'), 'utf8')
  const [, example] = /```ts\n(import .*?)```/s.exec(readme)!
  const [first, second] = await listenNodes(2)
  const code = example!
    .replace('http://127.0.0.1:8001', first!)
    .replace('http://127.0.0.1:8002', second!)

  const child = spawn(process.execPath, ['--input-type=module', '--eval', code], { cwd: ROOT })
  const printed = child.stdout.toArray()
  const complaints = child.stderr.toArray()
  const [exitCode] = await once(child, 'close')

  expect(Buffer.concat(await complaints).toString()).toBe('')
  expect(Buffer.concat(await printed).toString()).toBe('accepted\nduplicate\n1 { total: 42 }\n')
  expect(exitCode).toBe(0)
  expect(example!.trim().split('\n').length).toBeLessThanOrEqual(10)
})
