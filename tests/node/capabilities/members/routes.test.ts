// PUT and DELETE /members/ID, and the members in GET /cluster. The voters stand still here; the
// reconciler has tests of its own.

import { describe, expect, test } from 'vitest'
import { MEMBERS_MAX } from '../../../../client/contract/api/members.ts'
import { type Cluster, clusterSchema } from '../../../../client/contract/api/state.ts'
import { readClients } from '../../../../client/contract/files/clients-file.ts'
import { MembersMachine } from '../../../../node/capabilities/members/index.ts'
import { shardMark } from '../../../../node/config/shard.ts'
import { hashToken } from '../../../../node/front/access/access.ts'
import { REPORT_EVERY_MS } from '../../../../node/peers/gossip.ts'
import {
  PUBLISH_DEADLINE_MS,
  type Reply,
  startNodes,
  type TestNode,
  turnsUntil,
} from '../../harness.ts'

async function start(count = 3): Promise<[TestNode, TestNode, TestNode]> {
  const nodes = await startNodes(count)
  for (const { replica } of nodes) await replica.settle()
  return nodes as [TestNode, TestNode, TestNode]
}

function connect(node: TestNode, id: string, shard?: string): void {
  const peer_url = `http://${id}.test:9001`
  node.newcomers.push({ node_id: id, peer_url, newest_log_format: 4, shard })
}

const add = (node: TestNode, id: string) => node.request(`/members/${id}`, { method: 'PUT' })
const remove = (node: TestNode, id: string) => node.request(`/members/${id}`, { method: 'DELETE' })
const wishesOf = ({ backend }: TestNode) => backend.machine(MembersMachine).all
const clusterOf = async (node: TestNode): Promise<Cluster> =>
  clusterSchema.parse((await node.request('/cluster')).body)
const membershipsOf = async (node: TestNode) =>
  (await clusterOf(node)).members.map((one) => `${one.node_id} ${one.membership}`).join(', ')

function tell(from: TestNode, to: TestNode): void {
  from.clock.advance(REPORT_EVERY_MS)
  to.view.gossip.hear(from.replica.id, from.told.at(-1)!)
}

async function whileTimePasses({ clock }: TestNode, call: Promise<Reply>): Promise<Reply> {
  let hasEnded = false
  const ended = call.finally(() => {
    hasEnded = true
  })
  await turnsUntil(() => {
    clock.advance(10)
    return hasEnded
  })
  return ended
}

/** Returns the problem, after it has checked that no wish has changed. */
async function refusal(node: TestNode, call: () => Promise<Reply>) {
  const before = [...wishesOf(node)]
  const { body } = await call()
  await node.replica.settle()
  expect([...wishesOf(node)]).toEqual(before)
  return body
}

describe('adding', () => {
  test('a waiting node has no URL for clients, and becomes a learner', async () => {
    const [leader, follower] = await start()
    connect(follower, 'n4')
    expect((await clusterOf(follower)).members[3]).toMatchObject({
      ...{ node_id: 'n4', membership: 'waiting', counts: false },
      ...{ url: null, peer_url: 'http://n4.test:9001' },
    })

    const { body } = await add(follower, 'n4')

    const voters = ['n1', 'n2', 'n3']
    expect(body).toEqual({ node_id: 'n4', membership: 'learner', voters, may_fail: 1 })
    await leader.replica.settle()
    for (const node of [leader, follower]) {
      expect(await membershipsOf(node)).toBe('n1 voter, n2 voter, n3 voter, n4 learner')
    }
    expect((await clusterOf(leader)).members[3]!.peer_url).toBe('http://n4.test:9001')
  })

  test('a repetition succeeds, also after the node has gone down', async () => {
    const [node] = await start()
    connect(node, 'n4')
    const first = await add(node, 'n4')
    node.newcomers.length = 0

    expect(await refusal(node, () => add(node, 'n4'))).toEqual(first.body)
  })

  test('a founder is a member already, and gets no record', async () => {
    const [node] = await start(2)

    expect(await refusal(node, () => add(node, 'n2'))).toMatchObject({ membership: 'voter' })
  })

  test.each(['n5', 'N4', 'constructor'])('%s is not connected', async (id) => {
    const [node] = await start()
    connect(node, 'n4')

    expect(await refusal(node, () => add(node, id))).toMatchObject({
      status: 409,
      code: 'not_connected',
      detail: `${id} is not connected; nodes that wait: n4`,
    })
  })

  const zero = { number: 0, of: 2, places: { a: 0, b: 1 } }

  test.each([
    [zero, { ...zero, number: 1 }, 'SHARD', 'SHARD=1/2, but this cluster has SHARD=0/2'],
    [zero, { ...zero, of: 3 }, 'SHARD', 'SHARD=0/3, but this cluster has SHARD=0/2'],
    [zero, null, 'SHARD', 'no SHARD, but this cluster has SHARD=0/2'],
    [null, zero, 'SHARD', 'SHARD=0/2, but this cluster has no SHARD'],
    [zero, { ...zero, places: { a: 1, b: 1 } }, 'SHARD_PLACES', 'other SHARD_PLACES'],
  ])('a cluster of %j refuses a node of %j', async (shard, its, field, cause) => {
    const node = (await startNodes(1, { ...(shard && { shard }) }))[0]!
    connect(node, 'n2', shardMark(its))

    expect(await refusal(node, () => add(node, 'n2'))).toMatchObject({
      ...{ status: 409, code: 'not_connected', field },
      detail: expect.stringContaining(`n2 has ${cause}`),
    })

    connect(node, 'n3', shardMark(shard && { ...shard, places: { b: 1, a: 0 } }))
    expect((await add(node, 'n3')).status).toBe(200)
  })

  test('an id that is leaving or removed never comes back, connected or not', async () => {
    const [node] = await start()
    await remove(node, 'n3')
    const refused = { status: 409, code: 'id_was_removed' }
    expect(await refusal(node, () => add(node, 'n3'))).toMatchObject(refused)

    await node.backend.request([['members', { type: 'removed', node: 'n3' }]], 1e9)
    expect(await refusal(node, () => add(node, 'n3'))).toMatchObject(refused)
    connect(node, 'n3')
    expect(await membershipsOf(node)).toBe('n1 voter, n2 voter')
    expect(await refusal(node, () => add(node, 'n3'))).toMatchObject(refused)
    expect((await remove(node, 'n3')).body).toMatchObject({ membership: 'removed' })
  })

  test('of two calls at once for the last place, one gets it', async () => {
    const [one, other] = await start()
    for (let number = 4; number < MEMBERS_MAX; number += 1) {
      connect(one, `n${number}`)
      await add(one, `n${number}`)
    }
    connect(one, 'a')
    connect(other, 'b')

    const replies = await Promise.all([add(one, 'a'), add(other, 'b')])

    expect(replies.map(({ status }) => status).sort()).toEqual([200, 429])
    expect(replies.find(({ status }) => status === 429)!.body).toMatchObject({
      code: 'limit_reached',
      limit: { value: MEMBERS_MAX },
    })
    expect(wishesOf(other).size).toBe(MEMBERS_MAX)
  })
})

describe('removing', () => {
  test('a voter is leaving, and a repetition changes nothing', async () => {
    const [node] = await start()

    const { body } = await remove(node, 'n3')

    expect(body).toMatchObject({ node_id: 'n3', membership: 'leaving', may_fail: 1 })
    expect(await membershipsOf(node)).toBe('n1 voter, n2 voter, n3 leaving')
    expect(await refusal(node, () => remove(node, 'n3'))).toEqual(body)
  })

  test.each(['n9', 'n4', 'toString'])('%s is no member', async (id) => {
    const [node] = await start()
    connect(node, 'n4')

    expect(await refusal(node, () => remove(node, id))).toMatchObject({ code: 'not_found' })
  })

  test('the only node stays', async () => {
    const [node] = await start(1)

    const problem = await refusal(node, () => remove(node, 'n1'))

    expect(problem).toMatchObject({ status: 409, code: 'would_lose_majority', away: [] })
  })

  const ABSENCES: Record<string, (asked: TestNode, absent: TestNode) => void> = {
    'is not connected': (asked) => void asked.unlinked.add('n3'),
    'cannot be dialled': (asked) => void asked.unreached.add('n3'),
    'has a slow disk': (_, absent) => {
      absent.replica.isOutpaced = true
    },
    'has lost its data': (_, absent) => {
      absent.replica.standing = 'suspect'
    },
    'is stopping': (asked, absent) => {
      absent.backend.drain()
      tell(absent, asked)
    },
  }

  test.each(Object.keys(ABSENCES))('while n3 %s, it can go, but n2 cannot', async (absence) => {
    const [node, , third] = await start()
    expect((await clusterOf(node)).may_fail).toBe(1)

    ABSENCES[absence]!(node, third)

    expect((await clusterOf(node)).may_fail).toBe(0)
    const problem = await refusal(node, () => whileTimePasses(node, remove(node, 'n2')))
    expect(problem).toMatchObject({ status: 409, code: 'would_lose_majority', away: ['n3'] })
    expect((await remove(node, 'n3')).status).toBe(200)
  })

  test('a learner that is down costs no margin', async () => {
    const [node] = await start()
    connect(node, 'n4')
    await add(node, 'n4')

    node.unlinked.add('n4')

    expect((await clusterOf(node)).may_fail).toBe(1)
    expect((await remove(node, 'n4')).body).toMatchObject({ membership: 'leaving', may_fail: 1 })
  })

  test('three calls at once for all three nodes leave one', async () => {
    const nodes = await start()

    const replies = await Promise.all(nodes.map((node) => remove(node, node.replica.id)))

    expect(replies.map(({ status }) => status).sort()).toEqual([200, 200, 409])
  })
})

test('a follower that lags responds with the latest wishes', async () => {
  const [leader, follower] = await start()
  follower.replica.pauseApply()
  connect(leader, 'n4')
  await add(leader, 'n4')
  await remove(leader, 'n3')

  const replies = Promise.all([add(follower, 'n4'), add(follower, 'n3'), remove(follower, 'n4')])
  await new Promise((resolve) => setImmediate(resolve))
  follower.replica.resumeApply()

  const outcomes = (await replies).map(({ body }) => body.code ?? body.membership)
  expect(outcomes).toEqual(['learner', 'id_was_removed', 'leaving'])
})

describe.each([add, remove])('%o', (call) => {
  test.each(['-n4', 'n%204', 'n%2F4', 'n%ff', 'ü', '__proto__', 'n'.repeat(64)])(
    'refuses the id %s',
    async (id) => {
      const [node] = await start(1)

      const problem = await refusal(node, () => call(node, id))

      expect(problem).toMatchObject({ status: 400, code: 'bad_parameter', field: 'id' })
    },
  )

  test('needs the right `operate`', async () => {
    const [node] = await start()
    connect(node, 'n4')
    const client = { name: 'a', may: ['observe', 'forget'], tokens: [{ sha256: hashToken('a') }] }
    node.api.access.replace(readClients(JSON.stringify({ clients: [client] })))
    const [path, method] = call === add ? ['/members/n4', 'PUT'] : ['/members/n3', 'DELETE']
    const ask = (headers: Record<string, string>) =>
      refusal(node, () => node.request(path, { method, headers }))

    expect(await ask({})).toMatchObject({ code: 'unauthenticated' })
    expect(await ask({ authorization: 'Bearer a' })).toMatchObject({ code: 'forbidden' })
  })

  test('leaves an audit line at the node that took it, unless it is refused', async () => {
    const [node, other] = await start()
    connect(node, 'n4')
    const client = { name: 'ops', may: ['operate'], tokens: [{ sha256: hashToken('ops') }] }
    node.api.access.replace(readClients(JSON.stringify({ clients: [client] })))
    const [member, method, audit] =
      call === add ? ['n4', 'PUT', 'add_member'] : ['n3', 'DELETE', 'remove_member']
    const init = { method, headers: { authorization: 'Bearer ops' } }
    const ask = (id: string) => whileTimePasses(node, node.request(`/members/${id}`, init))

    expect((await ask('n9')).status).toBe(call === add ? 409 : 404)
    expect((await ask(member)).status).toBe(200)

    expect(node.audits).toEqual([{ audit, client: 'ops', outcome: 'done', member }])
    expect(other.audits).toEqual([])
  })

  test('needs a leader', async () => {
    const [node] = await start()
    connect(node, 'n4')
    node.sequencer.loseLeader()
    let problem: unknown

    void refusal(node, () => call(node, call === add ? 'n4' : 'n3')).then((body) => {
      problem = body
    })
    await turnsUntil(() => {
      node.clock.advance(PUBLISH_DEADLINE_MS)
      return problem !== undefined
    })

    expect(problem).toMatchObject({ status: 503, code: 'no_leader' })
  })
})

describe('health', () => {
  const healthAt = async (node: TestNode) => {
    const { members, may_fail } = await clusterOf(node)
    const overview = (await node.request('/overview')).body
    expect(overview.may_fail).toBe(may_fail)
    expect((await node.request('/metrics')).text).toContain(`sekali_raft_may_fail ${may_fail}\n`)
    return [may_fail, ...members.map((one) => `${one.health} ${one.unreachable_from ?? ''}`.trim())]
  }

  test('a voter that the leader cannot dial is not healthy at any node, although all hear it', async () => {
    const [leader, follower] = await start()

    leader.unreached.add('n3')
    tell(leader, follower)

    for (const node of [leader, follower])
      expect(await healthAt(node)).toEqual([0, 'healthy', 'healthy', 'unreachable n1'])
  })

  test('two followers without a link elect nobody, so no node may fail; either can be removed', async () => {
    const [leader, n2, n3] = await start()

    n2.unreached.add('n3')
    n3.unreached.add('n2')
    for (const follower of [n2, n3]) tell(follower, leader)

    expect(await healthAt(leader)).toEqual([0, 'healthy', 'unreachable n3', 'unreachable n2'])
    expect((await whileTimePasses(leader, remove(leader, 'n1'))).status).toBe(409)
    expect((await whileTimePasses(leader, remove(leader, 'n3'))).status).toBe(200)
  })

  test('without a leader, no node may fail', async () => {
    const [node] = await start()

    node.sequencer.loseLeader()

    expect(await healthAt(node)).toEqual([0, 'no_leader', 'no_leader', 'no_leader'])
  })

  test('a change of health is told without waiting for the next report', async () => {
    const [leader, , n3] = await start()
    leader.clock.advance(REPORT_EVERY_MS)
    const reports = leader.told.length
    leader.clock.advance(100)
    expect(leader.told).toHaveLength(reports)

    n3.replica.isOutpaced = true
    leader.clock.advance(100)

    expect(leader.told).toHaveLength(reports + 1)
  })

  test.each([
    [1, 1],
    [2, 2],
    [3, 2],
    [5, 3],
  ])('%i voters acknowledge on %i disks', async (count, copies) => {
    expect(await clusterOf((await start(count))[0])).toMatchObject({ copies })
  })
})

describe('an empty node with the id of a member', () => {
  const ELSEWHERE = { node_id: 'n3', peer_url: 'http://elsewhere.test:9001' }

  test('is shown, and takes the place only if that member is away and the operator adds it', async () => {
    const [node] = await start()
    node.newcomers.push({ ...ELSEWHERE, newest_log_format: 4 })

    expect(await clusterOf(node)).toMatchObject({ duplicate_ids: [ELSEWHERE] })
    await add(node, 'n3')
    expect(wishesOf(node).size).toBe(0)
    node.unlinked.add('n3')
    await add(node, 'n3')

    expect(wishesOf(node).get('n3')).toEqual({ wish: 'member', peerUrl: ELSEWHERE.peer_url })
  })

  test('is refused if it belongs to another shard', async () => {
    const [node] = await start()
    const shard = shardMark({ number: 1, of: 2, places: {} })
    node.newcomers.push({ ...ELSEWHERE, newest_log_format: 4, shard })
    node.unlinked.add('n3')

    expect(await refusal(node, () => add(node, 'n3'))).toMatchObject({ field: 'SHARD' })
  })

  test('is not shown if it is that member, at its own address', async () => {
    const [node] = await start()

    connect(node, 'n3')

    expect(await clusterOf(node)).toMatchObject({ duplicate_ids: [] })
  })
})
