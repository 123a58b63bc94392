// Backup and restore of a cluster whose members change.

import { expect, test } from 'vitest'
import type { MembersOp } from '../../../../node/capabilities/members/index.ts'
import { restored } from '../../../node/data-dir/restore/tools.ts'
import { startNodes, type TestNode } from '../../../node/harness.ts'
import { ask, backup, filesIn, newFolder, publish, served, servedNodes, shown } from './tools.ts'

const known = { n1: 'http://old-1:9001', n2: 'http://old-2:9001' }

const wish = ({ backend }: TestNode, op: MembersOp) =>
  backend.request([['members', op]], Number.POSITIVE_INFINITY)

/** n1 votes, and n2 is a learner. */
async function withLearner() {
  const [first, second] = await servedNodes(2)
  await ask(first!, { type: 'set', rules: [{ topic: 'a', maxAgeSec: 1e9 }] })
  first!.sequencer.changeVoters(['n1'])
  await wish(first!, { type: 'add', node: 'n2', peerUrl: known.n2, known })
  await publish(first!, 'a', 2)
  await second!.replica.settle()
  return { first: first!, second: second!, folder: newFolder() }
}

test.each(['linearizable', 'local'] as const)(
  'a %s backup from a learner is whole',
  async (consistency) => {
    const { second, folder } = await withLearner()

    await backup(second, folder, { consistency })

    expect(await shown(await restored(folder))).toEqual(['1 a', '2 a'])
  },
)

test('a folder goes on when no node of its first backup is left, and a restore knows no old member', async () => {
  const { first, second, folder } = await withLearner()
  await backup(first, folder)
  await wish(first, { type: 'remove', node: 'n1', known, voters: ['n1'], away: [] })
  first.sequencer.changeVoters(['n1', 'n2'])
  await publish(second, 'a')
  expect(await backup(second, folder)).toMatchObject({ newEvents: 1 })
  first.sequencer.heal('n2')
  first.sequencer.changeVoters(['n2'])
  await wish(second, { type: 'removed', node: 'n1' })
  await publish(second, 'a')
  expect(await backup(second, folder)).toMatchObject({ newEvents: 1 })

  for (const to of [2, 3, 4]) {
    const [node, twin] = [await restored(folder, { to }), await restored(folder, { to })]
    expect(await shown(node)).toHaveLength(to)
    expect(node.backend.members()).toMatchObject([{ node_id: 'n1', membership: 'voter' }])
    expect(node.machine.records.store.lines().join()).not.toMatch(/old-|n2|removed/)
    expect(node.machine.stats().stateDigest).toBe(twin.machine.stats().stateDigest)
  }
})

test('a node that has not joined yet makes no empty backup', async () => {
  const [node] = await startNodes(1, { isLeaderless: true })
  const folder = newFolder()

  const saving = backup(await served(node!), folder, { consistency: 'local' })

  await expect(saving).rejects.toThrow('it has not joined a cluster yet')
  expect(filesIn(folder)).toEqual([])
})
