// POST /v1/logs: its statuses, which decide whether an exporter retries a batch or drops it.

import { hash } from 'node:crypto'
import { gzipSync } from 'node:zlib'
import { BinaryReader } from '@bufbuild/protobuf/wire'
import { describe, expect, onTestFinished, test, vi } from 'vitest'
import { readClients } from '../../../../client/contract/files/clients-file.ts'
import { createApiServer } from '../../../../node/front/http/server.ts'
import { LOOPBACK, Wire } from '../../front/http/wire.ts'
import { type Reply, startNode, type TestNode, turnsUntil } from '../../harness.ts'
import {
  ENCODINGS,
  type Encoding,
  encode,
  line,
  MEDIA_TYPES,
  nested,
  type OtlpRequest,
  requestOf,
  strings,
} from './otlp.ts'

const MIB = 1024 * 1024
const ONE = requestOf([line('a')])
const THREE = requestOf(['a', 'b', 'c'].map(line))

function send(
  node: TestNode,
  request: OtlpRequest | Buffer<ArrayBuffer>,
  { encoding = 'json' as Encoding, query = '', headers = {} } = {},
): Promise<Reply> {
  return node.request(`/v1/logs${query}`, {
    method: 'POST',
    headers: { 'content-type': MEDIA_TYPES[encoding], ...headers },
    body: Buffer.isBuffer(request) ? request : encode(request, encoding),
  })
}

const stored = (node: TestNode): number => node.machine.stats().unique

function expectRetry(reply: Reply, status: number, code: string): void {
  expect(reply).toMatchObject({ status, body: { message: expect.stringMatching(`^${code}: `) } })
  expect(reply.headers.get('retry-after')).toBe('1')
}

/** Fields 1 and 2 of a google.rpc.Status, or of an ExportLogsPartialSuccess. */
function numberAndText(bytes: Uint8Array): [number, string] {
  const reader = new BinaryReader(bytes)
  expect(reader.tag()).toEqual([1, 0])
  const number = reader.uint32()
  expect(reader.tag()).toEqual([2, 2])
  return [number, reader.string()]
}

describe.each(ENCODINGS)('in %s', (encoding) => {
  test('a repeated request is stored once, compressed or not', async () => {
    const node = await startNode()
    const headers = { 'content-encoding': 'gzip' }

    const first = await send(node, THREE, { encoding })
    const again = await send(node, gzipSync(encode(THREE, encoding)), { encoding, headers })
    const empty = await send(node, Buffer.alloc(0), { encoding })

    for (const reply of [first, again, empty]) {
      expect(reply).toMatchObject({ status: 200, text: encoding === 'json' ? '{}' : '' })
      expect(reply.headers.get('content-type')).toBe(MEDIA_TYPES[encoding])
    }
    expect((await node.request('/events?topic=logs.shop')).body.events).toMatchObject(
      ['a', 'b', 'c'].map((body) => ({ payload: { body } })),
    )
    expect((await node.request('/metrics')).text).toContain(
      'sekali_logs_records_total{outcome="duplicate"} 3',
    )
  })

  test('a partial success has the count and the reason', async () => {
    const node = await startNode()
    const reason = 'record 1 is nested deeper than 64 levels'

    const reply = await send(node, requestOf([line('a'), { body: nested(64) }]), { encoding })

    expect([reply.status, stored(node)]).toEqual([200, 1])
    if (encoding === 'json') {
      expect(reply.body.partialSuccess).toEqual({ rejectedLogRecords: '1', errorMessage: reason })
    } else expect(numberAndText(Buffer.from(reply.text).subarray(2))).toEqual([1, reason])
    expect((await node.request('/metrics')).text).toContain(
      'sekali_logs_records_total{outcome="rejected"} 1',
    )
  })

  test('an error is a google.rpc.Status', async () => {
    const node = await startNode()

    const reply = await send(node, ONE, { encoding, query: '?topic=a..b' })

    expect([reply.status, reply.headers.get('content-type')]).toEqual([400, MEDIA_TYPES[encoding]])
    expect(
      encoding === 'json' ? Object.values(reply.body) : numberAndText(Buffer.from(reply.text)),
    ).toEqual([3, expect.stringMatching(/^bad_parameter: topic /)])
  })
})

test.each([
  ['/v1/logs/', 'application/x-protobuf'],
  ['//v1/logs', 'Application/X-Protobuf; charset=ISO-8859-1'],
  ['/v1/logs/v1/logs', 'application/protobuf'],
])('%s with %s is taken', async (path, type) => {
  const node = await startNode()
  const headers = { 'content-type': type, 'content-encoding': 'none' }

  const { status } = await node.request(path, {
    method: 'POST',
    headers,
    body: encode(ONE, 'protobuf'),
  })

  expect([status, stored(node)]).toEqual([200, 1])
})

describe('log.record.uid', () => {
  const withUid = (uid: string, service: string) =>
    requestOf([{ ...line('a'), attributes: strings({ 'log.record.uid': uid }) }], {
      'service.name': service,
    })

  test('of another record is counted and logged as a conflict', async () => {
    const node = await startNode()

    for (const service of ['pay.api', 'pay.api', 'pay/api']) await send(node, withUid('7', service))

    const { text } = await node.request('/metrics')
    for (const outcome of ['accepted', 'duplicate', 'conflict']) {
      expect(text).toContain(`sekali_logs_records_total{outcome="${outcome}"} 1`)
    }
    expect(node.warnings).toEqual([expect.stringContaining('"logs.pay_api","event_id":"7"')])
  })

  test('keeps two records apart that differ only in bytes that are not UTF-8', async () => {
    const node = await startNode()

    for (const uid of ['Müller', 'Möller', 'Müller']) {
      await send(node, Buffer.from(JSON.stringify(withUid(uid, 'a')), 'latin1'))
    }

    expect(stored(node)).toBe(2)
  })
})

test('the query names the topic, and turns deduplication off', async () => {
  const node = await startNode()

  await send(node, ONE, { query: '?topic=audit&dedup=off' })
  await send(node, ONE, { query: '?topic=audit&dedup=off' })

  expect((await node.request('/events?topic=audit')).body.events).toHaveLength(2)
})

test('an event that is read and published again is a duplicate without a conflict', async () => {
  const node = await startNode()
  await send(node, ONE)
  const { position: _, received_at: __, ...event } = (await node.request('/events')).body.events[0]

  const { results } = (await node.publish(event)).body

  expect(results).toEqual([expect.not.objectContaining({ conflict: true })])
  expect(stored(node)).toBe(1)
})

test('a token needs the right for every topic of the request, or nothing is stored', async () => {
  const node = await startNode({ limits: { batchEventsMax: 1 } })
  const client = { name: 'shop', tokens: [{ sha256: hash('sha256', 't') }], publish: ['logs.shop'] }
  node.api.access.replace(readClients(JSON.stringify({ clients: [client] })))
  const headers = { authorization: 'Bearer t' }
  const other = requestOf([line('b')], { 'service.name': 'bank' })
  const mixed = { resourceLogs: [...ONE.resourceLogs, ...other.resourceLogs] }

  expect(await send(node, ONE)).toMatchObject({ status: 401, body: { code: 16 } })
  expect(await send(node, mixed, { headers })).toMatchObject({ status: 403, body: { code: 7 } })
  expect(stored(node)).toBe(0)
  expect((await send(node, ONE, { headers })).status).toBe(200)
})

test('a shard takes only its own topics', async () => {
  const node = await startNode({ shard: { number: 0, of: 2, places: { logs: 1, audit: 0 } } })

  expect(await send(node, ONE)).toMatchObject({
    status: 421,
    body: { message: expect.stringContaining('logs.shop belongs to shard 1') },
  })
  expect((await send(node, ONE, { query: '?topic=audit' })).status).toBe(200)
})

test('a body may be larger than one of /publish, up to 20 MiB unpacked', async () => {
  const node = await startNode({ limits: { bodyBytesMax: 1_024 } })
  const headers = { 'content-encoding': 'gzip' }

  const large = await send(node, requestOf(Array(100).fill(line('a'))))
  const bomb = await send(node, gzipSync(Buffer.alloc(20 * MIB + 1), { level: 1 }), { headers })
  const text = await send(node, ONE, { headers: { 'content-type': 'text/plain' } })

  expect([large.status, bomb.status, text.status, stored(node)]).toEqual([200, 413, 415, 100])
  expect(node.api.memory.bytes).toBe(0)
})

test('LOGS_BODY_BYTES_MAX raises that limit', async () => {
  const node = await startNode({ limits: { logsBodyBytesMax: 21 * MIB } })
  const padded = Buffer.concat([encode(ONE, 'json'), Buffer.alloc(20 * MIB, ' ')])

  expect([(await send(node, padded)).status, stored(node)]).toEqual([200, 1])
})

test('a body that can never fit into the memory gets 413, and no 503 that invites a retry', async () => {
  const node = await startNode({ pendingBytesMax: 2 * MIB })
  const headers = { 'content-encoding': 'gzip' }

  const response = await send(node, gzipSync(Buffer.alloc(2 * MIB)), { headers })

  expect([response.status, node.api.memory.bytes]).toEqual([413, 0])
})

test('a small body that unfolds far is decoded in the other thread, within the memory limit', async () => {
  const node = await startNode({ pendingBytesMax: 2 * MIB })
  const elsewhere = vi.spyOn(node.api.reading, 'readElsewhere')
  const unfolding = (records: number) =>
    requestOf(Array(records).fill(line('a')), { pad: 'x'.repeat(20_000) })

  expect((await send(node, unfolding(10))).status).toBe(200)
  expect(elsewhere).not.toHaveBeenCalled()
  expect((await send(node, unfolding(60))).status).toBe(200)
  expect(elsewhere).toHaveBeenCalledOnce()
  expect((await send(node, unfolding(110))).status).toBe(413)
  node.api.memory.take(MIB)
  expectRetry(await send(node, unfolding(70)), 503, 'overloaded')

  expect([stored(node), node.api.memory.bytes]).toEqual([70, MIB])
})

describe('the exporter is told to retry', () => {
  test('when the disks are full', async () => {
    const node = await startNode()
    node.replica.clusterFull = true

    expectRetry(await send(node, ONE), 503, 'disk_full')
  })

  test('after an internal error, which the node logs', async () => {
    const node = await startNode()
    vi.spyOn(node.backend, 'publish').mockRejectedValue(new TypeError('a bug'))

    expectRetry(await send(node, ONE), 503, 'internal')
    expect(node.faults).toEqual([expect.stringContaining('a bug')])
  })

  test('within 3 s without a leader', async () => {
    const node = await startNode()
    node.sequencer.loseLeader()
    const waiting = send(node, ONE)
    await turnsUntil(() => node.sequencer.pending === 1)

    node.clock.advance(2_550)

    expectRetry(await waiting, 503, 'no_leader')
  })

  test('within 3 s also behind a publish that waits for 10 s, and its events count until then', async () => {
    const node = await startNode()
    node.sequencer.stall()
    const publishes = [node.publish({ topic: 'a', event_id: '1' })]
    await turnsUntil(() => node.sequencer.pending === 1)
    publishes.push(node.publish({ topic: 'a', event_id: '2' }))
    await turnsUntil(() => node.admission.pending === 2)
    const before = node.api.memory.bytes
    const waiting = send(node, ONE)
    await turnsUntil(() => node.admission.pending === 3)

    node.clock.advance(2_900)

    expectRetry(await waiting, 503, 'outcome_unknown')
    expect(node.api.memory.bytes).toBeGreaterThan(before)
    node.sequencer.heal()
    await Promise.all(publishes)
    await turnsUntil(() => node.api.memory.bytes === 0)
  })

  test('after a part of its request, and the retry stores the rest', async () => {
    const node = await startNode({ limits: { batchEventsMax: 1 } })
    const publish = node.backend.publish.bind(node.backend)
    vi.spyOn(node.backend, 'publish').mockImplementationOnce((...call) =>
      publish(...call).finally(() => {
        node.replica.clusterFull = true
      }),
    )

    expectRetry(await send(node, THREE), 503, 'disk_full')
    expect(stored(node)).toBe(1)
    node.replica.clusterFull = false

    expect([(await send(node, THREE)).status, stored(node)]).toEqual([200, 3])
  })
})

test('a request whose parts keep being committed may take longer than 3 s', async () => {
  const node = await startNode({ limits: { batchEventsMax: 1 } })
  const publish = node.backend.publish.bind(node.backend)
  vi.spyOn(node.backend, 'publish').mockImplementation((...call) => {
    node.clock.advance(2_000)
    return publish(...call)
  })

  expect([(await send(node, THREE)).status, stored(node)]).toEqual([200, 3])
})

describe('a chunked body', () => {
  const body = JSON.stringify(ONE)

  /** Sends the body's first bytes one by one, with these pauses after them. */
  async function trickled(pausesMs: readonly number[]): Promise<Wire> {
    const node = await startNode()
    const server = createApiServer(node.api, node.app, 10)
    const wire = new Wire(await server.listen(LOOPBACK, 0))
    onTestFinished(() => server.close(0))
    wire.send('POST /v1/logs HTTP/1.1\r\nhost: node\r\ncontent-type: application/json\r\n')
    wire.send('transfer-encoding: chunked\r\n\r\n')
    for (const [place, pauseMs] of pausesMs.entries()) {
      wire.send(`1\r\n${body[place]}\r\n`)
      await expect.poll(() => node.api.memory.bytes, { interval: 2 }).toBe(place + 1)
      node.clock.advance(pauseMs)
    }
    return wire
  }

  test('may arrive slowly', async () => {
    const wire = await trickled([2_000, 2_000, 2_000])

    wire.send(`${(body.length - 3).toString(16)}\r\n${body.slice(3)}\r\n0\r\n\r\n`)

    await wire.until('\r\n\r\n')
    expect(wire.received).toMatch(/^HTTP\/1.1 200 /)
  })

  test.each([
    ['stalls', [2_600]],
    ['trickles for ever', Array(8).fill(2_000)],
  ])('that %s gets a 503, not a 408', async (_, pausesMs) => {
    const wire = await trickled(pausesMs)

    await wire.untilClosed()

    expect(wire.received).toMatch(/^HTTP\/1.1 503 .*retry-after: 1\r\n.*request_timeout/is)
  })
})
