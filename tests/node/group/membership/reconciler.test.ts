// When the leader takes a step: next-step.test.ts has which one.

import { expect, test } from 'vitest'
import { Reconciler } from '../../../../node/group/membership/reconciler.ts'
import { Roll } from '../../../../node/group/membership/roll.ts'

const IDS = ['n1', 'n2', 'n3']

/** n1 leads an idle cluster, and has committed the wish that n2 leaves. Returns its steps. */
function stepsIfTheWishReached(acknowledged) {
  const status = {
    id: 'n1',
    term: 1,
    commit: 5,
    founders: IDS,
    voters: IDS,
    mayChangeVoters: true,
    peers: [],
  }
  const wishes = { all: new Map(IDS.map((id) => [id, { wish: 'member' }])) }
  const steps = []
  let nowMs = 0
  const replica = {
    glance: () => status,
    status: () => status,
    changeVoters: (change, node) => steps.push(`${change} ${node}`),
  }
  const roll = new Roll({ nodeId: 'n1', peerUrls: new Map() }, replica, wishes)
  const health = { troubles: () => new Map() }
  const reconciler = new Reconciler({ monotonicMs: () => nowMs }, { replica, roll, health })
  const rounds = (matchOf) => {
    const peer = { state: 'replicate', counts: true, recentlyActive: true }
    status.peers = ['n2', 'n3'].map((node) => ({ ...peer, node, match: matchOf(node) }))
    for (let round = 0; round < 2; round++, nowMs += 200) reconciler.tick()
  }
  rounds(() => 5)
  wishes.all = new Map(wishes.all).set('n2', { wish: 'leaving' })
  status.commit = 6
  rounds((node) => (acknowledged.includes(node) ? 6 : 5))
  return steps
}

test('a voter that has fallen silent just before the wish is not relied on', () => {
  expect(stepsIfTheWishReached(['n2', 'n3'])).toEqual(['remove n2'])
  expect(stepsIfTheWishReached(['n2'])).toEqual([])
})
