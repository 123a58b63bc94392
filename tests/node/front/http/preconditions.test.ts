// `if_identity` and `session`: a request takes effect only in its own cluster, and not after its client has given it up.

import { describe, expect, test } from 'vitest'
import { FENCED_WRITES } from '../../../../client/contract/api/preconditions.ts'
import { SESSIONS_MAX } from '../../../../node/machine/records/sessions.ts'
import { startNode, startNodes, type TestNode, turnsUntil } from '../../harness.ts'

async function identified(node: TestNode): Promise<string> {
  await turnsUntil(() => node.backend.standing().identity !== null)
  return node.backend.standing().identity!
}

function send(node: TestNode, request: string, body?: object) {
  const [method, path] = request.split(' ') as [string, string]
  const json = body && {
    headers: { 'content-type': 'application/json' },
    body: JSON.stringify(body),
  }
  return node.request(path, { method, ...json })
}

const fence = (node: TestNode, session: string) =>
  send(node, `POST /cache/invalidate?session=${session}`, { key: 'other' })

const ORDER = { topic: 'orders', event_id: 'o-1' }

describe('the identity of a cluster', () => {
  test('is in every response, also in a refusal', async () => {
    const node = await startNode()
    const identity = await identified(node)

    expect((await node.request('/nowhere')).headers.get('sekali-identity')).toBe(identity)
  })

  test('is checked before anything is stored, and a refusal closes the connection', async () => {
    const node = await startNode()
    const identity = await identified(node)

    const refused = await send(node, 'POST /publish?if_identity=another', ORDER)
    const taken = await send(node, `POST /publish?if_identity=${identity}`, ORDER)

    expect(refused.body).toMatchObject({ code: 'bad_parameter', field: 'if_identity' })
    expect(refused.headers.get('connection')).toBe('close')
    expect(taken.body.results).toMatchObject([{ outcome: 'accepted' }])
  })

  test('leaves the other parameters to their route', async () => {
    const node = await startNode()
    const own = `if_identity=${await identified(node)}`

    expect((await node.request(`/events?limit=1&${own}&after=0`)).status).toBe(200)
    expect((await node.request(`/stats?${own}`)).status).toBe(200)
    expect((await node.request(`/stats?${own}&limit=1`)).body.field).toBe('limit')
    expect((await node.request(`/stats?session=a.0.0`)).body.field).toBe('session')
  })

  test('a node that has not applied it yet catches up, and calls no client a stranger', async () => {
    const [n1, n2] = await startNodes(3, { isLeaderless: true })
    n2.replica.pauseApply()
    n1.sequencer.heal()
    const identity = await identified(n1)

    const replies = [`/stats?if_identity=${identity}`, `/events?after=1&history=${identity}`].map(
      (path) => n2.request(path),
    )
    await n1.publish(ORDER)
    n2.replica.resumeApply()

    expect((await Promise.all(replies)).map(({ status }) => status)).toEqual([200, 200])
  })

  test('names the history of positions, and `first` stays valid', async () => {
    const node = await startNode()
    const identity = await identified(node)
    await node.publish(ORDER)
    const read = (history: string) => node.request(`/events?after=1&history=${history}`)

    expect((await read(identity)).status).toBe(200)
    expect((await read('first')).status).toBe(200)
    expect((await read('another')).body).toMatchObject({
      code: 'history_changed',
      shared_position: 0,
    })
  })
})

describe('a session', () => {
  const JOBS = { topic: 'orders' }
  const LOCK = { resource: 'r', client_id: 'c' }
  const FENCED: [request: string, body?: object][] = [
    ['POST /publish', { ...ORDER, event_id: 'late' }],
    ['POST /cache/set', { key: 'k', value: 'late' }],
    ['GET /cache/get?key=missing&client_id=c&fill_ms=100'],
    ['POST /cache/invalidate', { key: 'k', everywhere: true }],
    ['POST /cache/watch', { client_id: 'c', wait_ms: 0 }],
    ['POST /locks/acquire', { ...LOCK, resource: 'free' }],
    ['POST /locks/release', LOCK],
    ['POST /queue/consume', JOBS],
    ['POST /queue/ack', { ...JOBS, id: 'o-1' }],
    ['PUT /queue/groups', { ...JOBS, paused: true }],
    ['DELETE /queue/groups?topic=orders'],
    ['POST /queue/redrive', { ...JOBS, state: 'retrying' }],
    ['POST /queue/discard', { ...JOBS, id: 'o-1' }],
    ['POST /queue/replay', { ...JOBS, name: 'again', positions: [1] }],
    ['PUT /retention', { rules: [{ topic: 'orders', max_age_sec: 60 }] }],
    ['POST /retention/change', { topic: 'orders', max_age_sec: 60 }],
    ['POST /forget', JOBS],
    ['POST /forget', { ids: [ORDER] }],
    ['PUT /members/n4'],
    ['DELETE /members/n3'],
  ]
  /** A second application changes nothing: events have ids, and a token is never given out again. */
  const IDEMPOTENT =
    /publish|logs|lines|hooks|loki|seen|renew|extend|nack|legacy_results|requeue_expired|cluster|purge/

  test.each(FENCED)('of an older epoch changes nothing: %s', async (request, body) => {
    const [node] = (await startNodes(3)) as [TestNode]
    await identified(node)
    await node.publish(ORDER)
    await send(node, 'POST /cache/set', { key: 'k', value: 'new' })
    await send(node, 'POST /locks/acquire', LOCK)
    await send(node, 'PUT /queue/groups', JOBS)
    node.newcomers.push({ node_id: 'n4', peer_url: 'http://n4.test:9001' } as never)
    await fence(node, 'a.0.1')
    const before = node.machine.records.totals.digest

    const late = await send(
      node,
      `${request}${request.includes('?') ? '&' : '?'}session=a.0.0`,
      body,
    )

    expect(late.body).toMatchObject({ code: 'behind', field: 'session', generation: 0 })
    expect(node.machine.records.totals.digest).toEqual(before)
    expect((await node.request('/events')).body.events).toHaveLength(1)
  })

  test('is taken by every write that is not idempotent', async () => {
    const { described } = await startNode()
    const operations = described.flatMap(({ operations }) => Object.entries(operations))
    const fenced = operations.filter(([, { isFenced }]) => isFenced).map(([name]) => name)
    const others = operations.map(([name]) => name).filter((name) => !fenced.includes(name))
    const tested = FENCED.map(([request]) => request.replace(/\?.*/, '').replace(/n\d$/, ':id'))

    expect(new Set(fenced)).toEqual(new Set(tested))
    expect(fenced.filter((name) => !FENCED_WRITES.test(name))).toEqual([
      'POST /publish',
      'GET /cache/get',
    ])
    expect(others.filter((name) => FENCED_WRITES.test(name))).toEqual([])
    expect(others.filter((name) => !name.startsWith('GET') && !IDEMPOTENT.test(name))).toEqual([])
  })

  test('fences also when its own request is refused, and leaves other sessions alone', async () => {
    const node = await startNode()
    await identified(node)
    const set = (session: string, more?: object) =>
      send(node, `POST /cache/set?session=${session}`, { key: 'k', value: 1, ...more })

    expect((await set('a.0.1', { if_version: 7 })).body.code).toBe('version_conflict')
    expect((await set('a.0.0')).body.field).toBe('session')
    expect((await set('b.0.0')).status).toBe(200)
  })

  test('fences a poll that waits already', async () => {
    const node = await startNode()
    await identified(node)
    await send(node, 'PUT /queue/groups', JOBS)
    const waiting = send(node, 'POST /queue/consume?session=a.0.0', { ...JOBS, wait_sec: 20 })
    await turnsUntil(() => node.backend.clientsWait)

    await fence(node, 'a.0.1')
    await node.publish(ORDER)

    expect((await waiting).body.field).toBe('session')
    expect((await send(node, 'POST /queue/consume', JOBS)).body).toMatchObject({ deliveries: 1 })
  })

  test('does not say "no effect" of a poll that has created its group', async () => {
    const node = await startNode()
    await identified(node)
    const waiting = send(node, 'POST /queue/consume?session=a.0.0', { ...JOBS, wait_sec: 20 })
    await turnsUntil(() => node.backend.clientsWait)

    await fence(node, 'a.0.1')
    await node.publish(ORDER)

    expect((await waiting).body.code).toBe('outcome_unknown')
    expect((await waiting).body.field).toBeUndefined()
  })

  test('that a full table has forgotten is refused, and is told how to go on', async () => {
    const node = await startNode()
    await identified(node)
    const sessions = Array.from({ length: SESSIONS_MAX }, (_, place) => `${'x'.repeat(28)}${place}`)
    const records = node.machine.records.store.of('sessions')
    await Promise.all(sessions.map((id) => fence(node, `${id}.0.${'9'.repeat(15)}`)))
    expect(records.count).toBe(SESSIONS_MAX)
    expect(records.hasRoom(0)).toBe(true)

    const oneMore = await fence(node, 'a.0.1')

    expect(oneMore.body).toMatchObject({ field: 'session', generation: 1 })
    expect(records.count).toBe(1)
    expect((await fence(node, `${sessions[0]}.0.0`)).body.field).toBe('session')
    expect((await fence(node, 'b.1.0')).status).toBe(200)
  })
})
