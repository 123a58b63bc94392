// Three real nodes whose disks run out of room under load (raft/README.md, rule 8). They refuse publishes and stay up, all
// that was acknowledged can be read, and publishing starts again by itself when there is room.

import { execFile } from 'node:child_process'
import { rmSync, statfsSync, writeFileSync } from 'node:fs'
import path from 'node:path'
import { promisify } from 'node:util'
import { expect, test } from 'vitest'
import { exitText } from '../../cluster/local/exits.ts'
import { until } from '../cluster/follow-world.ts'
import { compare, expectAllStored, Load, newId } from '../cluster/load.ts'
import { clusterOfFile } from '../fixture.ts'
import { program } from '../programs.ts'
import { volume } from '../volume.ts'

const COMMAND = path.join(import.meta.dirname, '../../cluster/sekali.mjs')
const MIB = 1024 * 1024
const DISK_BYTES = 512 * MIB
const RESERVE_BYTES = 64 * MIB

program('unshare', 'util-linux')
const cluster = await clusterOfFile({
  entry: path.join(import.meta.dirname, 'on-small-disk.ts'),
  env: { SMALL_DISK_BYTES: `${DISK_BYTES}`, DISK_RESERVE_BYTES: `${RESERVE_BYTES}` },
})
const { clients } = cluster
/** Nodes that ended by themselves, with their last words: none may. */
const ended: string[] = []

cluster.on('exited', (exit) => exit.wanted || ended.push(exitText(exit)))

/** The node's disk as the node sees it, since it is mounted for its process alone. */
const diskOf = (id: string) => `/proc/${cluster.pid(id)}/root${cluster.dataDir.nodeDir(id)}`
const ballastOf = (id: string) => path.join(diskOf(id), 'ballast')

function freeBytes(id: string): number {
  const { bavail, bsize } = statfsSync(diskOf(id))
  return bavail * bsize
}

/** Other files take the disk, and leave so much. */
function fill(id: string, leaveBytes: number): void {
  const block = Buffer.alloc(MIB, 1)
  for (let left = freeBytes(id) - leaveBytes; left > 0; left -= MIB)
    writeFileSync(ballastOf(id), block, { flag: 'a' })
}

const makeRoom = (id: string) => rmSync(ballastOf(id))

const isLow = async (id: string) => (await cluster.stats()).get(id)?.node.disk_low === true

test('one disk of three is full: its node hands over and waits, the others go on, and it catches up', async () => {
  const full = await cluster.waitForAll()
  const load = new Load(clients)
  await load.more(20)

  fill(full, RESERVE_BYTES / 2)
  await until(`${full} notices`, () => isLow(full))
  await until('another node leads', async () => {
    const leaders = [...(await cluster.stats()).values()].map((stats) => stats?.leader_id)
    return leaders.every((leader) => leader !== null && leader !== full)
  })
  const before = freeBytes(full)
  await load.more(volume(300, 2_000))

  expect(before - freeBytes(full)).toBeLessThan(MIB)
  expect(load.refusals.filter(({ node }) => node !== full)).toEqual([])
  expect(load.refusals.some(({ status }) => status === 429)).toBe(true)
  const own = clients[cluster.ids.indexOf(full)]!
  expect(await own.request('GET', '/readyz')).toMatchObject({ status: 503 })

  makeRoom(full)
  await until(`${full} has room`, async () => !(await isLow(full)))
  await load.more(20)
  await load.stop()
  await expectAllStored(load, clients)
  expect(await compare(cluster.urls)).toMatchObject({ code: 0 })
  expect(ended).toEqual([])
})

test('all disks fill up under load: 429 disk_full, reads go on, nobody ends, and publishing resumes by itself', async () => {
  for (const id of cluster.ids) fill(id, RESERVE_BYTES + volume(2, 24) * MIB)
  const load = new Load(clients, 4)

  const lowCount = async () =>
    [...(await cluster.stats()).values()].filter((own) => own?.node.disk_low === true).length
  await until('a majority notices', async () => (await lowCount()) >= 2)
  // A full majority stops the load, which may leave the third disk just above its reserve.
  for (const id of cluster.ids) fill(id, RESERVE_BYTES - MIB)
  await until('all nodes notice', async () => (await lowCount()) === 3)
  const event = JSON.stringify({ ...newId('late'), payload: {} })
  await until('all refuse publishes', async () => {
    const answers = await Promise.all(clients.map((client) => client.publish(event)))
    return answers.every(({ status }) => status === 429)
  })
  // The disks fill one after the other, and leadership moves meanwhile.
  await until('all are ready', async () => {
    const responses = await Promise.all(clients.map((client) => client.request('GET', '/readyz')))
    return responses.every(({ status }) => status === 200)
  })
  for (const client of clients) {
    expect(await client.publish(event)).toMatchObject({ status: 429, body: { code: 'disk_full' } })
    expect(await client.request('GET', '/readyz')).toMatchObject({ status: 200 })
    const page = await client.request('GET', '/events?limit=5&consistency=linearizable')
    expect(page).toMatchObject({ status: 200 })
  }
  for (const id of cluster.ids) expect(freeBytes(id)).toBeGreaterThan(RESERVE_BYTES / 4)
  await expectAllStored(load, clients)

  for (const id of cluster.ids) makeRoom(id)
  // Two nodes can acknowledge before the third has looked at its disk.
  for (const id of cluster.ids) await until(`${id} has room`, async () => !(await isLow(id)))
  await load.more(50)
  await load.stop()
  await expectAllStored(load, clients)
  expect(await compare(cluster.urls)).toMatchObject({ code: 0 })
  expect(ended).toEqual([])
})

test('a group that a rule waits for is named, and its removal frees the events while all disks are full', async () => {
  const [client] = clients
  const sekali = async (...words: string[]) =>
    (
      await promisify(execFile)(process.execPath, [
        COMMAND,
        ...words,
        '--nodes',
        cluster.urls.join(),
      ])
    ).stdout
  const statusOf = async (id: string) => (await client.request('GET', `/events/mails/${id}`)).status
  await client.request('PUT', '/queue/groups', JSON.stringify({ topic: 'mails' }))
  const payload = { text: 'x'.repeat(400_000) }
  for (const event_id of ['1', '2', '3', '4'])
    await client.publish(JSON.stringify({ topic: 'mails', event_id, payload }))
  const wait = 'of the group default of mails'
  expect(await sekali('retention', 'mails', '--max-size', '1.1MB', '--yes')).toContain(wait)
  for (const id of cluster.ids) fill(id, RESERVE_BYTES - MIB)
  for (const id of cluster.ids) await until(`${id} notices`, () => isLow(id))

  await until('the rule waits', async () => (await sekali('retention')).includes(wait))
  expect(await statusOf('1')).toBe(200)
  await sekali('queue', 'remove', 'mails', '--yes')

  await until('the rule goes on', async () => (await statusOf('2')) === 410)
  expect(await statusOf('3')).toBe(200)
  expect(ended).toEqual([])
})
