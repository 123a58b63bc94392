// Rule 16 of raft/README.md: what a node knew to be committed outlasts a rollback of other disks.

import { expect, test } from 'vitest'
import { Disk } from '../disk.ts'
import { CONFIG, entriesOf, freshOf, IDS, Member, Network, startOf, storeOf } from '../network.ts'
import { append, heartbeat, Solo } from '../solo.ts'

const ORIGIN = { index: 0, term: 0 }
const offer = (index, term, session = 1) => ({
  type: 'SnapshotOffer',
  session,
  checkpoint: { index, term, state: new Uint8Array(0) },
  pins: [],
  configIndex: 0,
})
const writesOf = ({ member }) => member.readies.filter((ready) => ready.append !== null).length

function knowingCommit() {
  const solo = new Solo({ term: 1 })
  solo.hear('n2', 1, append(ORIGIN, entriesOf([1, 1])))
  solo.hear('n2', 1, heartbeat(2))
  return solo
}

test('a busy node saves the commit index with its next entries, and never beyond them', () => {
  const solo = knowingCommit()
  const before = writesOf(solo)

  solo.hear('n2', 1, append({ index: 2, term: 1 }, entriesOf([1], 3), 9))

  expect(solo.member.disk.savedCommit).toBe(3)
  expect(writesOf(solo)).toBe(before + 1)
})

test('a quiet node saves it in one write of its own', () => {
  const solo = knowingCommit()
  const before = writesOf(solo)

  solo.tick(CONFIG.commitSaveTicks - 1)
  expect(solo.member.disk.savedCommit).toBe(0)
  solo.tick()
  expect(solo.member.disk.savedCommit).toBe(2)
  solo.tick(CONFIG.commitSaveTicks)
  expect(writesOf(solo)).toBe(before + 1)
})

test('a low disk puts that write off until it has space', () => {
  const solo = knowingCommit()

  solo.member.step({ type: 'DiskSpace', low: true })
  solo.tick(CONFIG.commitSaveTicks)
  expect(solo.member.disk.savedCommit).toBe(0)
  solo.member.step({ type: 'DiskSpace', low: false })
  solo.tick()
  expect(solo.member.disk.savedCommit).toBe(2)
})

test('a node ignores a leader of the same term whose read index is below what it had committed', () => {
  const n3 = startOf('n3', IDS, { entries: entriesOf([1, 1, 1]), commit: 3 })
  const network = new Network(IDS, { n3 })
  network.history.clear() // The other two go on with another history.

  network.elect('n1')
  network.get('n3').raft.readIndex()
  network.tick(3 * CONFIG.electionTicks)

  expect(network.get('n3').raft.forkedLeader).toBe('n1')
})

test('a restarted node takes no snapshot until it has replayed what it knew to be committed', () => {
  const { network, member: first } = new Solo(
    { entries: entriesOf([1, 1, 1]), commit: 3 },
    { applyBytesMax: 1 },
  )
  const member = new Member({ ...CONFIG, id: 'n1', seed: 1, applyBytesMax: 1 }, first.disk, network)
  const hear = hearing(member)
  member.slowApply = true

  hear('n2', 2, offer(9, 2))
  expect(member.installing).toBeNull()
  member.slowApply = false
  member.finishApply()
  member.settle()
  hear('n2', 2, offer(9, 2))
  expect(member.installing).toMatchObject({ index: 9 })
})

function hearing(member) {
  member.slowInstall = true
  return (from, term, content) => {
    const envelope = { from, to: 'n1', term }
    member.step({ ...envelope, type: 'Remembered', pinned: storeOf('n1'), seen: null, commit: 9 })
    member.step({ ...envelope, ...content })
    member.settle()
  }
}

function copyingNode() {
  const disk = new Disk(freshOf('n1', IDS))
  const member = new Member({ ...CONFIG, id: 'n1', seed: 1 }, disk, { history: new Map() })
  const hear = hearing(member)
  hear('n2', 1, offer(9, 1))
  return { member, hear }
}

test('an empty node acknowledges no entry that the snapshot of a replaced cluster could overwrite', () => {
  const { member, hear } = copyingNode()

  hear('n3', 1, append(ORIGIN, entriesOf([1, 1]), 2))
  expect(member.disk.entries).toEqual([])
  member.step({ type: 'SnapshotVerified', checkpoint: null })
  hear('n3', 1, append(ORIGIN, entriesOf([1, 1]), 2))
  member.finishInstall()
  member.settle()

  expect(member.disk.entries).toHaveLength(2)
})

test('a verified snapshot does not pass for the offer of another sender with the same index', () => {
  const { member } = copyingNode()

  member.step({ from: 'n2', to: 'n1', term: 1, ...offer(9, 1, 2) })
  member.finishInstall()
  member.settle()

  expect(member.disk.checkpoint).toBeNull()
})
