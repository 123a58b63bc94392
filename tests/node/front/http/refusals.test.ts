// Senders of logs and webhooks do not come back after a 4xx. So each refusal is counted and logged,
// wherever it happens: in the route, in a middleware, in Hono's adapter or in the HTTP parser.

import { expect, onTestFinished, test } from 'vitest'
import { createApiServer } from '../../../../node/front/http/server.ts'
import { encode, line, requestOf } from '../../capabilities/logs/otlp.ts'
import { startNode } from '../../harness.ts'
import { LOOPBACK, Wire } from './wire.ts'

const JSON_TYPE = 'content-type: application/json\r\n'
const head = (start, more = '', host = 'node') => `${start} HTTP/1.1\r\nhost: ${host}\r\n${more}`
const whole = (start, more, host, body = '{}') =>
  `${head(start, more, host)}content-length: ${body.length}\r\n\r\n${body}`
const LARGE = `x-large: ${'x'.repeat(17_000)}\r\n\r\n`
const BAD_CHUNK = `${JSON_TYPE}transfer-encoding: chunked\r\n\r\n1\r\n{\r\nzz\r\n`
/** The Collector's usual batch, with a long command line as its resource. */
const UNFOLDS = encode(requestOf(Array(8_192).fill(line('a')), { a: 'x'.repeat(9_000) }), 'json')

const logs = (reason) => `sekali_logs_refusals_total{reason="${reason}"} 1`
const hook = (name, outcome) =>
  `sekali_hook_deliveries_total{hook="${name}",outcome="${outcome}"} 1`

async function start(connectionsMax = 10) {
  const node = await startNode()
  const server = createApiServer(node.api, node.app, connectionsMax)
  const port = await server.listen(LOOPBACK, 0)
  onTestFinished(() => server.close(0))
  const counted = async () =>
    (await node.request('/metrics')).text.match(/^sekali_(logs|hook)_\S+ [1-9].*$/gm) ?? []
  return { node, port, counted }
}

test.each([
  [logs('batch_too_large'), whole('POST /v1/logs', JSON_TYPE, 'node', UNFOLDS)],
  [logs('unsupported_media_type'), whole('POST /v1/logs', `${JSON_TYPE}content-encoding: br\r\n`)],
  [logs('wrong_host'), whole('POST /v1/logs', JSON_TYPE, 'logs.example.com')],
  [logs('method_not_allowed'), whole('GET /v1/logs')],
  [logs('not_found'), whole('POST /otlp/v1/logs', JSON_TYPE)],
  [logs('method_not_allowed'), whole('POST /', 'content-type: application/x-protobuf\r\n')],
  [logs('headers_too_large'), head('POST /v1/logs', LARGE)],
  [logs('malformed_request'), head('POST /v1/logs', BAD_CHUNK)],
  [logs('malformed_request'), whole('POST /v1/logs', JSON_TYPE, 'a b')],
  [logs('malformed_request'), 'PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n'],
  [hook('code', 'bad_signature'), whole('POST /hooks/code/')],
  [hook('code', 'failed'), whole('GET /hooks/code')],
  [hook('code', 'failed'), whole('POST /api/hooks/code')],
  [hook('code', 'failed'), head('POST /hooks/code', LARGE)],
  [hook('code', 'failed'), head('POST /hooks/code', BAD_CHUNK)],
  [hook('', 'unknown_hook'), whole('POST /hooks/cod')],
  [hook('', 'unknown_hook'), whole('POST /github', 'x-hub-signature-256: 0\r\n')],
  [hook('', 'unknown_hook'), whole('POST /publish', 'x-hub-signature-256: 0\r\n')],
  [
    logs('unsupported_media_type'),
    whole('POST /publish', 'content-type: application/x-protobuf\r\n'),
  ],
  [null, whole('POST /publish', 'content-type: application/cloudevents+protobuf\r\n')],
  [null, whole('POST /v1/traces', 'content-type: application/x-protobuf\r\n')],
  [null, whole('GET /events/hooks/code')],
  [null, whole('GET /hooks/scanned')],
])('%#: %s', async (metric, request) => {
  const { node, port, counted } = await start()
  const wire = new Wire(port)

  wire.send(request)
  await wire.until('\r\n\r\n')
  await expect.poll(() => node.api.memory.bytes, { interval: 2 }).toBe(0)

  expect(wire.received).toMatch(/^HTTP\/1.1 4/)
  expect(await counted()).toEqual(metric === null ? [] : [metric])
  expect(node.warnings).toHaveLength(metric === null ? 0 : 1)
})

test('a head that is refused in its second packet still counts for its route', async () => {
  const { port, counted } = await start()
  const [wire, other] = [new Wire(port), new Wire(port)]
  wire.send(head('POST /v1/logs'))
  // The server reads its connections in turn.
  other.send(whole('GET /livez'))
  await other.until('\r\n\r\n')

  wire.send(LARGE)
  await wire.untilClosed()

  expect(await counted()).toEqual([logs('headers_too_large')])
})

test('a connection beyond the limit is counted as overload, and logged', async () => {
  const { node, port } = await start(1)
  const first = new Wire(port)
  first.send(whole('GET /livez'))
  await first.until('\r\n\r\n')

  await new Wire(port).untilClosed()

  expect((await node.request('/metrics')).text).toContain('{code="overloaded"} 1')
  expect(node.warnings).toEqual([expect.stringContaining('a connection was refused')])
})

test('a request counts against the memory until its work ends, also if its client has left', async () => {
  const { node, port } = await start()
  node.sequencer.stall()
  const wire = new Wire(port)
  const event = '{"topic":"a","event_id":"1"}'
  wire.send(whole('POST /publish', JSON_TYPE, 'node', event))
  await expect.poll(() => node.admission.pending, { interval: 2 }).toBe(1)

  wire.hangUp()
  // The server has seen the hang-up when it has answered a later connection.
  const later = new Wire(port)
  later.send(whole('GET /livez'))
  await later.until('\r\n\r\n')

  expect(node.api.memory.bytes).toBeGreaterThanOrEqual(event.length)
  node.sequencer.heal()
  await expect.poll(() => node.api.memory.bytes, { interval: 2 }).toBe(0)
})
