// Three real nodes share one small disk, which another program fills to the last byte again and again. With no
// help but restarts, they take events each time that it is freed, and lose nothing.

import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { existsSync, rmSync } from 'node:fs'
import { appendFile } from 'node:fs/promises'
import path from 'node:path'
import { expect } from 'vitest'
import { exitText, isRefusal } from '../../cluster/local/exits.ts'
import { until } from '../cluster/follow-world.ts'
import { compare, expectAllStored, Load, newId } from '../cluster/load.ts'
import { test } from '../fixture.ts'
import { program } from '../programs.ts'
import { nodeOf } from './last-copy.ts'

const MIB = 1024 * 1024
const ROUNDS = 20

program('unshare', 'util-linux')

/** It needs no root, and lasts as long as the process that has mounted it. */
async function smallDisk(directory, teardown) {
  const script = 'mount -t tmpfs -o size=800m small "$0" && echo && read end'
  const holder = spawn('unshare', [
    '--user',
    '--map-root-user',
    '--mount',
    'sh',
    '-c',
    script,
    directory,
  ])
  teardown.add(() => holder.kill())
  await once(holder.stdout, 'data')
  return `/proc/${holder.pid}/root${directory}`
}

async function fill(ballast) {
  const block = Buffer.alloc(8 * MIB)
  try {
    for (;;) await appendFile(ballast, block)
  } catch (error) {
    if (error.code !== 'ENOSPC') throw error
  }
}

test(`a disk is filled and freed ${ROUNDS} times beside a rule and a load`, {
  timeout: ROUNDS * 160_000,
}, async ({ directory, teardown, newCluster }) => {
  const disk = await smallDisk(directory, teardown)
  const ballast = path.join(disk, 'ballast')
  const cluster = await newCluster({
    supervise: true,
    env: { DISK_RESERVE_BYTES: `${64 * MIB}` },
    envOf: (id) => ({ DATA_DIR: path.join(disk, id) }),
  })
  const exits = []
  cluster.on('exited', (exit) => exits.push(exit))
  const nodes = cluster.ids.map((id) => nodeOf(cluster, id))
  const sekali = cluster.client()
  await sekali.retention.changeRule({ topic: 'logs', max_bytes: MIB })
  const load = new Load(cluster.clients, 1)
  teardown.add(() => load.stop())

  for (let round = 0; round < ROUNDS; round++) {
    const ids = Array.from({ length: 10 }, () => newId('logs'))
    for (const id of ids) await sekali.publish({ ...id, payload: { text: 'x'.repeat(200_000) } })
    await nodes[0].post('/cache/set', { key: `${round}`, value: round })
    await sekali.retention.forget({ ids: ids.slice(-1) })

    // In turn, the disk is freed at the first sign of trouble, or after some failed starts.
    const exitsDue = exits.length + [1, 3, 7][round % 3]
    await until('the nodes have met the full disk', async () => {
      await fill(ballast)
      const stats = [...(await cluster.stats()).values()]
      return exits.length >= exitsDue || stats.every((own) => own?.node.disk_low)
    })
    rmSync(ballast)

    expect(exits.filter(({ code }) => isRefusal(code)).map(exitText)).toEqual([])
    for (const node of nodes) await node.untilOk('/readyz')
    await load.more(20)
  }

  await load.stop()
  for (const id of cluster.ids) await cluster.stop(id)
  await cluster.up()
  await expectAllStored(load, cluster.clients)
  for (let round = 0; round < ROUNDS; round++)
    expect(await nodes[0].json(`/cache/get?key=${round}`)).toMatchObject({ value: round })
  expect(await compare(cluster.urls)).toMatchObject({ code: 0 })
  expect(cluster.ids.filter((id) => existsSync(path.join(disk, id, 'state.damaged')))).toEqual([])
  console.log(
    `${load.acknowledged.size} events, ${exits.filter(({ wanted }) => !wanted).length} exits`,
  )
})
