// While members change, a node names them in responses and streams, to clients that it knows.

import { expect, onTestFinished, test, vi } from 'vitest'
import { MEMBERS_HEADER } from '../../../../client/contract/api/headers.ts'
import { MEMBER_NEWS_MS, parseMemberList } from '../../../../client/contract/api/members.ts'
import { readClients } from '../../../../client/contract/files/clients-file.ts'
import { hashToken } from '../../../../node/front/access/access.ts'
import { createApiServer } from '../../../../node/front/http/server.ts'
import { startNode, type TestNode } from '../../harness.ts'
import { LOOPBACK, Wire } from './wire.ts'

const NEWS = 'n1=http://n1.test:8001/ n2=http://n2.test:8001/'

function addSecond({ backend, clock }: TestNode, url: string | null = 'http://n2.test:8001'): void {
  const [first] = backend.members()
  vi.spyOn(backend, 'members').mockReturnValue([
    first!,
    { ...first!, node_id: 'n2', self: false, url },
  ])
  vi.spyOn(backend, 'rollVersion').mockReturnValue({})
  clock.advance(100)
}

const newsOf = async (node: TestNode, path = '/events', init?: RequestInit) =>
  (await node.request(path, init)).headers.get(MEMBERS_HEADER)

test('responses name the members from a change until MEMBER_NEWS_MS later', async () => {
  const node = await startNode()
  node.clock.advance(100)
  expect(await newsOf(node)).toBeNull()

  addSecond(node)
  node.clock.advance(MEMBER_NEWS_MS)
  expect(await newsOf(node)).toBe(NEWS)

  node.clock.advance(100)
  expect(await newsOf(node)).toBeNull()
})

test.each([
  [null, null],
  ['http://bücher.test/a b\r\n', 'http://xn--bcher-kva.test/a%20b'],
])('the URL %j fits into the header', async (told, read) => {
  const node = await startNode()

  addSecond(node, told)

  expect(parseMemberList((await newsOf(node))!)[1]).toEqual({ node_id: 'n2', url: read })
})

test('without a token, nobody learns the members', async () => {
  const node = await startNode()
  const clients = [{ name: 'app', read: ['**'], tokens: [{ sha256: hashToken('secret') }] }]
  node.api.access.replace(readClients(JSON.stringify({ clients })))

  addSecond(node)

  expect(await newsOf(node, '/events', { headers: { authorization: 'Bearer secret' } })).toBe(NEWS)
  for (const path of ['/events', '/livez', '/nowhere']) expect(await newsOf(node, path)).toBeNull()
})

test('an open stream and a repeated publish get the news, too', async () => {
  const node = await startNode()
  const server = createApiServer(node.api, node.app, 100)
  const port = await server.listen(LOOPBACK, 0)
  onTestFinished(() => server.close(0))
  const [stream, publisher] = [new Wire(port), new Wire(port)]
  const publish = async (id: number) => {
    const body = `{"topic":"a","event_id":"e${id}"}`
    const head = `Host: a\r\nContent-Type: application/json\r\nContent-Length: ${body.length}`
    publisher.send(`POST /publish HTTP/1.1\r\n${head}\r\n\r\n${body}`)
    await publisher.until(`"e${id}"`)
  }
  stream.send('GET /subscribe?topic=silent HTTP/1.1\r\nHost: a\r\n\r\n')
  await stream.until('retry:')
  for (const id of [1, 2]) await publish(id)
  const { appliedIndex } = node.backend.standing()

  addSecond(node)
  await publish(3)

  await stream.until(`: members ${appliedIndex} ${NEWS}\n\n`)
  expect(publisher.received.split(`${MEMBERS_HEADER}: ${NEWS}\r\n`)).toHaveLength(2)
})
