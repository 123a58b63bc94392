// Thesis chapter 4: the voters change by one name at a time, while the cluster runs.

import { describe, expect, test } from 'vitest'
import { FoundedAnewError } from '../../../../raft/core/sole-voter.ts'
import { Disk } from '../disk.ts'
import { freshOf, IDS, Network, storeOf } from '../network.ts'

/** n1 leads the founders, and the learners have caught up. */
function cluster(founders, learners = []) {
  const net = new Network(founders)
  net.elect('n1')
  net.propose('n1', 'first')
  for (const id of learners) net.boot(id, ['n1', id])
  wish(net, learners)
  net.tick(8)
  return net
}

function wish(net, nodes) {
  for (const member of net.members.values()) member.step({ type: 'Learners', nodes })
}

function change(net, how, node, at = net.leader) {
  const isBegun = net.get(at).raft.changeVoters(how, node)
  net.deliver()
  return isBegun
}

const votersAt = (net, id) => net.get(id).status.voters.join(' ')
const carriesConfig = (message) => message.entries?.some(({ type }) => type === 'config') ?? false

function commits(net, at, text) {
  net.propose(at, text)
  net.tick(2, [at])
  return net.get(at).texts.includes(text)
}

describe('a learner', () => {
  test('gets nothing before it is added, and the whole log afterwards', () => {
    const net = cluster(IDS)
    const n4 = net.boot('n4', ['n1', 'n4'])
    net.tick(30)
    expect(net.delivered.filter(({ to }) => to === 'n4')).toEqual([])

    wish(net, ['n4'])
    net.tick(8)

    expect(n4.texts).toEqual(['first'])
    expect(n4.status).toMatchObject({ founders: IDS, voters: IDS, standing: 'forming' })
  })

  test('counts for no commit, no read and no check of the quorum', () => {
    const net = cluster(IDS, ['n4', 'n5'])
    for (const id of ['n2', 'n3']) net.crash(id)
    const n1 = net.get('n1')

    n1.raft.readIndex()
    expect(commits(net, 'n1', 'second')).toBe(false)
    net.tick(40)

    expect(n1.readies.flatMap(({ readStates }) => readStates)).toEqual([])
    expect(net.leader).toBeNull()
    const votes = net.delivered.filter(({ type, granted }) => granted || type.endsWith('Vote'))
    expect(votes.filter(({ from }) => from > 'n3')).toEqual([])
  })

  test('gets an entry only when that is committed', () => {
    const net = cluster(IDS, ['n4'])
    const before = net.terms('n4')
    net.hold = ({ type, from }) => type === 'AppendOk' && from !== 'n4'

    expect(commits(net, 'n1', 'second')).toBe(false)
    expect(net.terms('n4')).toBe(before)
    net.release()
    net.tick(2)

    expect(net.get('n4').texts).toEqual(['first', 'second'])
  })

  test('founds nothing with the other nodes of its PEERS', () => {
    const net = cluster(['n1'])
    for (const id of ['n2', 'n3']) net.boot(id, IDS)
    net.tick(8)
    wish(net, ['n2', 'n3'])
    net.tick(8)

    net.crash('n1')
    net.tick(60)

    expect(net.get('n2').texts).toEqual(['first'])
    expect([net.leader, net.get('n2').status.standing]).toEqual([null, 'forming'])
  })

  test('that has lost its disk is promoted with its new store', () => {
    const net = cluster(IDS, ['n4'])
    net.boot('n4', ['n1', 'n4'], 'second-store')
    net.tick(16)

    expect(change(net, 'add', 'n4')).toBe(true)
    net.crash('n2')

    expect(commits(net, 'n1', 'second')).toBe(true)
    expect(net.get('n4').status.standing).toBe('member')
  })

  test('that has founded a cluster of its own ends, and gets no entry', () => {
    const net = cluster(['n1'], ['n2'])
    change(net, 'add', 'n2')
    net.get('n1').raft.transferLeadership('n2')
    net.deliver()
    wish(net, ['n1', 'n2'])
    change(net, 'remove', 'n1')
    net.tick(2)

    net.boot('n1', ['n1'], 'second-store')

    expect(() => net.tick(20, ['n2'])).toThrow(FoundedAnewError)
    expect(net.disks.get('n1').entries).toEqual([])
  })

  test('is promoted although a survivor of an older cluster pins another store for it', () => {
    const net = cluster(IDS, ['n4'])
    const said = { type: 'Remembered', pinned: 'old-store', seen: null, commit: 1_000 }
    net.get('n4').step({ from: 'n9', to: 'n4', term: 0, ...said })

    change(net, 'add', 'n4')

    expect(net.get('n4').status.standing).toBe('member')
  })
})

describe('a change', () => {
  test('is in force when it is appended, and a truncation brings the old voters back', () => {
    const net = cluster(IDS, ['n4'])
    for (const id of ['n2', 'n3']) for (const other of ['n1', 'n4']) net.cutBetween(id, other)

    change(net, 'add', 'n4')
    expect([votersAt(net, 'n1'), votersAt(net, 'n4')]).toEqual(['n1 n2 n3 n4', 'n1 n2 n3 n4'])
    net.tickUntil(() => net.leader !== null && net.leader !== 'n1')
    net.heal()
    net.tick(8)

    for (const id of net.ids) expect(votersAt(net, id)).toBe('n1 n2 n3')
  })

  test('waits until the one before it is committed', () => {
    const net = cluster(IDS, ['n4', 'n5'])
    net.hold = ({ type }) => type === 'AppendOk'

    expect([change(net, 'add', 'n4'), change(net, 'add', 'n5')]).toEqual([true, false])
    net.release()
    expect(change(net, 'add', 'n5')).toBe(true)
  })

  test('waits for a commit of the own term, which rules out the change of an earlier leader', () => {
    const net = cluster(IDS, ['n4'])
    net.isolate('n1')
    change(net, 'remove', 'n2')
    net.hold = ({ type }) => type === 'AppendOk'
    net.tickUntil(() => net.leader !== null && net.leader !== 'n1')

    expect(change(net, 'add', 'n4')).toBe(false)
    net.release()
    expect(change(net, 'add', 'n4')).toBe(true)
  })

  test('survives a restart, a checkpoint and a snapshot', () => {
    const net = cluster(IDS, ['n4', 'n5'])
    net.crash('n3')
    for (const id of ['n4', 'n5']) change(net, 'add', id)
    net.propose('n1', 'second')
    net.get('n1').takeCheckpoint()
    net.deliver()

    net.restart('n3')
    net.tick(8)

    expect(net.get('n3').trace).toContain('snapshot in force')
    for (const id of ['n1', 'n2', 'n3']) expect(net.restart(id).status.voters).toHaveLength(5)
  })
})

describe('a snapshot that brings other voters during an election', () => {
  /** n3 has missed the changes, and is a pre-candidate while it installs them. It reaches only n2. */
  function standWhileInstalling(net, changes) {
    const n3 = net.get('n3')
    net.isolate('n3')
    for (const [how, node] of changes) expect(change(net, how, node)).toBe(true)
    net.propose('n1', 'second')
    net.get('n1').takeCheckpoint()
    n3.slowInstall = true
    net.heal()
    net.tickUntil(() => n3.installing !== null)
    for (const id of ['n2', 'n3']) {
      for (const other of ['n1', 'n4', 'n5']) net.cutBetween(id, other)
      net.lose(id, 'n1')
    }
    net.restart('n2')
    expect(n3.status.role).toBe('preCandidate')
    return n3
  }

  const preVoteFor = ({ id, status }) => ({
    type: 'PreVoteResp',
    from: 'n2',
    to: id,
    term: status.term + 1,
    granted: true,
  })

  test('ends the pre-vote of a node that it removes', () => {
    const net = cluster(IDS)
    wish(net, ['n3'])
    const n3 = standWhileInstalling(net, [['remove', 'n3']])

    n3.finishInstall()
    net.hand(preVoteFor(n3))

    expect(n3.status).toMatchObject({ role: 'follower', term: 1, voters: ['n1', 'n2'] })
  })

  test('lets no majority of the old voters elect a leader of the new ones', () => {
    const net = cluster(IDS, ['n4', 'n5'])
    const n3 = standWhileInstalling(net, [
      ['add', 'n4'],
      ['add', 'n5'],
    ])
    // This pre-vote is of an earlier round, and the first request for a vote is lost.
    net.hold = ({ type }) => type === 'Vote'
    net.hand(preVoteFor(n3))
    expect(commits(net, 'n1', 'only on n1, n4 and n5')).toBe(true)
    expect(n3.status.role).toBe('candidate')
    net.hold = () => false

    n3.finishInstall()
    net.hand({ type: 'VoteResp', from: 'n2', to: 'n3', term: n3.status.term, granted: true })
    net.tick(40, ['n3'])

    expect(n3.status.voters).toHaveLength(5)
    expect(n3.trace).not.toContain('leader')
  })
})

describe('a wiped node that the leader of another cluster invites', () => {
  const founders = ['m1', 'm2', 'm3']
  const INVITE = {
    type: 'Invite',
    from: 'm1',
    to: 'n3',
    term: 1,
    founders,
    origin: null,
    leads: true,
    store: null,
    configIndex: 0,
  }

  function copying() {
    const net = cluster(IDS)
    net.get('n1').takeCheckpoint()
    net.wipe('n3')
    const n3 = net.restart('n3')
    n3.slowInstall = true
    net.tickUntil(() => n3.installing !== null)
    return net
  }

  test('stays in the cluster whose snapshot it has begun', () => {
    const net = copying()
    const n3 = net.get('n3')

    n3.step(INVITE)
    n3.finishInstall()
    net.tick(40)

    expect(n3.status).toMatchObject({ founders: IDS, commit: net.get('n1').status.commit })
  })

  test('joins after a restart has ended that snapshot', () => {
    const net = copying()
    net.hold = () => true
    const n3 = net.restart('n3')

    n3.step(INVITE)
    n3.settle()

    expect(n3.status).toMatchObject({ founders, voters: founders, commit: 0, leaderCommit: 0 })
  })
})

describe('from one voter to more', () => {
  test('the second commits the entry that adds it', () => {
    const net = cluster(['n1'], ['n2'])

    change(net, 'add', 'n2')

    expect(commits(net, 'n1', 'second')).toBe(true)
    net.crash('n2')
    expect(commits(net, 'n1', 'third')).toBe(false)
  })

  test('the first is elected again although only it has that entry', () => {
    const net = cluster(['n1'], ['n2'])
    net.hold = carriesConfig
    change(net, 'add', 'n2')
    net.held = []
    net.release()

    net.restart('n1')
    net.tickUntil(() => net.leader === 'n1')

    expect(commits(net, 'n1', 'second')).toBe(true)
  })

  test('a candidate tells nobody of a promotion that it has only in memory', () => {
    const net = cluster(['n1'], ['n2'])
    const n1 = net.get('n1')
    n1.slowDisk = true
    net.hold = ({ type }) => type === 'Append' || type === 'HeartbeatResp'
    net.tick(9, ['n1'])
    change(net, 'add', 'n2')

    net.tickUntil(() => n1.status.role === 'preCandidate', 40, ['n1'])
    expect(net.get('n2').status.standing).toBe('forming')
    n1.finishAppend()
    net.tick(1, ['n1'])

    expect(net.get('n2').status.standing).toBe('member')
  })

  test('the third votes although the leader died before it told the commit', () => {
    const net = cluster(['n1'], ['n2', 'n3'])
    change(net, 'add', 'n2')
    net.cutBetween('n1', 'n2')
    net.hold = ({ type }) => type === 'AppendOk'
    change(net, 'add', 'n3')

    net.crash('n1')
    net.release()
    net.tickUntil(() => net.leader !== null)

    expect(net.leader).toBe('n3')
    expect(commits(net, 'n3', 'second')).toBe(true)
  })

  test('a new voter that comes back with another store is a suspect', () => {
    const net = cluster(['n1'], ['n2'])
    net.hold = carriesConfig
    change(net, 'add', 'n2')
    net.held = []
    net.release()

    net.boot('n2', ['n1', 'n2'], 'second-store')
    net.tick(4)
    expect(commits(net, 'n1', 'second')).toBe(false)
    net.restart('n1')
    net.tick(60)

    expect(net.leader).toBeNull()
  })

  test('the founder that has lost its disk rejoins if PEERS names another node, and else ends', () => {
    const net = cluster(['n1'], ['n2', 'n3'])
    for (const id of ['n2', 'n3']) change(net, 'add', id)
    net.tick(2)

    net.boot('n1', ['n1'], 'second-store')
    expect(() => net.tick(60, ['n2', 'n3'])).toThrow(FoundedAnewError)

    const n1 = net.boot('n1', IDS, 'third-store')
    net.tickUntil(() => n1.status.standing === 'member')
    expect(n1.trace).toContain('cleared')
    expect(n1.texts).toEqual(['first'])
  })

  test('the founder that an Invite has cleared votes, but does not lead with its empty log', () => {
    const net = cluster(['n1'], ['n2', 'n3'])
    for (const id of ['n2', 'n3']) change(net, 'add', id)
    net.tick(2)
    net.hold = ({ to, type }) => to === 'n1' && type === 'Append'
    net.boot('n1', IDS, 'second-store')
    net.tickUntil(() => net.leader !== null)
    net.tick(4)

    net.crash(net.leader)
    const n1 = net.restart('n1')
    net.tickUntil(() => n1.status.standing === 'member')
    for (const id of ['n2', 'n3']) net.crash(id)
    net.tick(60)

    expect(n1.status).toMatchObject({ role: 'follower', voters: ['n1'], last: { index: 0 } })
  })

  test('a node that an Invite has cleared is not suspected by a peer that lacks that config', () => {
    const net = cluster(['n1'], ['n2'])
    const n2 = net.get('n2')
    const { store, last } = n2.status
    const envelope = { from: 'n1', to: 'n2', term: 1 }

    n2.step({
      ...envelope,
      type: 'Invite',
      founders: ['n1'],
      origin: storeOf('n1'),
      leads: false,
      store,
      configIndex: last.index + 9,
    })
    n2.step({ ...envelope, type: 'Remembered', pinned: 'old', seen: null, commit: last.index + 8 })

    expect(n2.status).toMatchObject({ standing: 'member', store })
  })
})

describe('a removed voter', () => {
  test('is never the leader itself', () => {
    expect(change(cluster(IDS), 'remove', 'n1')).toBe(false)
  })

  test('counts no more, and does not disturb the leader', () => {
    const net = cluster(IDS, ['n4'])
    change(net, 'add', 'n4')
    change(net, 'remove', 'n3')
    const { term } = net.get('n1').status

    net.tick(60)
    expect(net.get('n1').status).toMatchObject({ role: 'leader', term })

    for (const id of ['n1', 'n4']) net.crash(id)
    net.tick(60)
    expect(net.leader).toBeNull()
  })

  test('that stays a learner gets its removal only when that is committed', () => {
    const net = cluster(IDS, ['n4'])
    change(net, 'add', 'n4')
    wish(net, net.ids)
    for (const id of ['n2', 'n4']) net.cutBetween('n1', id)
    change(net, 'remove', 'n3')
    net.tick(2)
    expect(votersAt(net, 'n3')).toBe('n1 n2 n3 n4')

    net.heal()
    net.tick(4)
    net.propose('n1', 'second')
    net.tick(2)

    expect(votersAt(net, 'n3')).toBe('n1 n2 n4')
    expect(net.get('n3').texts).toEqual(['first', 'second'])
  })
})

test.each([
  ['is founded', {}],
  ['has begun with a backup', { base: { index: 1, term: 1 }, hardState: { term: 1, vote: null } }],
])('a survivor of the old cluster does no harm to a new one that %s', (_, restored) => {
  const net = cluster(IDS, ['n4'])
  change(net, 'add', 'n4')
  net.tick(2)
  net.crash('n4')
  for (const id of IDS) net.crash(id)
  for (const id of IDS) {
    const checkpoint = restored.base ? { ...restored.base, state: new Uint8Array(0) } : null
    net.disks.set(id, new Disk({ ...freshOf(id, IDS, `new-${id}`), ...restored, checkpoint }))
  }
  net.disks.get('n4').shown = 0 // so it applies nothing of the old history again
  net.history.clear()
  if (restored.base) net.restart('n4')
  for (const id of IDS) net.restart(id)
  net.tickUntil(() => net.leader !== null)

  net.restart('n4')
  net.tick(40)

  expect(IDS.map((id) => net.get(id).status.standing)).toEqual(['member', 'member', 'member'])
  expect(net.get('n1').trace.filter((type) => type === 'other cluster')).toHaveLength(1)
  expect(commits(net, net.leader, 'second')).toBe(true)
})

test('a late heartbeat about a lost store is not held against the new one', () => {
  const net = cluster(IDS)
  const late = net.delivered.findLast(({ type, to }) => type === 'Heartbeat' && to === 'n2')
  net.hold = ({ type, to }) => type === 'Append' && to === 'n3'
  net.boot('n3', IDS, 'second-store')
  net.tick(4)

  net.hand(late)

  const n3 = net.get('n2').status.peers.find(({ node }) => node === 'n3')
  expect(n3).toMatchObject({ counts: true, match: 0 })
})

test('a node that was away follows, and elects, nodes of which it has never heard', () => {
  const net = cluster(IDS)
  net.crash('n3')
  for (const id of ['n4', 'n5']) net.boot(id, ['n1', id])
  wish(net, ['n4', 'n5'])
  net.tick(8)
  for (const id of ['n4', 'n5']) change(net, 'add', id)
  change(net, 'remove', 'n2')
  net.get('n1').raft.transferLeadership('n4')
  net.deliver()
  change(net, 'remove', 'n1')
  for (const id of ['n1', 'n2', 'n5']) net.crash(id)
  net.restart('n4')

  net.restart('n3')
  net.elect('n4')

  expect(commits(net, 'n4', 'second')).toBe(true)
  expect(votersAt(net, 'n3')).toBe('n3 n4 n5')
})
