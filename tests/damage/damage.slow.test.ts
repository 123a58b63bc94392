// Real nodes whose disk has changed what they stored, while clients publish. Nobody ever reads a
// changed event, and each node builds its database again.

import { readdirSync, readFileSync, truncateSync, writeFileSync } from 'node:fs'
import path from 'node:path'
import { expect } from 'vitest'
import type { NodeClient } from '../../cluster/commands/common/node-client.ts'
import { committed, compare, expectAllStored, Load } from '../cluster/load.ts'
import { test } from '../fixture.ts'
import { ZSTD_MAGIC } from '../unpacked.ts'
import { drawn } from '../volume.ts'

const EVENTS = 3_000
const TOPIC = 'amounts'
const MENDED_MS_MAX = 60_000

const idOf = (number: number): string => `o-${number}`
const payloadOf = (number: number) => ({ total: `AMOUNT-${number}` })

function changeAmount(directory: string): void {
  for (const file of tablesIn(directory)) {
    const table = readFileSync(file)
    const at = Math.max(table.indexOf('AMOUNT-'), table.indexOf(ZSTD_MAGIC))
    if (at === -1) continue
    table[at]! ^= 1
    writeFileSync(file, table)
    return
  }
  throw new Error(`nothing to damage in ${directory}`)
}

const tablesIn = (directory: string): string[] =>
  readdirSync(directory)
    .filter((name) => name.endsWith('.ldb'))
    .map((name) => path.join(directory, name))

const DAMAGE: Record<string, (directory: string) => void> = {
  'a byte of an event': changeAmount,
  'half of a table': (directory) => {
    const [table] = tablesIn(directory).sort(
      (a, b) => readFileSync(b).length - readFileSync(a).length,
    )
    truncateSync(table!, Math.floor(readFileSync(table!).length / 2))
  },
}

const STRUCK: Record<string, (leader: string, followers: string[]) => string[]> = {
  'the leader': (leader) => [leader],
  'a follower': (_, [follower]) => [follower!],
  'two of three nodes': (leader, [follower]) => [leader, follower!],
}

const CASES = Object.keys(DAMAGE).flatMap((what) => Object.keys(STRUCK).map((who) => [what, who]))

test.for(drawn(CASES, 1))('%s, on %s', async ([what, who], { cluster }) => {
  const { clients, dataDir } = cluster
  const events = Array.from({ length: EVENTS }, (_, number) => ({
    ...{ topic: TOPIC, event_id: idOf(number), payload: payloadOf(number) },
  }))
  committed(await clients[0]!.publish(JSON.stringify(events)))
  // What LevelDB finds in its log at a start goes into a table.
  await Promise.all(cluster.ids.map((id) => cluster.stop(id)))
  cluster.startAll()
  const leader = await cluster.waitForAll()

  const load = new Load(clients)
  const others = cluster.ids.filter((id) => id !== leader)
  const struck = STRUCK[who!]!(leader, others)
  for (const id of struck) {
    await cluster.kill(id, 'SIGKILL')
    DAMAGE[what!]!(path.join(dataDir.nodeDir(id), 'state'))
    cluster.start(id)
    await cluster.waitForAll()
  }
  const sample = events.filter((_, number) => number % 10 === 0)
  for (const client of clients) {
    const responses = await Promise.all(
      sample.map(({ event_id }) => client.request('GET', `/events/${TOPIC}/${event_id}`)),
    )
    for (const [place, { status, body }] of responses.entries()) {
      expect([200, 503]).toContain(status)
      if (status === 200) expect(body).toMatchObject({ payload: sample[place]!.payload })
    }
  }
  await load.more(10)
  await load.stop()

  const read = async (client: NodeClient): Promise<unknown[]> => {
    const payloads: unknown[] = []
    for (let after: string | null = '0'; after !== null;) {
      const { body } = await client.request(
        'GET',
        `/events?topic=${TOPIC}&limit=1000&after=${after}`,
      )
      const page = body as { events?: { payload: unknown }[]; next?: string | null }
      payloads.push(...(page.events ?? []).map(({ payload }) => payload))
      after = page.next ?? null
    }
    return payloads
  }
  for (const client of clients) {
    await expect
      .poll(() => read(client), { timeout: MENDED_MS_MAX, interval: 500 })
      .toEqual(events.map(({ payload }) => payload))
  }
  await expectAllStored(load, clients)
  expect(await compare(cluster.urls)).toMatchObject({ code: 0 })
})
