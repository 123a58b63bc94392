// A request with logs lives as long as its body keeps a rate, also past the timeout of the HTTP server.

import { expect, onTestFinished, test } from 'vitest'
import { createApiServer, SERVER_TIMES } from '../../../../node/front/http/server.ts'
import { LOOPBACK, Wire } from '../../front/http/wire.ts'
import { startNode } from '../../harness.ts'

const STEP_MS = 2_000
const head = (route: string): string =>
  `POST ${route} HTTP/1.1\r\nhost: node\r\ncontent-type: application/json\r\ntransfer-encoding: chunked\r\n\r\n`
const chunk = (text: string): string => `${text.length.toString(16)}\r\n${text}\r\n`

/** An upload for which the server's timeout has passed. */
async function upload() {
  const node = await startNode()
  const times = { headersTimeoutMs: 1_000, requestTimeoutMs: 1_000, connectionsCheckMs: 5 }
  const server = createApiServer(node.api, node.app, 10, { ...SERVER_TIMES, ...times })
  const port = await server.listen(LOOPBACK, 0)
  onTestFinished(() => server.close(0))
  const holds = (bytes: number) =>
    expect.poll(() => node.api.memory.bytes, { interval: 1 }).toBe(bytes)
  const wire = new Wire(port)
  wire.send(head('/v1/lines') + chunk('['))
  await holds(1)

  const later = new Wire(port)
  later.send(head('/publish'))
  await later.until('HTTP/1.1 408 ')

  async function send(bytesPerSecond: number, seconds: number): Promise<void> {
    const text = ' '.repeat((bytesPerSecond * STEP_MS) / 1_000)
    for (let ms = 0; ms < seconds * 1_000; ms += STEP_MS) {
      wire.send(chunk(text))
      await holds(node.api.memory.bytes + text.length)
      node.clock.advance(STEP_MS)
    }
  }
  async function expectReport(detail: string): Promise<void> {
    await holds(0)
    const { text } = await node.request('/metrics')
    expect(text).toContain('sekali_logs_slow_bodies_total 1')
    expect(text).toContain('sekali_logs_refusals_total{reason="request_timeout"} 0')
    expect(node.warnings).toEqual([expect.stringMatching(`request_timeout.*/v1/lines.*${detail}`)])
  }
  return { node, wire, send, holds, expectReport }
}

test.for([500_000, 33_000])('10 MB may arrive at %d bytes a second', async (rate) => {
  const { node, wire, send } = await upload()

  await send(rate, 10e6 / rate)
  wire.send(chunk('{"msg":"a"}]') + chunk(''))

  await wire.until('HTTP/1.1 200 ')
  expect([node.machine.stats().unique, node.warnings]).toEqual([1, []])
})

test('the next request on its connection has the timeout of the server', async () => {
  const { wire } = await upload()
  wire.send(chunk('{"msg":"a"}]') + chunk(''))
  await wire.until('HTTP/1.1 200 ')

  wire.send(head('/publish'))

  await wire.until('HTTP/1.1 408 ')
})

test.for([
  [1, 14],
  [16_000, 26],
])('after a fast start, %d bytes a second get a 503 in %d seconds', async ([rate, seconds]) => {
  const { wire, send, expectReport } = await upload()
  await send(1e6, 2)

  await send(rate, seconds)

  await wire.untilClosed()
  expect(wire.received).toMatch(/^HTTP\/1.1 503 /)
  await expectReport('less than 32768 bytes a second')
})

test('a sender that gives up is reported', async () => {
  const { wire, expectReport } = await upload()

  wire.hangUp()

  await expectReport('ended before the body')
})

test('a body that is refused before its end keeps neither memory nor its connection', async () => {
  const { node, wire, holds } = await upload()

  wire.send(chunk(' '.repeat(node.api.limits.logsBodyBytesMax)))

  await wire.untilClosed()
  expect(wire.received).toMatch(/^HTTP\/1.1 413 /)
  await holds(0)
})
