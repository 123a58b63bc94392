// raft/README.md, rule 17: a cluster is founded once, on purpose.

import { expect, test } from 'vitest'
import { foundingIdentity, identityFor } from '../../../../raft/core/voters.ts'
import { freshOf, IDS, Network } from '../network.ts'

const AWAITS = { awaitsFounding: true }
const empty = () =>
  new Network(IDS, Object.fromEntries(IDS.map((id) => [id, freshOf(id, IDS)])), AWAITS)
const standings = (network: Network) => IDS.map((id) => network.get(id).status.standing)
const found = (network: Network, id: string) => network.get(id).raft.found()

function wipe(network: Network, ...ids: string[]): void {
  for (const id of ids) network.crash(id)
  for (const id of ids) network.wipe(id)
  for (const id of ids) network.restart(id)
  network.tick(100)
}

test('empty founders wait until one is told, and wait again when all disks are lost', () => {
  const network = empty()
  network.tick(100)
  expect(standings(network)).toEqual(['forming', 'forming', 'forming'])

  expect(found(network, 'n2')).toBe(true)
  network.tickUntil(() => network.leader !== null)
  expect(standings(network)).toEqual(['member', 'member', 'member'])
  expect(IDS.filter((id) => found(network, id))).toEqual([])

  wipe(network, ...IDS)
  expect(network.leader).toBeNull()
  expect(IDS.filter((id) => network.get(id).status.awaitsFounding)).toEqual(IDS)
})

test('a refused founding does not take effect when the missing founder comes', () => {
  const network = empty()
  for (const id of IDS) network.crash(id)
  for (const id of IDS) network.wipe(id)
  for (const id of ['n1', 'n2']) network.restart(id)
  network.tick(10)

  expect(found(network, 'n1')).toBe(false)
  network.restart('n3')
  network.tick(100)

  expect(standings(network)).toEqual(['forming', 'forming', 'forming'])
})

test('a founding goes on after all nodes have restarted, if one had saved its membership', () => {
  const network = empty()
  found(network, 'n1')
  network.get('n1').settle()

  for (const id of IDS) network.restart(id)

  network.tickUntil(() => network.leader !== null)
  expect(standings(network)).toEqual(['member', 'member', 'member'])
})

test('a member that has lost its disk needs no founding, and two of them get none', () => {
  const network = new Network(IDS, {}, AWAITS)
  network.elect('n1')
  network.propose('n1', 'kept')

  wipe(network, 'n2')
  expect(network.get('n2').status.standing).toBe('member')
  expect(network.get('n2').texts).toEqual(['kept'])

  wipe(network, 'n1', 'n3')
  expect(IDS.filter((id) => found(network, id))).toEqual([])
  expect(network.leader).toBeNull()
})

test('founders of which a majority was replaced while they waited cannot be founded', () => {
  const network = empty()

  wipe(network, 'n1', 'n2')

  expect(IDS.filter((id) => found(network, id))).toEqual([])
})

test('a single founder elects itself only when it is told, and from then on at each start', () => {
  const network = new Network([], {}, AWAITS)
  network.boot('n1', ['n1'])
  network.tick(100)
  expect(network.leader).toBeNull()

  expect(found(network, 'n1')).toBe(true)
  network.elect('n1')
  network.restart('n1')
  network.elect('n1')

  expect(found(network, 'n1')).toBe(false)
})

test('a single founder that has only waited takes other founders from its settings', () => {
  expect(identityFor(foundingIdentity('store', ['n1']), IDS)).toEqual(
    foundingIdentity('store', IDS),
  )
})
