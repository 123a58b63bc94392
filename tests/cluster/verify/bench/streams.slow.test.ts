// The clients of the mode `subscribers`, and a load with a fixed rate. They talk to small servers
// that are made for these tests.

import { once } from 'node:events'
import { createServer as createHttpServer } from 'node:http'
import { type AddressInfo, createServer, type Socket } from 'node:net'
import { afterEach, expect, test } from 'vitest'
import { publishing } from '../../../../cluster/verify/bench/load.ts'
import { subscribe } from '../../../../cluster/verify/bench/modes/subscribers.ts'
import { SentEvents } from '../../../../cluster/verify/bench/sent-events.ts'
import type { Bench } from '../../../../cluster/verify/bench/types.ts'

const closing: (() => void)[] = []

afterEach(() => {
  for (const close of closing.splice(0)) close()
})

async function streamServer(act: (socket: Socket) => Promise<void>): Promise<string> {
  const server = createServer((socket) => {
    socket.setNoDelay(true)
    socket.on('error', () => {})
    socket.once('data', () => act(socket))
    closing.push(() => socket.destroy())
  }).listen(0, '127.0.0.1')
  closing.push(() => server.close())
  await once(server, 'listening')
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}`
}

const eventOf = (position: number): string =>
  `id: ${position}\ndata: {"position":${position},"received_at":"x","payload":{}}\n\n`

test('a subscriber counts events, however the stream is cut', async () => {
  const stream = `HTTP/1.1 200 OK\r\n\r\n: hello\n\n${[1, 2, 3, 4, 5].map(eventOf).join('')}`
  const url = await streamServer(async (socket) => {
    for (const byte of stream) {
      await new Promise<void>((resolve) => socket.write(byte, () => resolve()))
    }
    socket.end()
  })

  const subscriber = await subscribe(url, 'orders', 0)
  await once(subscriber.socket, 'close')

  expect(subscriber.events).toBe(5)
})

test('a subscriber that is refused says so', async () => {
  const url = await streamServer(async (socket) => {
    socket.end('HTTP/1.1 429 Too Many Requests\r\n\r\n{}')
  })

  await expect(subscribe(url, 'orders', 0)).rejects.toThrow('429 Too Many Requests')
})

test('a subscriber without an answer says so, and a lost connection does no harm later', async () => {
  const silent = await streamServer(async (socket) => {
    socket.end()
  })
  await expect(subscribe(silent, 'orders', 0)).rejects.toThrow('answered nothing')

  const reset = await streamServer(async (socket) => {
    socket.write('HTTP/1.1 200 OK\r\n\r\n')
    await once(socket, 'data')
    socket.resetAndDestroy()
  })
  const { socket } = await subscribe(reset, 'orders', 0)
  const closed = new Promise((resolve) => socket.on('close', resolve))
  socket.write('now')
  expect(await closed).toBe(true)
})

test('a paced load sends what was due, counts what failed, and keeps the account', async () => {
  let requests = 0
  const server = createHttpServer((request, response) => {
    request.resume()
    requests += 1
    if (requests % 10 === 0) response.writeHead(503, { 'content-length': 0 }).end()
    else {
      const body = `{"results":[{"position":${requests}}]}`
      response.writeHead(200, { 'content-length': body.length }).end(body)
    }
  }).listen(0, '127.0.0.1')
  closing.push(
    () => server.closeAllConnections(),
    () => server.close(),
  )
  await once(server, 'listening')
  const { port } = server.address() as AddressInfo
  const sent = new SentEvents(1, 0)

  const load = publishing({ sent } as Bench, {
    urls: [`http://127.0.0.1:${port}`],
    inFlight: 128,
    rate: 1_000,
  })
  const result = await load.run(300)
  load.close()

  expect(requests).toBe(300)
  expect(result).toMatchObject({ operations: 270, failed: 30, firstFailure: 'status 503: ' })
  expect(result.latency.percentileMs(50)).toBeGreaterThan(0)
  expect(sent.distinct).toBe(270)
})
