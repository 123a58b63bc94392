// Links that come and go: strangers, invitations, new addresses and removed nodes.

import { afterEach, expect, test } from 'vitest'
import type { WireMessage } from '../../../raft/core/types.ts'
import { TcpTransport, type TcpTransportOptions } from '../../../raft/transport/tcp-transport.ts'
import { Changes, HOST, TEST_LIMITS } from './tcp-world.ts'

const changes = new Changes()
const until = (condition: () => boolean) => changes.until(condition)
const opened: TcpTransport[] = []
afterEach(() => Promise.all(opened.splice(0).map((transport) => transport.close())))

const STORE = 'a'.repeat(32)
const FOUNDERS = ['n1', 'n2']

async function open(id: string, founders: string[], more: Partial<TcpTransportOptions> = {}) {
  const heard: string[] = []
  const notes: string[] = []
  const hear = (line: string, list = heard) => {
    list.push(line)
    changes.happened()
  }
  const transport = new TcpTransport({
    ...{ id, peers: { [id]: `http://${HOST}:1` }, listenHost: HOST, listenPort: 0 },
    ...{ secret: 'a secret of the tests', store: STORE, life: opened.length, random: () => 0.5 },
    formats: () => ({ min: 4, max: 4, served: 4 }),
    onNote: ({ type, direction, reason }) => hear(`${type} ${direction} ${reason}`, notes),
    onReport: (peer) => hear(`report ${peer}`),
    onStrangerReport: (peer) => hear(`stranger's report ${peer}`),
    onRemoved: (by) => hear(`removed by ${by}`),
    ...more,
    // No test here waits for silence, and a loaded machine must not cause any.
    limits: { ...TEST_LIMITS, identityHoldMs: 10_000, linkSilenceMs: 10_000, ...more.limits },
  })
  opened.push(transport)
  transport.announce(STORE, founders)
  await transport.start({
    message: ({ type, from }) => hear(`${type} ${from}`),
    met: (peer) => hear(`met ${peer}`),
    lost: (peer) => hear(`lost ${peer}`),
  })
  const dial = (...others: { id: string; url: string }[]) =>
    transport.dial(new Map(others.map(({ id, url }) => [id, url])))
  const send = (to: string, body: object = { type: 'Introduce' }) =>
    transport.send({ from: id, to, term: 1, ...body } as WireMessage)
  const isUp = (peer: string) => transport.stats().peers[peer]?.out === true
  return { id, url: `http://${HOST}:${transport.port}`, transport, heard, notes, dial, send, isUp }
}

test('of a stranger, Raft hears only an Invite, and everything once it has adopted the founders', async () => {
  const [member, fresh] = [await open('n1', FOUNDERS), await open('n4', ['n1', 'n4'])]
  member.dial(fresh)
  fresh.dial(member)
  await until(() => member.isUp('n4') && fresh.isUp('n1'))

  fresh.transport.tell(Buffer.from('here'))
  member.send('n4')
  member.send('n4', {
    type: 'Invite',
    founders: FOUNDERS,
    origin: null,
    leads: true,
    store: null,
    configIndex: 0,
  })
  await until(() => fresh.heard.length > 0 && member.heard.length > 0)
  expect([member.heard, fresh.heard]).toEqual([["stranger's report n4"], ['Invite n1']])
  expect(member.transport.strangers()).toEqual(new Map([['n4', 4]]))
  expect(member.transport.newestFormatOf('n4')).toBeNull()

  fresh.transport.announce(STORE, FOUNDERS)
  await until(() => member.heard.includes('met n4') && member.notes.includes('linkUp out up'))
  member.send('n4')
  await until(() => fresh.heard.length === 3)

  expect(fresh.heard).toEqual(['Invite n1', 'met n1', 'Introduce n1'])
  expect(member.transport.callers()).toEqual(['n4'])
  await until(() => member.transport.strangers().size === 0)
})

test.each(['before', 'after'])(
  'a stranger %s the member of its name does not disturb it',
  async (when) => {
    const leader = await open('n1', FOUNDERS)
    const [member, stranger] = [await open('n2', FOUNDERS), await open('n2', ['n2'])]
    for (const node of when === 'before' ? [stranger, member] : [member, stranger]) {
      node.dial(leader)
      await until(() => node.isUp('n1'))
    }

    await stranger.transport.close()
    await until(() => leader.transport.strangers().size === 0)
    member.send('n1')
    await until(() => leader.heard.length === 2)

    expect(leader.heard).toEqual(['met n2', 'Introduce n2'])
  },
)

test('strangers beyond the limit are refused, and members still come in', async () => {
  const leader = await open('n1', FOUNDERS, { limits: { linksMax: 1 } })
  const [first, second] = [await open('x', ['x']), await open('y', ['y'])]
  const member = await open('n2', FOUNDERS)
  first.dial(leader)
  await until(() => first.isUp('n1'))

  second.dial(leader)
  member.dial(leader)
  await until(() => second.notes.includes('refusedByPeer out too_many_links') && member.isUp('n1'))

  expect([...leader.transport.strangers().keys()]).toEqual(['x'])
})

test('a link follows a new address, and ends when its peer is no longer named', async () => {
  const leader = await open('n1', FOUNDERS)
  const [old, moved] = [await open('n2', FOUNDERS), await open('n2', FOUNDERS)]
  leader.dial(old)
  await until(() => leader.isUp('n2'))

  leader.dial(old)
  expect(leader.isUp('n2')).toBe(true)
  leader.dial(moved)
  await until(() => old.heard.includes('lost n1') && moved.heard.includes('met n1'))
  leader.dial()
  await until(() => moved.heard.includes('lost n1'))

  expect(leader.transport.stats().peers).toEqual({})
})

test('a removed node loses its link and is told why, but a stranger of that name is not', async () => {
  const removed = new Set<string>()
  const leader = await open('n1', FOUNDERS, { isRemoved: (id) => removed.has(id) })
  const [member, stranger] = [await open('n2', FOUNDERS), await open('n2', ['n2'])]
  member.dial(leader)
  await until(() => member.isUp('n1'))

  removed.add('n2')
  stranger.dial(leader)
  await until(() => member.heard.includes('removed by n1') && stranger.isUp('n1'))

  expect(leader.heard).toEqual(['met n2', 'lost n2'])
  expect(stranger.heard).toEqual([])
})

test('a closed node dials nobody and admits nobody', async () => {
  const [closed, other] = [
    await open('n1', FOUNDERS, { isClosed: true }),
    await open('n2', FOUNDERS),
  ]

  closed.dial(other)
  other.dial(closed)
  await until(() => other.notes.includes('refusedByPeer out unknown_node'))

  expect(closed.transport.stats().peers).toEqual({})
  expect([closed.heard, other.heard]).toEqual([[], []])
})

test('of a node whose claim conflicts, Raft hears nothing, not even an Invite, until the claim fits', async () => {
  let ownClaim = 1
  const claiming = (claim: () => number) => ({
    claim: () => new Uint8Array(8).fill(claim()),
    conflictWith: (its: Uint8Array) => (its[7] === claim() ? null : 'is of another shard'),
  })
  const n1 = await open(
    'n1',
    FOUNDERS,
    claiming(() => ownClaim),
  )
  const n2 = await open(
    'n2',
    FOUNDERS,
    claiming(() => 2),
  )
  n2.dial(n1)
  await until(() => n2.isUp('n1'))

  n2.send('n1', {
    type: 'Invite',
    founders: FOUNDERS,
    origin: null,
    leads: true,
    store: null,
    configIndex: 0,
  })
  n2.transport.tell(new Uint8Array(1))
  await until(() => n1.heard.length > 0)
  expect([n1.heard, n1.notes, n2.transport.reaches('n1')]).toEqual([
    ["stranger's report n2"],
    ['refused in conflict'],
    false,
  ])

  ownClaim = 2
  n1.transport.meetStrangersAgain()
  await until(() => n1.heard.includes('met n2'))
})

test('a release that sends no claim is admitted, and ignores ours', async () => {
  const n1 = await open('n1', FOUNDERS, {
    claim: () => new Uint8Array(8),
    conflictWith: () => 'no',
  })
  const n2 = await open('n2', FOUNDERS)

  n1.dial(n2)
  n2.dial(n1)

  await until(() => n1.heard.includes('met n2') && n2.heard.includes('met n1'))
  expect(n1.notes).not.toContain('refused in conflict')
})
