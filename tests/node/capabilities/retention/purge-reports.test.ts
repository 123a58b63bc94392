// What one node says of the files of all members.

import { expect, test } from 'vitest'
import { hasEnded, leftAt } from '../../../../cluster/commands/forget/wait.ts'
import { PurgeReports } from '../../../../node/capabilities/retention/purge-reports.ts'
import { startNode } from '../../harness.ts'
import { publish, send } from './tools.ts'

function member(nodeId: string, clock: { nowMs: number }) {
  const files = { clean: 0, hurried: 0, copies: [] }
  const reports = new PurgeReports({
    monotonicMs: () => clock.nowMs,
    backend: {
      standing: () => ({ nodeId }),
      members: () => [{ node_id: 'n1' }, { node_id: 'n2' }],
    },
    purge: {
      cleanIndex: () => files.clean,
      hurry: (index) => (files.hurried = index),
      copies: () => files.copies,
    },
  })
  return { files, reports }
}

test('a peer is done only when it has been asked, has got as far, and is still heard', () => {
  const clock = { nowMs: 0 }
  const [one, two] = [member('n1', clock), member('n2', clock)]
  const peer = () => one.reports.ask(7).members[1]
  const report = () => one.reports.heard('n2', two.reports.own())
  expect(peer().state).toBe('down')
  one.reports.heard('n2', undefined)
  expect(peer().state).toBe('outdated')
  Object.assign(two.files, { clean: 7, copies: ['state.damaged'] })
  report()
  expect(peer().state).toBe('working')

  two.reports.heard('n1', one.reports.own())
  report()

  expect([two.files.hurried, peer()]).toEqual([
    7,
    { node_id: 'n2', state: 'done', copies: ['state.damaged'] },
  ])
  expect(one.reports.ask(8).members.map(({ state }) => state)).toEqual(['working', 'working'])
  clock.nowMs += 6_000
  expect(peer().state).toBe('down')
})

test('the route asks about all that is applied, and refuses an index beyond the log', async () => {
  const node = await startNode()
  await publish(node, 'orders', 'o-1')
  const ask = (body) => send(node, 'POST', '/purge', body)

  const { body } = await ask({})

  expect(body).toEqual({
    index: node.machine.appliedIndex,
    members: [{ node_id: 'n1', state: 'working', copies: [] }],
  })
  expect((await ask({ index: body.index + 1_000 })).body).toMatchObject({
    code: 'invalid_request',
    field: 'index',
  })
})

test.each([
  ['done', 0, true, 0],
  ['outdated', 0, true, 1],
  ['down', 0, false, 1],
  ['down', 5_000, true, 1],
  ['working', 600_000, false, 1],
  ['working', 900_000, true, 1],
] as const)(
  'with a member that is %s after %i ms, the command ends: %s, and would name %i',
  (state, ms, ends, named) => {
    const members = [{ node_id: 'n1', state, copies: [] }]

    expect([hasEnded(members, ms), leftAt(members).length]).toEqual([ends, named])
  },
)
