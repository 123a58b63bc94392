// Who gives way when digests differ. The node under test is n1, one of three voters.

import { expect, test } from 'vitest'
import { Dispute } from '../../../node/peers/dispute.ts'
import { REPORT_FRESH_MS } from '../../../node/peers/gossip.ts'
import { Witnesses } from '../../../node/peers/witness.ts'

function scene() {
  const state = { nowMs: 1_000, generation: 0, lost: [], leads: [], facts: {}, step: null }
  const dispute = new Dispute({
    nodeId: 'n1',
    members: () => ['n1', 'n2', 'n3', 'learner'],
    voters: () => ['n1', 'n2', 'n3'],
    store: {
      recentDuplicates: () => [7, 5],
      audit: () => (leads) => {
        state.leads.push(...leads)
        state.step = Promise.withResolvers()
        return state.step.promise
      },
    },
    generation: () => state.generation,
    isRebuilding: () => false,
    monotonicMs: () => state.nowMs,
    refusedLeader: () => state.refused ?? null,
    onLost: ({ message }) => state.lost.push(message),
    onDiverged() {},
  })
  dispute.join({ attach() {}, factsOf: (peer) => state.facts[peer] ?? { linked: false } })
  const hear = (peer, verdict, statement = undefined, index = 10) => {
    state.facts[peer] = {
      linked: true,
      fresh: true,
      report: {},
      digest_check: { verdict, index, age_ms: 0 },
    }
    dispute.heard(peer, statement && { differs: ['n1'], doubled: null, leads: [], ...statement })
  }
  const audit = async (doubled) => {
    state.step.resolve(doubled)
    await state.step.promise
    dispute.own()
  }
  return { dispute, state, hear, audit }
}

test('one differing voter puts a node in doubt until its audit has ended, and does not outvote it', async () => {
  const { dispute, state, hear, audit } = scene()
  hear('n2', 'differs', { doubled: 0 })
  state.nowMs += 10 * REPORT_FRESH_MS
  expect(dispute.isContested()).toBe(true)

  await audit(0)

  expect([dispute.isContested(), state.lost]).toEqual([false, []])
})

test('the audit begins at the positions that the opponent names, even if only that one can compare', async () => {
  const { dispute, state, hear, audit } = scene()

  hear('n2', 'equal', { leads: [3] })

  expect(dispute.own()).toEqual({ differs: [], doubled: null, leads: [7, 5] })
  await audit(null)
  expect(state.leads).toEqual([3])
})

test('a majority stops a node from serving at once, but never takes an intact store', async () => {
  const { dispute, state, hear, audit } = scene()
  hear('n2', 'differs', { doubled: 0 })
  hear('n3', 'differs', {})
  await audit(0)
  expect([dispute.isOutnumbered, state.lost]).toEqual([true, []])

  for (let report = 0; report < 2; report++) hear('n3', 'differs', { doubled: 0 })

  expect([dispute.divergedFrom, state.lost]).toEqual(['n2', []])
  hear('n3', undefined, {})
  expect([dispute.divergedFrom, dispute.hasWithdrawn]).toEqual(['n2', true])
})

test('a node that differs from two intact stores serves nothing, also if those differ from each other', async () => {
  const { dispute, hear, audit } = scene()
  hear('n2', 'differs', { doubled: 0, differs: ['n1', 'n3'] })
  hear('n3', 'differs', { doubled: 0, differs: ['n1', 'n2'] })

  await audit(0)
  dispute.own()

  expect([dispute.divergedFrom, dispute.hasWithdrawn]).toEqual(['n2', false])
})

test.each([
  [0, []],
  [1, ['this node stores an event twice that n2 stores once']],
])(
  'a node that has refused a snapshot audits its store, and finds %i ids twice',
  async (doubled, lost) => {
    const { dispute, state, hear, audit } = scene()
    state.refused = 'n2'
    dispute.own()

    await audit(doubled)
    hear('n2', undefined, { differs: [], doubled: 0 })

    expect(dispute.own().differs).toEqual(doubled ? ['n2'] : [])
    expect(state.lost).toEqual(lost)
  },
)

test.each([
  ['have an id twice', { doubled: 1 }],
  ['differ from each other', { doubled: 0, differs: ['n1', 'n3'] }],
  ['run a release without audits', undefined],
])('two voters that %s outvote nobody', async (_, statement) => {
  const { state, hear, audit } = scene()
  for (const peer of ['n2', 'n3']) hear(peer, 'differs', statement)

  await audit(0)

  expect(state.lost).toEqual([])
})

test('a copy that has an id twice gives way to a single voter that has it once', async () => {
  const { state, hear, audit } = scene()
  hear('n2', 'equal')
  hear('n3', 'differs', { doubled: 0 })

  await audit(1)

  expect(state.lost).toEqual(['this node stores an event twice that n3 stores once'])
})

test('neither a learner nor a comparison with an earlier store casts doubt on a voter', () => {
  const { dispute, state, hear } = scene()
  hear('learner', 'differs', {})
  expect(dispute.isInDoubt).toBe(false)
  hear('n2', 'differs', {})

  state.generation += 1

  expect([dispute.own(), dispute.isInDoubt]).toEqual([undefined, false])
})

test('an opponent that is down stops only a node that has no majority', () => {
  const { dispute, state, hear } = scene()
  hear('n2', 'differs', {})
  state.facts.n2.fresh = false
  expect(dispute.isContested()).toBe(true)

  hear('n3', 'equal')

  expect(dispute.isContested()).toBe(false)
})

test('a snapshot waits until another voter has the same events, asks for that, and does not wait for ever', () => {
  const { state, hear } = scene()
  const witnesses = new Witnesses({
    ...{ nodeId: 'n1', voters: () => ['n1', 'n2', 'n3'], appliedIndex: () => 12 },
    digestAt: (index) => (index <= 11 ? 'earlier' : 'later'),
    monotonicMs: () => state.nowMs,
  })
  witnesses.join({ attach() {}, factsOf: (peer) => state.facts[peer] })
  hear('n2', 'equal', undefined, 10)
  hear('learner', 'equal', undefined, 12)
  expect([10, 11, 12].map((index) => witnesses.allowSnapshot('n3', index))).toEqual([
    true,
    true,
    false,
  ])
  expect([witnesses.isUrgent(), witnesses.own(), witnesses.isUrgent()]).toEqual([true, 12, false])

  state.nowMs += REPORT_FRESH_MS

  expect(witnesses.allowSnapshot('n3', 12)).toBe(true)
})

test('a node with a new disk is not outvoted by what its peers say of the old one', async () => {
  const { state, hear, audit } = scene()
  for (const peer of ['n2', 'n3']) hear(peer, undefined, { doubled: 0 })

  await audit(0)

  expect(state.lost).toEqual([])
})
