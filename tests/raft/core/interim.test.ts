// Only nodes without a state machine have the newest entry (raft/README.md, "Snapshots").

import { expect, test } from 'vitest'
import { FIVE, IDS, Network } from './network.ts'
import { ofType } from './solo.ts'

/** All are down. Only n2 has its store, and it lacks the entry 'new'. */
function blocked(ids = IDS, compactsNew: readonly string[] = []): Network {
  const network = new Network(ids)
  network.elect('n1')
  network.propose('n1', 'old')
  for (const id of ids) network.get(id).takeCheckpoint()
  network.deliver()
  network.crash('n2')
  network.propose('n1', 'new')
  for (const id of compactsNew) network.get(id).takeCheckpoint()
  network.deliver()
  for (const id of ids) {
    network.crash(id)
    network.disks.get(id)!.storeLost = id !== 'n2'
  }
  return network
}

test.each([
  { who: 'two of three', ids: IDS, up: IDS },
  { who: 'one of two', ids: ['n1', 'n2'], up: ['n1', 'n2'] },
  { who: 'one of three, while another is down', ids: IDS, up: ['n1', 'n2'] },
  { who: 'four of five', ids: FIVE, up: FIVE },
  { who: 'two, of which one still has the entry', ids: IDS, up: IDS, compactsNew: ['n1'] },
])('stores are rebuilt from a node with a shorter log: $who', ({ ids, up, compactsNew }) => {
  const network = blocked(ids, compactsNew)
  for (const id of up) network.restart(id)

  network.tick(150)

  expect(network.leader).toBe('n2')
  for (const id of up) expect(network.get(id).texts).toEqual(['old', 'new'])
})

test('an interim leader offers no snapshot, and leaves proposals to its successor', () => {
  const network = blocked()
  for (const id of IDS) network.restart(id)
  network.hold = ({ type, to }) => type === 'Append' && to === 'n2'
  network.tickUntil(() => network.leader !== null)
  const interim = network.get(network.leader!)
  const { last } = interim.status

  network.propose('n2', 'later')
  network.tick(25)

  expect(interim.status).toMatchObject({ role: 'leader', last })
  expect(ofType(network.delivered, 'NeedSnapshot')).not.toEqual([])
  expect(ofType(network.delivered, 'SnapshotOffer')).toEqual([])
  network.release()
  network.tick(60)
  expect(interim.texts).toEqual(['old', 'new', 'later'])
})

test('an interim leader does not wait for ever for a voter that stores nothing', () => {
  const network = blocked(FIVE)
  for (const id of ['n1', 'n2', 'n3']) network.restart(id)
  network.tickUntil(() => network.leader !== null)
  network.hold = ({ type, to }) => type === 'Append' && to === 'n5'
  network.restart('n5')

  network.tick(100)

  expect(network.leader).toBe('n2')
})

test('no interim leader is elected if a node with a store can win', () => {
  const network = blocked()
  network.disks.get('n3')!.storeLost = false
  for (const id of IDS) network.restart(id)

  network.tick(150)

  expect(network.get('n3').status).toMatchObject({ role: 'leader', term: 2 })
})

test('no term begins if no log can continue that of the node with a store', () => {
  const network = blocked(IDS, ['n1', 'n3'])
  for (const id of IDS) network.restart(id)

  network.tick(150)

  expect(IDS.map((id) => network.get(id).status.term)).toEqual([1, 1, 1])
})

/** n2 awaits a snapshot. A power cut has set the store of n1 back to the entry `shown`. */
function withStoreSetBack(shown: number, texts: readonly string[]): Network {
  const network = new Network(['n1', 'n2'], {}, { uncommittedBytesMax: 100 })
  network.elect('n1')
  network.propose('n1', 'old')
  network.get('n2').takeCheckpoint()
  network.deliver()
  network.disks.get('n2')!.storeLost = true
  network.restart('n2')
  network.tick(3)
  for (const text of texts) network.propose('n1', text)
  network.disks.get('n1')!.shown = shown
  network.restart('n1')
  return network
}

test('a node with a full backlog takes the entry that its leader must commit for a snapshot', () => {
  const network = withStoreSetBack(1, ['a', 'b'])

  network.tick(100)

  expect(network.get('n2').texts).toEqual(['old', 'a', 'b'])
})

test('a leader that has applied nothing goes on sending entries to a node that wants a snapshot', () => {
  const network = withStoreSetBack(0, [])
  network.hold = ({ type }) => type === 'Append'
  network.tickUntil(() => network.leader === 'n1')
  network.tick(15)
  network.hold = () => false

  network.tick(100)

  expect(network.get('n2').texts).toEqual(['old'])
})
