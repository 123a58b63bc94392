// A rolling upgrade from the last release without packs, whose code comes from this clone's history. Nobody packs while an
// old node is a member, and the old release refuses a store with packs.

import { once } from 'node:events'
import { symlinkSync, writeFileSync } from 'node:fs'
import path from 'node:path'
import { expect } from 'vitest'
import { nodeProgram } from '../../cluster/local/node-program.ts'
import { compare } from '../cluster/load.ts'
import { test } from '../fixture.ts'
import { checkOut } from '../released/releases.ts'

const RELEASE = '415e360'

test(`nodes of ${RELEASE} share the cluster until the last one is upgraded`, async ({
  directory,
  newCluster,
}) => {
  const file = (name) => path.join(directory, name)
  checkOut(RELEASE, directory)
  symlinkSync(path.join(import.meta.dirname, '../../node_modules'), file('node_modules'))
  writeFileSync(file('entry.mjs'), 'await import(process.env.PROGRAM)')
  const [OLD, NEW] = [{ PROGRAM: file('node/main.ts') }, { PROGRAM: nodeProgram() }]
  const cluster = await newCluster({ entry: file('entry.mjs'), env: OLD })
  const sekali = cluster.client()
  const get = async (url, route) => (await fetch(url + route)).json()
  const packing = async () => {
    const { nodes } = await get(cluster.url('n2'), '/overview')
    return nodes.filter(({ report }) => report?.packed?.stored_bytes > 0).length
  }
  let published = 0
  const restart = async (id, release) => {
    await cluster.stop(id)
    const event = () => ({
      topic: 't',
      event_id: `${published}`,
      payload: { n: `#${published++}#` },
    })
    await Promise.all(Array.from({ length: 2_000 }, () => sekali.publish(event())))
    cluster.start(id, release)
    await cluster.waitForAll()
  }

  await restart('n1', NEW)
  await restart('n2', NEW)
  await restart('n1', OLD)
  await restart('n1', NEW)
  expect(await compare(cluster.urls)).toMatchObject({ code: 0 })
  expect(await packing()).toBe(0)
  const query = '/events?contains=%23123&limit=11&consistency=linearizable'
  const { events } = await get(cluster.url('n3'), query)
  await restart('n3', NEW)

  await expect.poll(packing, { timeout: 150_000, interval: 500 }).toBe(3)
  expect(events).toHaveLength(11)
  for (const url of cluster.urls) expect((await get(url, query)).events).toEqual(events)
  await cluster.stop('n1')
  cluster.start('n1', OLD)
  expect(await once(cluster, 'exited')).toMatchObject([{ code: 6 }])
  cluster.start('n1', NEW)
  await cluster.waitForAll()
  expect(await compare(cluster.urls)).toMatchObject({ code: 0 })
}, 400_000)
