// How nodes learn each other's peer URLs, and who waits to be added.

import { expect, test } from 'vitest'
import { PeerAddresses } from '../../../node/peers/peer-addresses.ts'
import { REPORT_BYTES_MAX } from '../../../raft/transport/limits.ts'

function node(
  id: string,
  { host = id, isEmpty = false, shard = undefined as string | undefined } = {},
) {
  const callers = new Set<string>()
  const strangers = new Map<string, number>()
  const addresses = new PeerAddresses({
    ...{ ownUrl: `http://${host}:9001`, isEmpty: () => isEmpty, shard, onUrl: () => {} },
    ...{ callers: () => [...callers], strangers: () => strangers },
  })
  const hear = (from: { id: string; addresses: PeerAddresses }, isStranger = false) => {
    if (isStranger) strangers.set(from.id, 4)
    else callers.add(from.id)
    addresses.heard(from.id, JSON.parse(JSON.stringify(from.addresses.own())), isStranger)
  }
  return { id, addresses, callers, strangers, hear }
}

test('every member knows an empty node that has dialled one of them, as long as its link lasts', () => {
  const [n1, n2] = [node('n1'), node('n2')]
  n1.hear(node('n4', { isEmpty: true, shard: '1/2 abc' }), true)
  n1.hear(node('founded'), true)
  n2.hear(n1)
  n1.hear(n2)
  const waiting = [
    { node_id: 'n4', peer_url: 'http://n4:9001', newest_log_format: 4, shard: '1/2 abc' },
  ]
  expect([n1.addresses.newcomers(), n2.addresses.newcomers()]).toEqual([waiting, waiting])
  expect([n1.addresses.hasNewcomers, n2.addresses.hasNewcomers]).toEqual([true, true])

  n1.strangers.clear()
  n1.hear(n2)
  n2.hear(n1)

  expect([n1.addresses.newcomers(), n2.addresses.newcomers()]).toEqual([[], []])
  expect([n1.addresses.hasNewcomers, n2.addresses.hasNewcomers]).toEqual([false, false])
})

test('an empty node never takes over the address of a member', () => {
  const [n1, n2, n3] = [node('n1'), node('n2'), node('n3')]
  n2.hear(n3)
  for (const peer of [n2, n3]) n1.hear(peer)
  n1.hear(node('n3', { host: 'new', isEmpty: true }), true)
  expect(n1.addresses.urlOf('n3')).toBe('http://n3:9001')

  n1.callers.delete('n3')
  expect(n1.addresses.urlOf('n3')).toBe('http://n3:9001')
  n2.callers.delete('n3')
  n1.hear(n2)

  expect(n1.addresses.urlOf('n3')).toBeNull()
})

test.each([undefined, 7, { url: 'file:///x', isEmpty: true, newcomers: [], peers: [] }])(
  'the annex %j is ignored',
  (message) => {
    const n1 = node('n1')
    n1.callers.add('n2')

    n1.addresses.heard('n2', message)

    expect(n1.addresses.urlOf('n2')).toBeNull()
  },
)

test('many long names leave room for the rest of the report', () => {
  const n1 = node('n1')
  for (let n = 0; n < 32; n++)
    n1.hear(node(`${n}`.padStart(63, 'n'), { isEmpty: true }), n % 2 === 0)

  const told = n1.addresses.own()

  expect(JSON.stringify(told).length).toBeLessThanOrEqual(REPORT_BYTES_MAX / 2)
  expect(told.newcomers.length).toBeGreaterThan(8)
})
