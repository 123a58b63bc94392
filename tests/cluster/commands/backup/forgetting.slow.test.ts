// What a backup has of forgotten events, and which of them a restore brings back.

import { expect, test, vi } from 'vitest'
import { listBackups } from '../../../../cluster/commands/backup/list.ts'
import {
  RetentionMachine,
  type StandingRule,
} from '../../../../node/capabilities/retention/retention-machine.ts'
import { pass, rulesOf } from '../../../node/capabilities/retention/tools.ts'
import { restored } from '../../../node/data-dir/restore/tools.ts'
import type { TestNode } from '../../../node/harness.ts'
import {
  ask,
  backup,
  backupOfFormat1,
  DAMAGE,
  expire,
  fileIn,
  filesWith,
  newFolder,
  post,
  publish,
  purge,
  servedNode,
  shown,
} from './tools.ts'

test('a backup has no content that is forgotten, though the purge has not begun', async () => {
  const [node, folder] = [await servedNode(), newFolder()]
  await node.publish([
    { topic: 'customers.4711', event_id: '1', source: 'SECRET-1', payload: { name: 'SECRET-2' } },
    { topic: 'orders', event_id: '1', payload: { name: 'SECRET-3' } },
    { topic: 'orders', event_id: '2', payload: { name: 'KEPT' } },
  ])
  await post(node, '/forget', { topic: 'customers.*' })
  await post(node, '/forget', { ids: [{ topic: 'orders', event_id: '1' }] })

  await backup(node, folder)

  const copy = await restored(folder)
  expect([filesWith(folder, 'SECRET'), filesWith(folder, 'KEPT').length]).toEqual([[], 1])
  expect(await shown(copy)).toEqual(['3 orders'])
  expect(copy.machine.stats().digest).toBe(node.machine.stats().digest)
})

test('a backup has no reason of a failure and no ordering key of a forgotten event', async () => {
  const [node, folder] = [await servedNode(), newFolder()]
  const names = ['SECRET-dead', 'KEPT-dead', 'SECRET-later', 'SECRET-held', 'SECRET-waiting']
  const topicOf = (name: string) => (name.startsWith('KEPT') ? 'people.kept' : 'people.gone')
  await node.publish(
    names.map((source, id) => ({ topic: topicOf(source), event_id: `${id}`, source })),
  )
  const group = { topic: 'people.*', group: 'g' }
  await post(node, '/queue/groups', { ...group, order: 'source' }, 'PUT')
  const take = () => post(node, '/queue/consume', { ...group, max: 1 })
  for (const [place, reason] of names.slice(0, 3).entries()) {
    const how = place < 2 ? { mode: 'dead' } : { delay_sec: 600 }
    await post(node, '/queue/nack', { ...group, token: (await take()).token, reason, ...how })
  }
  await take()
  const before = newFolder()
  await backup(node, before)
  await post(node, '/forget', { topic: 'people.gone' })

  await backup(node, folder)

  const inState = (from: string, text: string) =>
    filesWith(from, text).some((name) => name.startsWith('state-'))
  expect(names.slice(0, 4).filter((name) => !inState(before, name))).toEqual([])
  expect(filesWith(folder, 'SECRET')).toEqual([])
  const { body } = await (await restored(folder)).request('/queue/dead?topic=people.*&group=g')
  expect(body.messages).toMatchObject([{ position: 2, reason: 'KEPT-dead' }])
})

test('an event that is forgotten while the backup reads is explained by its records', async () => {
  const [node, folder] = [await servedNode(), newFolder()]
  await publish(node, 'early')
  await publish(node, 'late')
  await post(node, '/forget', { topic: 'early' })
  vi.spyOn(node.replica, 'readChunk').mockImplementation(async (offer, after) => {
    // Without end, as with a short rule on a busy topic.
    await publish(node, 'late')
    await post(node, '/forget', { topic: 'late' })
    return node.machine.readChunk(offer, after, 1_000_000)
  })

  await backup(node, folder)

  expect(await shown(await restored(folder))).toEqual([])
})

test.each([0, 1])(
  'with %i events after a mistaken erasure, only an operator who asks gets the state before it',
  async (more) => {
    const [node, folder] = [await servedNode(), newFolder()]
    await publish(node, 'orders', 2)
    await backup(node, folder)
    await post(node, '/forget', { topic: 'orders' })
    await purge(node)
    await publish(node, 'other', more)
    await backup(node, folder)

    const listed = await listBackups(folder, false)
    const to = listed[0]!.name

    expect(listed.map(({ position }) => position)).toEqual([2, 2 + more])
    expect(await shown(await restored(folder, { to }))).toEqual([])
    expect(await shown(await restored(folder, { to: 2 }))).toEqual([])
    expect(await shown(await restored(folder, { to, forgotten: true }))).toEqual([
      '1 orders',
      '2 orders',
    ])
  },
)

test('if the newest state is damaged, the erasures of the one before it still hold', async () => {
  const [node, folder] = [await servedNode(), newFolder()]
  await publish(node, 'secret')
  await backup(node, folder)
  await post(node, '/forget', { topic: 'secret' })
  for (const _ of [2, 3]) {
    await publish(node, 'a')
    await backup(node, folder)
  }
  DAMAGE.cut!(fileIn(folder, 'state-3'))
  const log = { info: vi.fn(), warn: vi.fn() }

  expect(await shown(await restored(folder, { to: 1, log }))).toEqual([])
  expect(log.warn).toHaveBeenCalledWith(expect.stringContaining('the newest backup is damaged'), {
    erasures_from: expect.stringMatching(/^state-2-/),
  })
})

test('an id that has expired after an older backup is free after its restore', async () => {
  const [node, folder] = [await servedNode(), newFolder()]
  const outcomeAt = async (at: TestNode, event_id: string) =>
    (await at.publish({ topic: 'a', event_id })).body.results[0].outcome
  await outcomeAt(node, 'old')
  await backup(node, folder)
  await publish(node, 'a', 2)
  await expire(node, 'a', 3)
  await backup(node, folder)

  const copy = await restored(folder, { to: 1 })

  expect(await outcomeAt(copy, 'old')).toBe('accepted')
  // Position 2 was under the cut of the old cluster.
  expect(await outcomeAt(copy, 'old')).toBe('duplicate')
})

test('a restored cluster has the rules, but not the votes of the old nodes', async () => {
  const [node, folder] = [await servedNode(), newFolder()]
  await publish(node, 'orders', 3)
  await ask(node, { type: 'set', rules: [{ topic: 'orders', maxAgeSec: 1e9, maxIdAgeSec: 2e9 }] })
  const rule = node.machine.records.store.lastNumber
  await ask(node, { type: 'vote', node: 'n3', members: 3, votes: [[rule, 3, 3]] })
  await backup(node, folder)

  const copy = await restored(folder)
  const [{ votes, idVotes }] = copy.backend.machine(RetentionMachine).rules as [StandingRule]
  await ask(copy, { type: 'vote', node: 'n1', members: 1, votes: [[rule, 1, 0]] })

  expect([votes, idVotes]).toEqual([{}, undefined])
  expect(await shown(copy)).toEqual(['2 orders', '3 orders'])
})

test('a restore that undoes a mistake pauses the rules, until each is changed', async () => {
  const [node, folder] = [await servedNode(), newFolder()]
  await publish(node, 'orders')
  await post(node, '/retention/change', { topic: 'orders', max_age_sec: 60 })
  await backup(node, folder)

  const copy = await restored(folder, { to: 1, forgotten: true })
  await pass([copy], 3_600_000)
  expect(await shown(copy)).toEqual(['1 orders'])
  expect(await rulesOf(copy)).toMatchObject([{ paused: true }])

  await post(copy, '/retention/change', { topic: 'orders' })
  const isForgotten = async () => {
    await pass([copy], 60_000)
    return (await shown(copy)).length === 0
  }
  await expect.poll(isForgotten).toBe(true)
})

test('a later backup of format 1 at the same position is the newest, and its erasures hold', async () => {
  const [node, folder] = [await servedNode(), newFolder()]
  await publish(node, 'secret')
  const earlier = await backup(node, folder).then(() => listBackups(folder, false))
  await post(node, '/forget', { topic: 'secret' })
  await backupOfFormat1(node, folder)

  expect(await shown(await restored(folder))).toEqual([])
  expect(await shown(await restored(folder, { to: earlier[0]!.name }))).toEqual([])
  expect((await listBackups(folder, false)).at(-1)!.name).toBe('state-1')
})
