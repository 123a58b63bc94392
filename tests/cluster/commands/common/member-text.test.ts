// What `sekali members` makes of GET /cluster.

import { expect, test } from 'vitest'
import type { Cluster, Membership } from '../../../../client/contract/api/state.ts'
import {
  isAtRest,
  membersLine,
  removalWarning,
  successorNotice,
} from '../../../../cluster/commands/common/member-text.ts'

const KINDS: Record<string, Membership> = { v: 'voter', l: 'learner', x: 'leaving', w: 'waiting' }

/** A letter of KINDS for each of n1, n2 …; a capital is not connected. n1 leads and responds. */
function cluster(letters: string, change: Partial<Cluster> = {}): Cluster {
  const members = [...letters].map((letter, place) => ({
    ...{
      node_id: `n${place + 1}`,
      url: null,
      peer_url: '',
      membership: KINDS[letter.toLowerCase()]!,
    },
    ...{ self: place === 0, leader: place === 0, counts: true, recently_active: true },
    ...{ state: 'replicate' as const, match_index: 10, lag: 0 },
    newest_log_format: letter in KINDS ? 4 : null,
    health: letter in KINDS ? ('healthy' as const) : ('away' as const),
  }))
  return {
    ...{ node_id: 'n1', role: 'leader', term: 1, leader: { node_id: 'n1', url: null } },
    ...{ standing: 'member', commit_index: 10, applied_index: 10, log_format: 4, members },
    voters_min: letters.replace(/[lw]/gi, '').length > 1 ? 2 : 1,
    ...change,
  }
}

test('the line names each node, and how many may fail', () => {
  expect(membersLine(cluster('vvv', { may_fail: 1 }))).toBe(
    'n1 voter (leader) · n2 voter · n3 voter · one node may fail',
  )
  expect(membersLine(cluster('vLxw', { may_fail: 0 }))).toBe(
    'n1 voter (leader) · n2 learner (away) · n3 leaving · n4 waiting · no node may fail',
  )
  expect(membersLine(cluster('vvvvv', { may_fail: 2 }))).toMatch(/two nodes may fail$/)
})

test.each([
  ['vvv', 'n3', 'two voters, and survives no failure instead of one'],
  ['vv', 'n2', 'one voter, and acknowledges on one disk'],
  ['vvvL', 'n3', null],
  ['vvvvv', 'n1', 'three voters and one learner, and survives one failure instead of two'],
  ['vvvl', 'n3', null],
  ['vvvl', 'n4', null],
  ['vvx', 'n3', null],
  ['vl', 'n1', null],
])('%s without %s warns: %s', (letters, id, warning) => {
  const expected = warning === null ? null : expect.stringContaining(warning)

  expect(removalWarning(cluster(letters), id)).toEqual(expected)
})

test.each([
  ['vw', 'add', 'n2', false],
  ['vl', 'add', 'n2', true],
  ['vL', 'add', 'n2', false],
  ['vll', 'add', 'n3', false],
  ['vvl', 'add', 'n3', false],
  ['vvv', 'add', 'n3', true],
  ['vvvLl', 'add', 'n5', true],
  ['vv', 'add', 'n2', true],
  ['vvv', 'remove', 'n3', false],
  ['vvxv', 'remove', 'n3', false],
  ['vv', 'remove', 'n3', true],
  ['vvvv', 'remove', 'n5', false],
  ['vvvvL', 'remove', 'n6', true],
  ['vl', 'remove', 'n3', true],
  ['vvvw', 'remove', 'n4', true],
] as const)('%s after %s %s is at rest: %s', (letters, action, id, expected) => {
  expect(isAtRest(cluster(letters), action, id, 10)).toBe(expected)
})

test('a learner that lacks entries, or a cluster without a leader, is not at rest', () => {
  expect(isAtRest(cluster('vl'), 'add', 'n2', 11)).toBe(false)
  expect(isAtRest(cluster('vvv', { leader: null }), 'add', 'n3', 10)).toBe(false)
})

test('the line says what is wrong with a member, who else has its id, and when one disk acknowledges', () => {
  const state = cluster('vl', { may_fail: 0, copies: 1 })
  Object.assign(state.members[1]!, {
    health: 'unreachable',
    unreachable_from: 'n1',
    peer_url: 'http://a',
  })
  state.duplicate_ids = [{ node_id: 'n2', peer_url: 'http://b' }]

  expect(membersLine(state).split(' · ')).toEqual([
    'n1 voter (leader)',
    'n2 learner (n1 cannot reach it at http://a)',
    'a second n2 waits at http://b',
    'no node may fail',
    'one disk acknowledges',
  ])
})

test('a leaving voter says whom it waits for, and how to give up', () => {
  expect(successorNotice(cluster('vvxL'), 'n3')).toMatch(/waits for n4 \(away\).*members remove n4/)
  expect(successorNotice(cluster('vvxl'), 'n3')).toBeNull()
})
