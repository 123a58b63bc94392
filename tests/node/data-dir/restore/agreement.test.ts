// What a node does before it restores a backup, depending on what the other nodes say.

import { expect, test } from 'vitest'
import {
  type Agreement,
  agreeWithPeers,
  type OnReport,
} from '../../../../node/data-dir/restore/agreement.ts'
import type { PeerReport } from '../../../../node/peers/report.ts'
import { encodeReport } from '../../../../node/peers/report.ts'
import type { TransportEvents } from '../../../../raft/ports.ts'
import { turnsUntil } from '../../harness.ts'

const BACKUP: PeerReport = {
  ...{ role: 'follower', term: 1, leader_id: null, standing: 'forming', rebuilding: true },
  ...{ commit_index: 50, applied_index: 50, last_position: 40, received: 41, conflicts: 0 },
  ...{ unique_processed: 40, duplicate_dropped: 1, digest: 'a'.repeat(32), fsync: true },
  state_digest: 'c'.repeat(32),
  ...{ uptime_seconds: 0, lags: [] },
}

/** Node n1 of three, which is about to restore BACKUP. */
async function restoring() {
  const warnings: unknown[] = []
  const agreements: Agreement[] = []
  let hear!: OnReport
  let events: TransportEvents | null = null
  let isOpen = true
  const ended = agreeWithPeers(
    {
      peers: ['n2', 'n3'],
      own: BACKUP,
      openLinks: (onReport) => {
        hear = onReport
        return {
          start: async (given) => {
            events = given
          },
          tell: () => {},
          close: async () => {
            isOpen = false
          },
        }
      },
      log: { info: () => {}, warn: (_, facts) => void warnings.push(facts) },
    },
    async (agreement) => {
      expect(isOpen).toBe(true)
      agreements.push(agreement)
    },
  )
  await turnsUntil(() => events !== null)
  return {
    ended,
    agreements,
    warnings,
    says: (peer: string, news: Partial<PeerReport> = {}) =>
      hear(peer, encodeReport({ ...BACKUP, ...news })),
    loses: (peer: string) => events!.lost(peer),
  }
}

test('it restores the backup when all nodes have the same one', async () => {
  const node = await restoring()

  node.says('n2')
  node.says('n3')
  await node.ended

  expect(node.agreements).toEqual(['restore'])
})

test.each([
  { applied_index: 51 },
  { digest: 'b'.repeat(32) },
  { state_digest: 'd'.repeat(32) }, // a node of the old cluster
  { applied_index: 0, last_position: 0, digest: '0'.repeat(32) },
])('it waits while one node has other data, and says what each of them has: %o', async (other) => {
  const node = await restoring()

  node.says('n2', other)
  node.says('n3')
  node.says('n2', other)
  const before = [...node.agreements]
  node.says('n2')
  await node.ended

  expect(before).toEqual([])
  expect(node.warnings).toMatchObject([
    {
      peer: 'n2',
      has: expect.stringContaining(other.state_digest ?? other.digest ?? BACKUP.digest),
      backup: expect.stringContaining('position 40, index 50'),
    },
  ])
})

test('a node that has ended may come back with another backup, so it is asked again', async () => {
  const node = await restoring()

  node.says('n2')
  node.loses('n2')
  node.says('n3')
  const before = [...node.agreements]
  node.says('n2')
  await node.ended

  expect(before).toEqual([])
})

test('it joins a cluster that runs already, and does not bring back old data', async () => {
  const node = await restoring()

  node.says('n2', { leader_id: 'n3', applied_index: 90 })
  await node.ended

  expect(node.agreements).toEqual(['join'])
})

test('a node that PEERS does not name has no say, even if it has a leader', async () => {
  const node = await restoring()
  node.says('n7', { leader_id: 'n7' })
  node.says('n8', { last_position: 90 })
  node.loses('n9')
  node.says('n2')
  node.says('n3')
  await node.ended

  expect(node.agreements).toEqual(['restore'])
  expect(node.warnings).toEqual([])
})
