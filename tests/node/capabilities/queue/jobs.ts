// The queue of a test node, for the topic `jobs`.

import { expect } from 'vitest'
import { startNode, type TestNode } from '../../harness.ts'

export async function startJobs(options = {}) {
  const node = await startNode(options)
  return jobsOf(node)
}

export function jobsOf(node: TestNode) {
  const headers = { 'content-type': 'application/json' }
  const request = (path, body, method = 'POST') =>
    node.request(path, { method, headers, body: JSON.stringify(body) })
  const ok = async (replied) => {
    const reply = await replied
    expect(reply.status, reply.text).toBe(200)
    return reply.body
  }
  const queue = (route, body = {}, method = 'POST') =>
    request(`/queue/${route}`, { topic: 'jobs', ...body }, method)
  const send = (route, body = {}) => ok(queue(route, body))
  const take = (body = {}) =>
    send('consume', { max: 1_000, visibility_timeout_sec: 3_600, ...body })

  async function until(isSo, stepMs = 100) {
    for (let steps = 0; !(await isSo()); steps += 1) {
      expect(steps).toBeLessThan(1_000)
      node.clock.advance(stepMs)
      await new Promise((resolve) => setImmediate(resolve))
      await node.replica.settle()
    }
  }

  async function work(body = {}) {
    const { messages, token } = await take(body)
    if (token === undefined) return []
    await send('ack', { token, group: body.group, topic: body.topic ?? 'jobs' })
    return [...messages.map(({ id }) => id), ...(await work(body))]
  }

  return {
    node,
    request,
    ok,
    queue,
    send,
    take,
    until,
    fail: async (how) => send('nack', { token: (await take({ max: 1 })).token, ...how }),
    /** Finishes all that a worker gets now, and returns the ids. */
    work,
    /** The further fields of each event, by its id. */
    publish: (events) =>
      ok(
        node.publish(
          Object.entries(events).map(([event_id, more]) => ({ topic: 'jobs', event_id, ...more })),
        ),
      ),
    setUp: (settings = {}) => ok(queue('groups', settings, 'PUT')),
    figures: async (group = 'default') =>
      (await ok(node.request(`/queue/groups?group=${group}`))).groups[0],
    inSeconds: (seconds) => new Date(node.clock.wallMs() + 1_000 * seconds).toISOString(),
    /** For a time in which some event falls due. */
    async fallDue(seconds) {
      const before = node.backend.events.dueToMs
      node.clock.advance(1_000 * seconds)
      await until(() => node.backend.events.dueToMs > before, 1)
    },
  }
}

/** Each id names a state. `unread` waits beyond the frontier. */
export async function oneInEachState(jobs) {
  await jobs.publish({ done: {} })
  await jobs.work()
  await jobs.publish({
    dead: {},
    retrying: {},
    held: {},
    scheduled: { delay_sec: 60 },
    waiting: {},
  })
  await jobs.fail({ mode: 'dead', reason: 'no such customer' })
  await jobs.fail({ delay_sec: 3_600, reason: 'the bank is down' })
  await jobs.take({ max: 1 })
  await jobs.publish({ unread: {} })
}
