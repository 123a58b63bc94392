// Which nodes a command asks, and what it says if they fail.

import { afterEach, expect, test, vi } from 'vitest'
import { SekaliError } from '../../../../client/errors.ts'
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

/** A step is the URL of a node that refuses, a retry, 'stored', or a number of seconds that pass. Returns the first words of each message. */
function complaintsOf(...steps) {
  const told = []
  let nowMs = 0
  const tell = (text) => told.push(text.split(/: |;/)[0])
  const complaints = new Complaints([A, B], tell, () => nowMs)
  for (const url of steps) {
    if (typeof url === 'number') nowMs += 1_000 * url
    else if (url === 'stored') complaints.succeeded()
    else complaints.retrying({ url: url.url ?? url, reason: 'failed', cause: url.cause })
  }
  return told
}

const OUTAGE = [A, B, 'No node answers']
const TIMEOUTS = [A, B].map((url) => ({ url, cause: new DOMException('', 'TimeoutError') }))

test('each outage is reported once', () => {
  expect(complaintsOf(A, B, A, B, 'stored', A, B, A)).toEqual([...OUTAGE, ...OUTAGE])
  expect(complaintsOf(A, B, 'stored', ...TIMEOUTS)).toEqual([...OUTAGE, ...OUTAGE])
  expect(complaintsOf(...TIMEOUTS, 'stored', A, B)).toEqual([...OUTAGE, ...OUTAGE])
})

test('the timeouts of a slow link are reported once a minute', () => {
  const steps = [...TIMEOUTS, 'stored', ...TIMEOUTS]

  expect(complaintsOf(...steps)).toEqual(OUTAGE)
  expect(complaintsOf(...steps, 60, ...TIMEOUTS)).toEqual([...OUTAGE, ...OUTAGE])
})

test('of the warnings of the client, only that of an outage which was just told is left out', () => {
  const told = []
  let nowMs = 0
  const tell = (text) => told.push(text)
  const { onRetry, onWarning } = new Complaints([A, B], tell, () => nowMs).options
  const [outage, end] = [
    `the client cannot work, and keeps trying: ${A}: refused`,
    'the client works again',
  ]

  onRetry({ url: A, reason: 'refused' })
  nowMs = 12_000
  onWarning(outage)
  onWarning(end)
  nowMs = 72_000
  onWarning(outage)

  expect(told).toEqual([`${A}: refused`, end, outage])
})

test('the only given node is no outage if the next try reaches another', () => {
  const told = []
  const complaints = new Complaints([A], (text) => told.push(text))

  for (let restarts = 0; restarts < 2; restarts++) {
    complaints.retrying({ url: A, reason: 'refused' })
    complaints.succeeded()
  }

  expect(told).toEqual([`${A}: refused`, `${A}: refused`])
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

  complaints.retrying({
    url: A,
    reason: 'disk_full: no space',
    cause: new SekaliError('disk_full', 'no space'),
  })

  expect(told).toEqual([`${A}: disk_full: no space`])
  complaints.retrying({ url: A, reason: 'connection refused' })
  expect(told.slice(1)).toEqual([expect.stringMatching(/^No node answers/)])
})

test('a command that was given its nodes does not advise starting a local cluster', () => {
  const told: string[] = []
  const url = 'https://db1.example.com:8001'
  const complaints = new Complaints([url], (text) => told.push(text))

  for (const reason of ['refused', 'refused again']) complaints.retrying({ url, reason })

  expect(told.at(-1)).toMatch(/^No node answers.* can this machine reach them\?$/)
})
