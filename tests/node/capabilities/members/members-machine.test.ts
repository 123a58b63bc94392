// The wishes about members: what is stored, and what is refused.

import { expect, test } from 'vitest'
import { members } from '../../../../node/capabilities/members/index.ts'
import {
  MembersMachine,
  NODE_IDS_MAX,
} from '../../../../node/capabilities/members/members-machine.ts'
import { RecordStore } from '../../../../node/machine/records/record-store.ts'
import { Trial } from '../../machine/records/trial.ts'

const urlOf = (node) => `http://${node}:9001`

function cluster(voters) {
  const trial = new Trial((records) => new MembersMachine(records))
  const known = Object.fromEntries(voters.map((node) => [node, urlOf(node)]))
  return {
    trial,
    add: (node, peerUrl = urlOf(node)) => trial.ask({ type: 'add', node, peerUrl, known }),
    remove: (node, away = []) => trial.ask({ type: 'remove', node, known, voters, away }),
    dismiss: (node) => trial.ask({ type: 'removed', node }),
    record: (node) => trial.store.of('it').get(node),
  }
}

test('the first wish records all members with their addresses, and a repetition changes nothing', () => {
  const { trial, add, record } = cluster(['n1', 'n2', 'n3'])

  expect(add('n4')).toBe('member')
  const lines = trial.store.lines().map(String)

  expect([add('n4'), add('n4', null)]).toEqual(['member', 'member'])
  expect(trial.store.lines().map(String)).toEqual(lines)
  expect(record('n2')).toEqual({ wish: 'member', peerUrl: urlOf('n2') })
})

test('an id never comes back, even if a proposer that lags still knows it as a member', () => {
  const { add, remove, dismiss, record } = cluster(['n1', 'n2', 'n3'])

  expect([remove('n3'), remove('n3')]).toEqual(['leaving', 'leaving'])
  expect(add('n3')).toMatchObject({ code: 'id_was_removed' })
  expect([dismiss('n3'), dismiss('n3'), remove('n3')]).toEqual(['removed', 'removed', 'removed'])
  add('n4')

  expect(add('n3')).toMatchObject({ code: 'id_was_removed' })
  expect(record('n3')).toEqual({ wish: 'removed', peerUrl: null })
})

test('only a leaving node is dismissed', () => {
  const { add, dismiss } = cluster(['n1'])
  add('n2')

  expect(dismiss('n2')).toBe('member')
})

test.each([
  ['the last node', ['n1'], [], 'n1', [], 'would_lose_majority'],
  ['the last voter, with a learner', ['n1'], ['n2'], 'n1', [], 'leaving'],
  ['the last voter, with its learner away', ['n1'], ['n2'], 'n1', ['n2'], 'would_lose_majority'],
  ['one of two learners that are away', ['n1'], ['n2', 'n3'], 'n2', ['n2', 'n3'], 'leaving'],
  ['a voter that is away', ['n1', 'n2', 'n3'], [], 'n3', ['n3'], 'leaving'],
  ['a voter while another is away', ['n1', 'n2', 'n3'], [], 'n2', ['n3'], 'would_lose_majority'],
  ['the same, with a learner', ['n1', 'n2', 'n3'], ['n4'], 'n2', ['n3'], 'leaving'],
  ['an unknown node', ['n1', 'n2', 'n3'], [], 'n4', [], 'not_found'],
])('removing %s', (_, voters, learners, node, away, expected) => {
  const { trial, add, remove } = cluster(voters)
  for (const learner of learners) add(learner)
  const before = trial.store.lines().map(String)

  const result = remove(node, away)

  expect(result.code ?? result).toBe(expected)
  if (expected !== 'leaving') expect(trial.store.lines().map(String)).toEqual(before)
})

test('removals that each saw all nodes still leave one', () => {
  const { remove } = cluster(['n1', 'n2', 'n3'])

  expect([remove('n1'), remove('n2'), remove('n3').code]).toEqual([
    'leaving',
    'leaving',
    'would_lose_majority',
  ])
})

test('a tenth member is refused until one has left', () => {
  const { add, remove, dismiss } = cluster(Array.from({ length: 9 }, (_, at) => `n${at + 1}`))
  remove('n9')
  expect(add('n10')).toMatchObject({ facts: { limit: { name: 'MEMBERS_MAX', value: 9 } } })

  dismiss('n9')

  expect(add('n10')).toBe('member')
})

test('the tombstones of the longest ids fit their room, and then no id is new', () => {
  const store = new RecordStore({ members: members.replicated })
  const records = store.of('members')
  for (let id = 1; id < NODE_IDS_MAX; id++)
    records.put(String(id).padStart(63, 'n'), { wish: 'removed', peerUrl: null })
  const machine = new MembersMachine(records)
  machine.load()

  const refusal = machine.decide({ type: 'add', node: 'b', peerUrl: null, known: { a: null } })

  expect(refusal).toMatchObject({ facts: { limit: { name: 'NODE_IDS_MAX' } } })
  expect(records.hasRoom(9 * 1024)).toBe(true)
})
