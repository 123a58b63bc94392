// raft/README.md, "Who gets an entry at once".

import { expect, test } from 'vitest'
import { FIVE, IDS, Network } from './network.ts'

/** n1 leads, no client waits at a follower, and the followers answer in the order of their names. */
function busy(ids = IDS): Network {
  const network = new Network(ids, {}, { heldBackBytesMax: 1_000 })
  network.elect('n1')
  for (const id of ids) network.get(id).step({ type: 'ClientsWait', clientsWait: false })
  network.tick(3)
  network.propose('n1', 'first')
  return network
}

/** How many entries are missing on the disk of each follower. */
const lags = (network: Network): number[] => {
  const [own, ...others] = network.ids.map((id) => network.disks.get(id)!.entries.length)
  return others.map((length) => own! - length)
}

test('after a pause, every follower gets an entry at once', () => {
  expect(lags(busy())).toEqual([0, 0])
})

test('the quickest majority commits; the others get the entries together, two ticks later', () => {
  const network = busy(FIVE)
  for (const text of ['a', 'b', 'c']) network.propose('n1', text)

  expect(network.get('n1').texts).toEqual(['first', 'a', 'b', 'c'])
  expect(lags(network)).toEqual([0, 0, 3, 3])
  const before = network.delivered.length
  network.tick(2)
  expect(lags(network)).toEqual([0, 0, 0, 0])
  const appends = network.delivered.slice(before).filter(({ type }) => type === 'Append')
  expect(appends.map(({ to }) => to)).toEqual(['n4', 'n5'])
})

test('if the quickest follower stops, the other takes its place within two ticks', () => {
  const network = busy()
  network.get('n2').slowDisk = true
  network.propose('n1', 'waits')
  expect(network.get('n1').texts).toEqual(['first'])

  network.tick(2)
  network.propose('n1', 'does not wait')

  expect(network.get('n1').texts).toEqual(['first', 'waits', 'does not wait'])
})

test('if its connection closes, the other takes its place at once', () => {
  const network = busy()
  network.crash('n2')
  network.propose('n1', 'a')
  network.lose('n1', 'n2')
  network.deliver()

  expect(network.get('n1').texts).toEqual(['first', 'a'])
})

test('nothing is held back from a follower that proposes or reads', () => {
  const proposing = busy()
  proposing.propose('n3', 'a')
  expect(proposing.get('n3').texts).toEqual(['first', 'a'])

  const reading = busy()
  reading.propose('n1', 'a')
  reading.get('n3').raft.readIndex()
  reading.deliver()
  expect(reading.get('n3').texts).toEqual(['first', 'a'])
})

test('nor from the follower that shall take over', () => {
  const network = busy()
  network.propose('n1', 'a')
  network.get('n1').raft.transferLeadership('n3')
  network.deliver()

  expect(network.leader).toBe('n3')
})

test('nor more than heldBackBytesMax', () => {
  const network = busy()
  network.propose('n1', 'x'.repeat(500))
  expect(lags(network)).toEqual([0, 1])
  network.propose('n1', 'x'.repeat(500))
  expect(lags(network)).toEqual([0, 0])
})

test('when the leader dies, the follower that has everything takes over without a tick', () => {
  const network = busy()
  network.propose('n1', 'a')
  network.crash('n1')
  for (const id of ['n3', 'n2']) network.lose(id, 'n1')
  network.deliver()

  expect(network.leader).toBe('n2')
  expect(network.get('n3').texts).toEqual(['first', 'a'])
})
