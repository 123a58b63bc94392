// Which nodes a command asks, and what it says if they fail.

import { afterEach, expect, test, vi } from 'vitest'
import { addressOf, Complaints, shardsOf } from '../../../../cluster/commands/common/nodes.ts'

const [A, B, C] = ['http://a:1', 'http://b:1', 'http://c:1'] as const

afterEach(() => vi.unstubAllEnvs())

test('a semicolon stands between the nodes of two shards, in the option and in the environment', () => {
  vi.stubEnv('SEKALI_NODES', `${B};${C}`)

  expect(shardsOf(`${A},${B}; ${C}`)).toEqual([[A, B], [C]])
  expect(shardsOf(undefined)).toEqual([[B], [C]])
  expect(addressOf([[A], [B]])).toEqual({ shards: [[A], [B]] })
  expect(addressOf([[A, B]])).toEqual({ nodes: [A, B] })
})

/** A step is the URL of a node that fails, 'stored', or a number of seconds that pass. Returns the first words of each message. */
function complaintsOf(...steps) {
  const told = []
  let nowMs = 0
  const tell = (text) => told.push(text.split(/: |;/)[0])
  const complaints = new Complaints([A, B], tell, () => nowMs)
  for (const url of steps) {
    if (typeof url === 'number') nowMs += 1_000 * url
    else if (url === 'stored') complaints.succeeded()
    else complaints.retrying({ url, reason: 'refused' })
  }
  return told
}

test('each outage is reported once, and at most one a minute', () => {
  const outage = [A, B, 'No node answers']

  expect(complaintsOf(A, B, 60, A, B, 'stored', A, B, A)).toEqual([...outage, ...outage])
  expect(complaintsOf(A, B, 'stored', A, B)).toEqual(outage)
  expect(complaintsOf(A, B, 'stored', A, B, 60, A, B)).toEqual([...outage, ...outage])
})

test('a node that stays down is named once while another one stores events', () => {
  expect(complaintsOf(A, 'stored', A, 'stored', A)).toEqual([A])
})

test('a rolling restart is no outage, and does not hide a later one', () => {
  expect(complaintsOf(A, 'stored', B, 'stored')).toEqual([A, B])
  expect(complaintsOf(A, 'stored', B, 'stored', A, B)).toEqual([A, B, 'No node answers'])
})

test('nodes that refuse are not said to be down until they are', () => {
  const told = []
  const complaints = new Complaints([A], (text) => told.push(text))

  complaints.retrying({ url: A, reason: 'disk_full: no space' })

  expect(told).toEqual([`${A}: disk_full: no space`])
  complaints.retrying({ url: A, reason: 'connection refused' })
  expect(told.slice(1)).toEqual([expect.stringMatching(/^No node answers/)])
})
