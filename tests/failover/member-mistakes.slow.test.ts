// What operators get wrong, and what half-dead nodes do, around members: no acknowledged event may be lost.

import { cpSync, existsSync, readdirSync, rmSync, truncateSync } from 'node:fs'
import path from 'node:path'
import { expect, test } from 'vitest'
import { IS_FULL, volume } from '../volume.ts'
import { type Machines, machines } from './hand-made.ts'

const ALL = [1, 2, 3]

async function three(env = {}) {
  const m = await machines()
  const nodes = Object.fromEntries(ALL.map((n) => [n, m.start(n, ALL, env)]))
  await m.ready(...ALL)
  return { m, nodes }
}

async function voterAndLearner(env = {}) {
  const m = await machines()
  const nodes = { 1: m.start(1, [1], env), 2: m.start(2, [2, 1], env) }
  await m.ready(1)
  await m.add(1, 'n2')
  await m.ready(2)
  return { m, nodes }
}

const membershipsAt = async (m: Machines, machine: number) =>
  (await m.cluster(machine)).members.map((one) => `${one.node_id} ${one.membership}`).join(', ')

/** Restores the backup into a new single node, and returns its events. */
async function restored(m: Machines, backup: string) {
  m.start(9, [9], { RESTORE_FROM: backup, PEER_WAIT_MS: 0 })
  await m.ready(9)
  return m.idsAt(9)
}

test.runIf(IS_FULL)(
  'a voter waits for its hung successor; given up, two voters stay, and one disk has all',
  async () => {
    const { m, nodes } = await three()
    const n4 = m.start(4, [4, 1])
    await m.add(1, 'n4')
    await m.ready(4)
    n4.signal('SIGSTOP')
    const members = (...words: string[]) => m.command('members', ...words, '--nodes', m.url(1))

    const waiting = await members('remove', 'n3', '--wait', '12')
    expect(waiting).toEqual({
      code: 1,
      text: expect.stringMatching(/waits for n4 \(away\).*remove n4/),
    })
    expect(await m.cluster(1)).toMatchObject({ may_fail: 1, copies: 2 })
    expect(await members('remove', 'n4')).toMatchObject({ code: 0 })
    expect([await membershipsAt(m, 1), await nodes[3].ended]).toEqual(['n1 voter, n2 voter', 4])

    // The follower has the last event in its log, but may never learn that it is committed.
    const lost = Number((await m.cluster(1)).leader.node_id[1])
    expect(await m.publish(lost, 'last')).toBe(200)
    await Promise.all([nodes[1].stop('SIGKILL'), nodes[2].stop('SIGKILL')])
    m.start(3 - lost, ALL, { RESCUE: 'on' })
    await m.listening(3 - lost)
    const backup = m.dataOf('backup')
    expect(await m.command('backup', backup, '--local', '--nodes', m.url(3 - lost))).toMatchObject({
      code: 0,
    })
    expect(await restored(m, backup)).toEqual(['last'])
  },
)

test.each(volume([true], [false, true]))(
  'a founder that lost its disk serves nothing; with a backup: %s',
  async (restores) => {
    const { m, nodes } = await voterAndLearner()
    await m.publish(1, 'old')
    const backup = m.dataOf('backup')
    expect(await m.command('backup', backup, '--nodes', m.url(1))).toMatchObject({ code: 0 })
    expect((await m.command('members', '--nodes', m.url(1))).text).toContain(
      'one disk acknowledges',
    )
    await nodes[1].stop('SIGKILL')
    rmSync(m.dataOf(1), { recursive: true })

    const again = m.start(1, [1], restores ? { RESTORE_FROM: backup } : {})
    await again.says('n2 has this node as a member')
    await m.listening(1)

    expect([await m.publish(1, 'new'), (await m.call(1, '/events')).status]).toEqual([503, 503])
    expect((await m.call(1, '/readyz')).body.detail).toContain('name n2 in PEERS')
    expect(await m.cluster(1)).toMatchObject({ leader: null })
  },
)

test('a node of another shard gets nothing under the id of a member, and is shown', async () => {
  const shard = (number: number) => ({ SHARD: `${number}/2`, SHARD_PLACES: 'orders:0' })
  const { m, nodes } = await three(shard(0))
  await m.publish(1, 'first')
  await nodes[2].stop()
  rmSync(m.dataOf(2), { recursive: true })

  // Shards name their nodes alike, so the names of the founders do not tell it apart.
  const wrong = m.start(2, ALL, shard(1))
  await wrong.says('has SHARD=0/2, but this cluster has SHARD=1/2')
  m.start(5, [1, ['n2', 5], 3], { ...shard(1), NODE_ID: 'n2' })
  expect(await m.publish(1, 'second')).toBe(200)
  expect((await m.call(2, '/stats')).body).toMatchObject({ applied_index: 0, leader_id: null })
  await wrong.stop()
  await expect
    .poll(async () => (await m.cluster(1)).duplicate_ids)
    .toEqual([{ node_id: 'n2', peer_url: m.peerUrl(5) }])

  m.start(2, ALL, shard(0))
  await m.ready(2)
  expect(await m.idsAt(2)).toEqual(['first', 'second'])
  expect((await m.call(5, '/stats')).body.applied_index).toBe(0)
})

test.runIf(IS_FULL)(
  'a member that returns empty from another address waits until it is added again',
  async () => {
    const { m, nodes } = await voterAndLearner()
    await m.publish(1, 'first')
    await nodes[2].stop('SIGKILL')

    m.start(5, [['n2', 5], 1], { NODE_ID: 'n2' })
    await expect.poll(async () => (await m.cluster(1)).duplicate_ids).toHaveLength(1)
    expect((await m.call(5, '/stats')).body.applied_index).toBe(0)
    expect(await m.command('members', 'add', 'n2', '--nodes', m.url(1))).toMatchObject({ code: 0 })

    await m.ready(5)
    expect(await m.idsAt(5)).toEqual(['first'])
  },
)

test('a new node shows no erased event, also if it is restarted while it catches up', async () => {
  const { m, nodes } = await three()
  await m.call(1, '/publish', { topic: 'customers', event_id: 'c', payload: { card: 'SECRET' } })
  const payload = { fill: 'x'.repeat(10_000) }
  for (let batch = 0; batch < 40; batch++) {
    const events = Array.from({ length: 100 }, (_, i) => ({
      topic: 'logs',
      event_id: `${batch}-${i}`,
      payload,
    }))
    expect((await m.call(1, '/publish', events)).status).toBe(200)
  }
  await expect
    .poll(async () => (await m.call(1, '/forget', { topic: 'customers' })).status)
    .toBe(200)
  const n4 = m.start(4, [4, 1])
  await m.add(1, 'n4')
  const position = async () => (await m.call(4, '/stats')).body.last_position
  await expect.poll(position, { interval: 1 }).toBeGreaterThan(0)
  await n4.stop('SIGKILL')
  for (const n of ALL) nodes[n].signal('SIGSTOP')
  const rescue = m.start(4, [4, 1], { RESCUE: 'on' })
  await m.listening(4)
  expect((await m.call(4, '/events/customers/c')).status).toBe(503)
  await rescue.stop()

  m.start(4, [4, 1])
  await m.listening(4)
  const routes = [
    '/events/customers/c',
    '/events?contains=SECRET',
    '/subscribe?after=0',
    '/topics',
    '/backup?consistency=local',
  ]
  for (const route of routes) expect((await m.call(4, route)).status, route).toBe(503)
  for (const n of ALL) nodes[n].signal('SIGCONT')
  await m.ready(4)

  expect((await m.call(4, '/events/customers/c')).status).toBe(410)
  await expect.poll(() => existsSync(path.join(m.dataOf(4), 'catching-up'))).toBe(false)
})

test.runIf(IS_FULL)(
  'a voter that only its peers cannot dial is not healthy, and the line has the address',
  async () => {
    const { m, nodes } = await three()
    await nodes[3].stop()

    m.start(3, [1, 2, ['n3', 6]])

    const line = async () => (await m.command('members', '--nodes', m.url(1))).text
    await expect.poll(line).toContain(`cannot reach it at ${m.peerUrl(3)}) · no node may fail`)
    for (const n of [1, 2]) expect((await m.cluster(n)).may_fail).toBe(0)
    expect(await m.call(1, '/members/n2', undefined, 'DELETE')).toMatchObject({ status: 409 })
  },
)

test('an old copy that has gone on without its learner ends when the learner returns', async () => {
  const { m, nodes } = await voterAndLearner({ PEER_WAIT_MS: 0 })
  await m.publish(1, 'old')
  await nodes[1].stop()
  cpSync(m.dataOf(1), m.dataOf('copy'), { recursive: true })
  const newer = m.start(1, [1])
  await m.ready(1)
  await m.publish(1, 'new')
  await expect.poll(() => m.idsAt(2)).toEqual(['old', 'new'])
  await Promise.all([newer.stop(), nodes[2].stop()])
  const copy = m.start(1, [1], { DATA_DIR: m.dataOf('copy') })
  await m.ready(1)
  for (const id of ['a', 'b', 'c']) expect(await m.publish(1, id)).toBe(200)

  m.start(2, [2, 1])
  await m.listening(2)

  expect([await copy.ended, copy.text]).toEqual([4, expect.stringContaining('old copy: n2 has')])
  expect(await m.idsAt(2)).toEqual(['old', 'new'])
})

test.runIf(IS_FULL)(
  'a node that was removed while down serves nothing, though its peers have new disks',
  async () => {
    const { m, nodes } = await three()
    await m.publish(3, 'first')
    await nodes[3].stop()
    m.start(4, [4, 1, 2])
    await m.add(1, 'n4')
    await m.ready(4)
    expect(await m.command('members', 'remove', 'n3', '--nodes', m.url(1))).toMatchObject({
      code: 0,
    })
    for (const n of [1, 2]) {
      await nodes[n].stop()
      rmSync(m.dataOf(n), { recursive: true })
      m.start(n, [1, 2, 4])
      await m.ready(n)
      await expect.poll(async () => (await m.cluster(4)).may_fail).toBe(1)
    }

    m.start(3, ALL)

    await expect
      .poll(async () => (await m.call(3, '/events/orders/first')).body.detail)
      .toContain('says that this node was removed')
  },
)

test.runIf(IS_FULL)(
  'of two survivors, `last_entry` shows the one with the acknowledged events',
  async () => {
    // The leader must append the publish before it steps down for want of a quorum.
    const { m, nodes } = await three({ ELECTION_TIMEOUT_MS: 1250 })
    await m.publish(1, 'first')
    const deposed = Number((await m.cluster(1)).leader.node_id[1])
    const others = ALL.filter((n) => n !== deposed)
    const lastEntry = async (n: number) => (await m.call(n, '/stats')).body.node.last_entry
    const before = await lastEntry(deposed)
    for (const n of others) nodes[n].signal('SIGSTOP')
    const lost = m.publish(deposed, 'never acknowledged')
    await expect.poll(() => lastEntry(deposed)).not.toEqual(before)
    await Promise.all([...ALL.map((n) => nodes[n].stop('SIGKILL')), lost])
    const again = others.map((n) => m.start(n, ALL))
    await m.ready(...others)
    expect(await m.publish(others[0], 'acknowledged')).toBe(200)
    await Promise.all(again.map((node) => node.stop('SIGKILL')))

    for (const n of [deposed, others[0]]) {
      m.start(n, ALL, { RESCUE: 'on' })
      await m.listening(n)
    }

    expect((await lastEntry(others[0])).term).toBeGreaterThan((await lastEntry(deposed)).term)
    expect(await m.idsAt(others[0])).toEqual(['first', 'acknowledged'])
  },
)

test.runIf(IS_FULL)(
  'a copy of a DATA_DIR at another address does not find the original cluster',
  async () => {
    const { m, nodes } = await three()
    m.start(4, [4, 1])
    await m.add(1, 'n4')
    await m.ready(4)
    await nodes[3].stop()
    cpSync(m.dataOf(3), m.dataOf(7), { recursive: true })

    const staging = m.start(7, [['n3', 7]], { NODE_ID: 'n3' })
    await staging.says('may be a copy')
    await m.listening(7)
    m.start(3, ALL)

    await m.ready(3)
    expect(staging.text).not.toContain('linkUp')
  },
)

test.runIf(IS_FULL)(
  'a survivor of the old cluster does not retire an id that a restore has used again',
  async () => {
    const { m, nodes } = await three()
    await m.publish(1, 'first')
    expect(await m.command('members', 'remove', 'n3', '--nodes', m.url(1))).toMatchObject({
      code: 0,
    })
    const RESTORE_FROM = m.dataOf('backup')
    expect(await m.command('backup', RESTORE_FROM, '--nodes', m.url(1))).toMatchObject({ code: 0 })
    await Promise.all(ALL.map((n) => nodes[n].stop()))
    const anew = (n: number) => m.start(n, ALL, { RESTORE_FROM, DATA_DIR: m.dataOf(`new-${n}`) })
    const [, n2, n3] = ALL.map(anew)
    await m.ready(...ALL)

    await n2.stop()
    m.start(2, ALL)
    await n3.says('is left from a cluster that was replaced')

    expect(await m.publish(3, 'second')).toBe(200)
    expect(existsSync(path.join(m.dataOf('new-3'), 'removed'))).toBe(false)
  },
)

test.runIf(IS_FULL)(
  'a damaged only voter names its learner, whose backup has the events',
  async () => {
    const small = {
      SEGMENT_BYTES: 2 ** 20,
      FRAME_BYTES_MAX: 2 ** 20,
      BODY_BYTES_MAX: 2 ** 19,
      EVENT_BYTES_MAX: 2 ** 19,
    }
    const env = { ...small, BATCH_EVENTS_MAX: 100, CHECKPOINT_BYTES: 2 ** 20, LOG_KEEP_BYTES: 0 }
    const { m, nodes } = await voterAndLearner(env)
    const ids = Array.from({ length: 40 }, (_, i) => `e-${i}`)
    for (const event_id of ids)
      await m.call(1, '/publish', {
        topic: 'orders',
        event_id,
        payload: { fill: 'x'.repeat(90_000) },
      })
    await expect.poll(async () => (await m.call(2, '/stats')).body.last_position).toBe(ids.length)
    await nodes[1].stop()
    const state = path.join(m.dataOf(1), 'state')
    for (const name of readdirSync(state))
      if (/\.(ldb|log)$/.test(name)) truncateSync(path.join(state, name), 9)

    const damaged = m.start(1, [1], env)
    expect([await damaged.ended, damaged.text]).toEqual([
      10,
      expect.stringContaining('n2 is still its learner'),
    ])

    const backup = m.dataOf('backup')
    expect(await m.command('backup', backup, '--local', '--nodes', m.url(2))).toMatchObject({
      code: 0,
    })
    await restored(m, backup)
    expect((await m.call(9, '/stats')).body.last_position).toBe(ids.length)
  },
)
