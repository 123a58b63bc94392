// Retention in a cluster with a learner, and while its voters change.

import { expect, test, vi } from 'vitest'
import { startNodes, type TestNode } from '../../harness.ts'
import { changeRule, idsIn, MINUTE_MS, pass, publish, useNewestFormat } from './tools.ts'

const HOUR_MS = 60 * MINUTE_MS

/** Four nodes with one event, which a rule keeps for an hour. The clocks of `ahead` find it too old. */
async function start(voters: string[], ahead: string[]) {
  const skews = new Map<string, number>()
  const nodes = await startNodes(4, { skews })
  const leader = nodes[0]!
  await useNewestFormat(nodes)
  leader.sequencer.changeVoters(voters)
  await publish(leader, 'logs', 'young')
  for (const id of ahead) skews.set(id, 2 * HOUR_MS)
  await changeRule(leader, { topic: 'logs', max_age_sec: HOUR_MS / 1_000 })
  await pass(nodes, MINUTE_MS)
  return { nodes, leader }
}

const isAlone = async (node: TestNode) =>
  (await node.request('/metrics')).text.includes('\nsekali_retention_vote_alone 1')

test('learners have no say, even if they are most of the nodes', async () => {
  const { nodes, leader } = await start(['n1'], ['n2', 'n3', 'n4'])
  expect(await idsIn(leader)).toEqual(['young'])
  const { length } = leader.sequencer.entries
  await pass(nodes, MINUTE_MS)
  expect(leader.sequencer.entries).toHaveLength(length)

  await pass(nodes, HOUR_MS)
  for (const node of nodes) expect(await idsIn(node)).toEqual([])
})

test('a promoted learner votes, and the voter that it replaces counts no more', async () => {
  const { nodes, leader } = await start(['n1', 'n2', 'n3'], ['n3', 'n4'])
  expect(await isAlone(nodes[2]!)).toBe(true)

  leader.sequencer.changeVoters(['n1', 'n2', 'n3', 'n4'])
  await pass(nodes, MINUTE_MS)
  leader.sequencer.changeVoters(['n1', 'n2', 'n4'])
  await pass(nodes, MINUTE_MS)

  expect(await idsIn(leader)).toEqual(['young'])
  expect(await Promise.all(nodes.map(isAlone))).toEqual([false, false, false, true])
})

test('votes that become a majority among fewer voters take effect', async () => {
  const { nodes, leader } = await start(['n1', 'n2', 'n3', 'n4'], ['n1', 'n2'])
  expect(await idsIn(leader)).toEqual(['young'])

  leader.sequencer.changeVoters(['n1', 'n2', 'n3'])
  await pass(nodes, MINUTE_MS)

  expect(await idsIn(leader)).toEqual([])
})

test('a vote of the only voter forgets nothing if the cluster grows before it is in the log', async () => {
  const { leader } = await start(['n1'], [])
  const votes = [[leader.machine.records.store.lastNumber, 1, 0]]
  const vote = { type: 'vote', node: 'n1', members: 1, voters: ['n1'], votes }
  const send = () => leader.backend.request([['retention', vote]], Number.POSITIVE_INFINITY)

  leader.sequencer.changeVoters(['n1', 'n2'])
  await send()
  expect(await idsIn(leader)).toEqual(['young'])

  leader.sequencer.changeVoters(['n1'])
  await send()
  expect(await idsIn(leader)).toEqual([])
})

test.each([
  [false, 1],
  [true, 0],
])('a look fails while the node is stopping (%s): %i faults', async (isStopping, faults) => {
  const { nodes, leader } = await start(['n1'], [])
  const survey = vi.spyOn(leader.backend.events, 'survey').mockImplementation(() => {
    if (isStopping) leader.backend.stopTaking()
    throw new Error('Iterator is not open')
  })

  await pass(nodes, MINUTE_MS)

  expect(survey).toHaveBeenCalled()
  expect(leader.faults).toHaveLength(faults)
})
