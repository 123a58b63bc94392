// `sekali members` and a sharded client, against nodes in this process whose voters stand still. So a
// removal never comes to rest here; tests/failover has real nodes.

import { execFile } from 'node:child_process'
import { once } from 'node:events'
import { createServer, type Server } from 'node:http'
import type { AddressInfo } from 'node:net'
import { join } from 'node:path'
import { expect, onTestFinished, test, vi } from 'vitest'
import type { Shard } from '../../../client/contract/api/shards.ts'
import { Sekali } from '../../../client/sekali.ts'
import { MembersMachine } from '../../../node/capabilities/members/index.ts'
import { shardMark } from '../../../node/config/shard.ts'
import { createApiServer } from '../../../node/front/http/server.ts'
import { REPORT_EVERY_MS } from '../../../node/peers/gossip.ts'
import { startNodes, type TestNode } from '../../node/harness.ts'
import { IS_FULL } from '../../volume.ts'

const COMMAND = join(import.meta.dirname, '..', '..', '..', 'cluster', 'sekali.mjs')
const places = { orders: 0, mails: 1 }

async function listen({ api, app }: TestNode): Promise<string> {
  const server = createApiServer(api, app, 100)
  onTestFinished(() => server.close(0))
  return `http://127.0.0.1:${await server.listen('127.0.0.1', 0)}`
}

async function listenPlain(server: Server): Promise<string> {
  onTestFinished(() => void server.close())
  await once(server.listen(0, '127.0.0.1'), 'listening')
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}`
}

async function start(count: number, shard?: Shard) {
  const node = (await startNodes(count, { ...(shard && { shard }) }))[0]!
  return {
    node,
    url: await listen(node),
    wishOf: (id: string) => node.backend.machine(MembersMachine).all.get(id)?.wish,
    connect: (node_id: string, its = shard) =>
      node.newcomers.push({
        node_id,
        peer_url: 'http://127.0.0.1:1',
        newest_log_format: 4,
        shard: shardMark(its ?? null),
      }),
  }
}

const startShards = () =>
  Promise.all([start(3, { number: 0, of: 2, places }), start(3, { number: 1, of: 2, places })])

function run(nodes: string, words: string, env = {}) {
  return new Promise<{ code: unknown; stdout: string; stderr: string }>((resolve) => {
    const all = [COMMAND, ...`members ${words} --nodes ${nodes}`.split(/ +/)]
    execFile(
      process.execPath,
      all,
      { env: { ...process.env, ...env } },
      (error, stdout, stderr) => {
        resolve({ code: error?.code ?? 0, stdout, stderr })
      },
    )
  })
}

test('`add` waits for a node that is still connecting', async () => {
  const { node, url, connect } = await start(4)
  node.replica.voters = ['n1', 'n2', 'n3']
  vi.spyOn(node.api.requests, 'problem').mockImplementationOnce(() => void connect('n4'))

  expect(await run(url, 'add n4')).toEqual({
    code: 0,
    stdout: expect.stringContaining('n1 voter (leader) · n2 voter · n3 voter · n4 learner'),
    stderr: 'waiting for n4 to connect\n',
  })
})

test('`add` does not wait for a node of another shard', async () => {
  const { url, connect } = await start(1)
  connect('n2', { number: 1, of: 2, places })

  expect(await run(url, 'add n2 --wait 600')).toMatchObject({
    code: 1,
    stderr: expect.stringMatching(/^sekali members: n2 has SHARD=1\/2, but this cluster has no/),
  })
})

test('`add` at a follower waits until the learner reports that it has caught up', async () => {
  const nodes = await startNodes(4)
  const [, follower, , learner] = nodes as [TestNode, TestNode, TestNode, TestNode]
  for (const { replica } of nodes) replica.voters = ['n1', 'n2', 'n3']
  follower.newcomers.push({ node_id: 'n4', peer_url: 'http://127.0.0.1:1', newest_log_format: 4 })
  const url = await listen(follower)
  // As with a token over http, the command learns no other nodes.
  const token = { SEKALI_TOKEN: 'sk_unchecked' }

  expect(await run(url, 'add n4 --wait 0.1', token)).toMatchObject({
    code: 1,
    stderr: expect.stringContaining('not yet at rest'),
  })

  await learner.replica.settle()
  learner.clock.advance(REPORT_EVERY_MS)
  follower.view.gossip.hear('n4', learner.told.at(-1)!)
  expect(await run(url, 'add n4', token)).toMatchObject({ code: 0 })
})

test('a removal succeeds if the only node in reach exits after it has left the voters', async () => {
  const [, leaving] = (await startNodes(3)) as [TestNode, TestNode]
  let polls = 0
  const server = createServer(async ({ url, method }, response) => {
    const { status, headers, text } = await leaving.request(url!, { method: method! })
    response.writeHead(status, { ...Object.fromEntries(headers), connection: 'close' }).end(text)
    if (method === 'DELETE') leaving.replica.voters = ['n1', 'n3']
    // One of the requests may be the SDK's own search for nodes.
    else if (!leaving.replica.voters.includes('n2') && ++polls === 3) server.close()
  })
  const url = await listenPlain(server)

  expect(await run(url, 'remove n2', { SEKALI_TOKEN: 'sk_unchecked' })).toMatchObject({
    code: 0,
    stdout: expect.stringContaining('n2 is no voter any more, and has gone; ask another node'),
  })
})

test('a removal says what it costs, and fails if the cluster does not come to rest', async () => {
  const { url } = await start(3)

  expect(await run(url, 'remove n3 --wait 0.1')).toEqual({
    code: 1,
    stdout: expect.stringMatching(/survives no failure instead of one.*\n.*n3 leaving/),
    stderr: expect.stringContaining('not yet at rest; the change is stored'),
  })
})

test.runIf(IS_FULL)('a tenth member is refused without retries', async () => {
  const { node, url, connect } = await start(9)
  const problem = vi.spyOn(node.api.requests, 'problem')
  connect('n10')

  expect(await run(url, 'add n10')).toMatchObject({ code: 1, stdout: '' })
  expect(problem).toHaveBeenCalledExactlyOnceWith('limit_reached')
})

test.runIf(IS_FULL)(
  'a change covers all shards or the one that is named, and goes on after one that fails',
  async () => {
    const [zero, one] = await startShards()
    const all = `${zero.url};${one.url}`
    const wishes = (id: string) => [zero.wishOf(id), one.wishOf(id)]
    one.connect('n4')

    expect(await run(zero.url, 'remove n3')).toMatchObject({ code: 2 })
    expect(await run(all, 'add n4 --wait 0')).toMatchObject({
      code: 1,
      stdout: expect.stringMatching(/^shard 1 of 2: n1 voter \(leader\).*n4 learner/),
      stderr: expect.stringContaining('shard 0 of 2: n4 is not connected'),
    })
    expect(wishes('n4')).toEqual([undefined, 'member'])
    expect(await run(all, 'remove n3 --shard 0 --wait 0')).toMatchObject({ code: 0 })
    expect(wishes('n3')).toEqual(['leaving', 'member'])
    expect(await run(all, 'remove n3 --wait 0')).toMatchObject({ code: 0 })
    expect(wishes('n3')).toEqual(['leaving', 'leaving'])
  },
)

test.runIf(IS_FULL)('a sharded client learns a new node for its shard alone', async () => {
  const [zero, one] = await startShards()
  const sekali = new Sekali({ shards: [[zero.url], [one.url]] })
  onTestFinished(() => sekali.close())
  const publish = () => sekali.publish([{ topic: 'orders' }, { topic: 'mails' }])
  await publish()
  one.connect('n4')
  await one.node.request('/members/n4', { method: 'PUT' })
  one.node.clock.advance(100)

  await publish()

  const knows = sekali.shards.map(({ nodes }) => nodes.includes('http://n4.test:8001'))
  expect(knows).toEqual([false, true])
})
