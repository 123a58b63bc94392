// raft/README.md, rule 14: an empty or old disk of the only voter proves nothing.

import { expect, test } from 'vitest'
import { OutdatedCopyError } from '../../../../raft/core/sole-voter.ts'
import { Network } from '../network.ts'

const LISTEN = 40

function wish(net) {
  for (const member of net.members.values()) member.step({ type: 'Learners', nodes: ['n1', 'n2'] })
}

/** n1 is the only voter, and the learner n2 has its log. */
function withLearner() {
  const net = new Network(['n1'], {}, { listenTicks: LISTEN })
  net.tickUntil(() => net.leader === 'n1')
  net.propose('n1', 'first')
  net.boot('n2', ['n1', 'n2'])
  wish(net)
  net.tick(8)
  expect(net.get('n2').texts).toEqual(['first'])
  return net
}

/** Returns what brings the present disk of n1 back. */
function copyOfFirst(net) {
  const disk = net.disks.get('n1')
  const copy = { ...disk, entries: [...disk.entries] }
  return () => {
    net.crash('n1')
    Object.assign(disk, copy)
    net.restart('n1')
    wish(net)
  }
}

test('a founder listens before it elects itself', () => {
  const net = new Network(['n1'], {}, { listenTicks: LISTEN })

  net.tick(LISTEN - 1)
  expect(net.leader).toBeNull()
  net.tick(1)

  expect(net.leader).toBe('n1')
})

test('it need not wait once all its learners have responded', () => {
  const net = withLearner()

  net.crash('n1')
  net.restart('n1')
  wish(net)
  net.tick(LISTEN - 15)

  expect(net.leader).toBe('n1')
})

test('a founder with an empty disk never leads once a node with a log has claimed it', () => {
  const net = withLearner()

  net.crash('n1')
  net.lose('n2', 'n1')
  net.boot('n1', ['n1'], 'second-store')
  net.tick(5)
  net.crash('n2')
  net.tick(10 * LISTEN)

  expect(net.get('n1').status).toMatchObject({ role: 'follower', contestedBy: 'n2', term: 0 })
})

test('one that is claimed after its election is contested until the other node has gone', () => {
  const net = withLearner()
  net.crash('n1')
  net.lose('n2', 'n1')
  net.isolate('n2')
  net.boot('n1', ['n1'], 'second-store')
  net.tick(LISTEN)
  expect(net.get('n1').status).toMatchObject({ role: 'leader', contestedBy: null })

  net.heal()
  net.tick(3)
  expect(net.get('n1').status.contestedBy).toBe('n2')
  net.crash('n2')
  net.tick(LISTEN)

  expect(net.get('n1').status.contestedBy).toBeNull()
})

test('an old copy of the only voter ends when its learner is ahead', () => {
  const net = withLearner()
  const putBack = copyOfFirst(net)
  net.propose('n1', 'second')
  net.tick(3)

  expect(() => {
    putBack()
    net.tick(3)
  }).toThrow(OutdatedCopyError)
  expect(net.get('n2').texts).toEqual(['first', 'second'])
})

/** The original leads n2 through `restarts` more terms. Then the copy goes on through `copyStarts`. */
function forked(restarts, copyStarts, edit = (_disk) => {}) {
  const net = withLearner()
  const putBack = copyOfFirst(net)
  const restart = () => {
    net.crash('n1')
    edit(net.disks.get('n1'))
    net.restart('n1')
    wish(net)
    net.tickUntil(() => net.leader === 'n1')
  }
  for (let count = 0; count < restarts; count++) restart()
  net.propose('n1', 'second')
  net.tick(8)
  net.crash('n2')
  net.history.clear() // The copy goes on with another history.
  putBack()
  for (let count = 0; count < copyStarts; count++) {
    restart()
    for (const text of ['other', 'more', 'still more']) net.propose('n1', text)
  }
  const held = [...net.disks.get('n2').entries]
  const learnerReturns = () => {
    net.history.clear()
    net.restart('n2')
    wish(net)
    net.tick(LISTEN)
  }
  return { net, held, learnerReturns }
}

test.each([
  [0, 1],
  [1, 1],
  [1, 3],
])(
  'an old copy that has gone on ends when its learner returns: %i and %i starts',
  (restarts, copyStarts) => {
    const { net, held, learnerReturns } = forked(restarts, copyStarts)

    expect(learnerReturns).toThrow(OutdatedCopyError)
    expect(net.disks.get('n2').entries).toEqual(held)
  },
)

test('a learner ignores an old copy that does not know that it was away', () => {
  const forget = (disk) => Object.assign(disk, { identity: { ...disk.identity, pins: [] } })
  const { net, held, learnerReturns } = forked(0, 1, forget)

  learnerReturns()

  expect(net.get('n2').trace).toContain('forked leader')
  expect(net.get('n2').status.leader).toBeNull()
  expect(net.disks.get('n2').entries).toEqual(held)
})

/** n1 has led without n2, which has just returned. */
function afterAbsence() {
  const net = withLearner()
  net.crash('n2')
  net.crash('n1')
  net.restart('n1')
  wish(net)
  net.tickUntil(() => net.leader === 'n1')
  net.propose('n1', 'second')
  const { identity } = net.disks.get('n1')
  expect(identity.unheard.since).toEqual([['n2', 2]])
  net.restart('n2')
  wish(net)
  return { net, identity }
}

test('a learner that was away gets entries only when the disk has it as heard', () => {
  const { net } = afterAbsence()

  net.get('n1').slowDisk = true
  net.tick(8)
  expect(net.get('n2').texts).toEqual(['first'])
  net.get('n1').finishAppend()
  net.tick(8)

  expect(net.get('n2').texts).toEqual(['first', 'second'])
  expect(net.disks.get('n1').identity.unheard).toBeUndefined()
})

test('the list of unheard learners is void after a term under an older release', () => {
  const { net, identity } = afterAbsence()
  net.tick(8)
  net.crash('n1')
  const disk = net.disks.get('n1')
  Object.assign(disk, { identity, hardState: { term: disk.hardState.term + 1, vote: 'n1' } })

  net.restart('n1')
  wish(net)
  net.tickUntil(() => net.leader === 'n1')
  net.propose('n1', 'third')
  net.tick(8)

  expect(net.get('n2').texts).toEqual(['first', 'second', 'third'])
})
