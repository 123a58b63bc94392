// The leader records the peer URLs that members tell.

import { expect, test } from 'vitest'
import { MembersMachine, type MembersOp } from '../../../../node/capabilities/members/index.ts'
import type { Wish } from '../../../../node/capabilities/members/members-machine.ts'
import { AddressBook } from '../../../../node/group/membership/address-book.ts'
import { Roll } from '../../../../node/group/membership/roll.ts'
import { startNodes, turnsUntil } from '../../harness.ts'

/** n1 leads; the record of n2 says `old`. */
function book(wish: Wish | null, isReady = true) {
  let nowMs = 0
  let told = 'old'
  const proposed: MembersOp[] = []
  const all = new Map(wish === null ? [] : [['n2', { wish, peerUrl: 'old' }]])
  const addresses = new AddressBook(
    {
      ...{ nodeId: 'n1', peerUrls: new Map([['n2', 'stale']]), monotonicMs: () => nowMs },
      ...{ isReady: () => isReady, toldPeerUrlOf: () => told },
    },
    { wishes: { all }, roll: { hasMoved: false }, propose: async (op) => proposed.push(op) },
  )
  return (url: string, afterMs = 1_000) => {
    told = url
    nowMs += afterMs
    addresses.tick()
    return proposed.splice(0)
  }
}

test('a new URL is proposed, and the next one only after a pause', () => {
  const tell = book('member')

  expect(tell('old')).toEqual([])
  expect(tell('new')).toEqual([{ type: 'add', node: 'n2', peerUrl: 'new', known: {} }])
  expect(tell('newer')).toEqual([])
  expect(tell('newer', 10_000)).toMatchObject([{ peerUrl: 'newer' }])
})

test.each([
  ['leaving', true],
  ['removed', true],
  [null, true],
  ['member', false],
] as const)('nothing is proposed for the wish %s and readiness %s', (wish, isReady) => {
  expect(book(wish, isReady)('new')).toEqual([])
})

test('a leader that has moved records its own URL', async () => {
  const node = (await startNodes(1))[0]!
  const recorded = () => node.backend.machine(MembersMachine).all.get('n1')?.peerUrl
  const op = { type: 'add', node: 'n1', peerUrl: 'http://old:9001', known: {} }
  await node.backend.request([['members', op]], 1e9)

  await turnsUntil(() => {
    node.clock.advance(100)
    return recorded() !== op.peerUrl
  })

  expect(recorded()).toBe('http://n1.test:9001')
})

/** n1 leads at `ownUrl`, and its PEERS names nobody else. The records were written at `http://n1`. */
function recorded(ownUrl, waitingAt = null) {
  const ids = ['n1', 'n2']
  const wishes = {
    all: new Map(ids.map((id) => [id, { wish: 'member', peerUrl: `http://${id}` }])),
  }
  const options = {
    ...{ nodeId: 'n1', peerUrls: new Map([['n1', ownUrl]]), monotonicMs: () => 0 },
    isWaitingAt: (_, url) => url === waitingAt,
  }
  const roll = new Roll(options, { glance: () => ({ voters: ids }) }, wishes)
  const proposed = []
  new AddressBook(options, { wishes, roll, propose: async (op) => proposed.push(op) }).tick()
  return [roll.peerUrlOf('n2'), proposed.map(({ peerUrl }) => peerUrl)]
}

test('a copy of a DATA_DIR dials no recorded address, and leaves the record that shows it to be a copy', () => {
  expect(recorded('http://n1')).toEqual(['http://n2', []])
  expect(recorded('http://staging')).toEqual([null, []])
})

test('a leader that has moved still dials a node that it has just added', () => {
  expect(recorded('http://moved', 'http://n2')).toEqual(['http://n2', ['http://moved']])
})
