// Uses a cluster of three real processes as a user does: publishes at each node, kills the leader
// under load, kills all nodes, and compares them. The tests check that everything that was
// acknowledged is stored. They do not check how long anything takes.

import path from 'node:path'
import { afterEach, describe, expect, test } from 'vitest'
import type { PublishAnswer } from '../../client/contract/api/publish.ts'
import type { NodeClient } from '../../cluster/commands/common/node-client.ts'
import { clusterOfFile } from '../fixture.ts'
import { committed, compare, expectAllStored, Load, newId, run } from './load.ts'

const COMMANDS = path.join(import.meta.dirname, '..', '..', 'cluster', 'commands')

const cluster = await clusterOfFile()
const { clients } = cluster
let load: Load | null = null

// If a test has failed, its load must not continue during the next test.
afterEach(async () => {
  await load?.stop()
  load = null
})

async function publish(client: NodeClient, event: object): Promise<PublishAnswer> {
  return committed(await client.publish(JSON.stringify(event)))
}

describe('a cluster of three processes', () => {
  test('takes an event at each node: accepted once, a duplicate ever after, at the same position', async () => {
    const event = { ...newId(), payload: { total: 42 } }

    const answers: PublishAnswer[] = []
    for (const client of [...clients, ...clients]) answers.push(await publish(client, event))

    expect(answers.map(({ results }) => results[0]!.outcome)).toEqual([
      'accepted',
      ...Array(5).fill('duplicate'),
    ])
    expect(new Set(answers.map(({ results }) => results[0]!.position)).size).toBe(1)
  })

  test('tells in each answer a position that includes what it answers, also beside those who follow', async () => {
    const following = new AbortController()
    for (const url of cluster.urls) {
      const stream = await fetch(`${url}/subscribe`, { signal: following.signal })
      expect(stream.status).toBe(200)
    }
    for (let round = 0; round < 30; round++) {
      const answer = await clients[round % 3]!.publish(JSON.stringify({ ...newId(), payload: {} }))
      const [result] = committed(answer).results
      expect(answer.position).toBeGreaterThanOrEqual(result!.position!)
    }
    following.abort()
  })

  test('of 50 equal publishes in parallel, exactly one is accepted', async () => {
    const event = { ...newId('race'), payload: {} }

    const answers = await Promise.all(
      Array.from({ length: 50 }, (_, place) => publish(clients[place % 3]!, event)),
    )

    const results = answers.map((answer) => answer.results[0]!)
    expect(results.filter(({ outcome }) => outcome === 'accepted')).toHaveLength(1)
    expect(new Set(results.map(({ position }) => position)).size).toBe(1)
  })

  test('loses nothing when the leader is killed, and then all nodes at once; no surviving node answers with an error', async () => {
    load = new Load(clients)
    await load.more(20)

    const leader = await cluster.waitForAll()
    await cluster.kill(leader, 'SIGKILL')
    await load.more(20)
    cluster.start(leader)
    await cluster.waitForAll()
    await load.more(20)
    const refusedBySurvivors = load.refusals.filter(({ node }) => node !== leader)
    await Promise.all(cluster.ids.map((id) => cluster.kill(id, 'SIGKILL')))
    cluster.startAll()
    await cluster.waitForAll()
    await load.more(20)
    await load.stop()

    expect(refusedBySurvivors).toEqual([])
    await expectAllStored(load, clients)
    expect(await compare(cluster.urls)).toMatchObject({
      code: 0,
      text: expect.stringContaining('equal at'),
    })
  })

  test('is compared as not equal while a node is missing', async () => {
    await cluster.stop('n3')

    const parameters = ['--nodes', cluster.urls.join(','), '--wait', '1']
    const strict = run(process.execPath, [path.join(COMMANDS, 'compare.ts'), ...parameters])
    await expect(strict).rejects.toMatchObject({
      code: 1,
      stdout: expect.stringContaining('does not answer (connection refused)'),
    })
    const lenient = await run(process.execPath, [
      path.join(COMMANDS, 'compare.ts'),
      ...parameters,
      '--allow-missing',
    ])
    expect(lenient.stdout).toContain('of 2 nodes')

    cluster.start('n3')
    await cluster.waitForAll()
  })

  test('is published to by command: the second time, everything is a duplicate', async () => {
    const parameters = [
      path.join(COMMANDS, 'publish.ts'),
      ...['--nodes', cluster.urls.join(','), '--events', '500', '--duplicate', '0', '--seed', '7'],
    ]

    const first = await run(process.execPath, parameters)
    const second = await run(process.execPath, parameters)

    expect(first.stdout).toMatch(/^accepted +500$/m)
    expect(second.stdout).toMatch(/^accepted +0$/m)
    expect(second.stdout).toMatch(/^duplicates +500 \(100\.0 %\)$/m)
    expect(second.stdout).toMatch(/^conflicts +0$/m)
  })

  test('stops cleanly: every node ends by itself with exit code 0', async () => {
    const codes: (number | null)[] = []
    cluster.on('exited', ({ code }) => codes.push(code))

    await Promise.all(cluster.ids.map((id) => cluster.stop(id)))

    expect(codes).toEqual([0, 0, 0])
  })
})
