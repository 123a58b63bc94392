// Changes of members under a leader that has just been elected, and has not applied all committed wishes.

import { describe, expect, test, vi } from 'vitest'
import { currentMembersOf, untilSettled } from '../../../cluster/local/membership.ts'
import type { ClusterProcesses } from '../../../cluster/local/processes.ts'
import { planGrowth } from '../../../cluster/local/resize.ts'
import { listen } from '../commands/backup/tools.ts'

const THREE = ['n1', 'n2', 'n3']
const FIVE = [...THREE, 'n4', 'n5']

const voter = (node_id: string) => ({
  ...{ node_id, url: null, peer_url: '', membership: 'voter', self: false, leader: false },
  ...{ newest_log_format: 1, state: 'replicate', match_index: 1, lag: 0 },
  ...{ counts: true, recently_active: true },
})

const viewOf = (voters: string[]) => ({
  ...{ node_id: 'n1', role: 'leader', term: 2, leader: null, standing: 'member' },
  ...{ commit_index: 1, applied_index: 1, log_format: 1, members: voters.map(voter) },
  ...{ may_fail: 0, copies: 1, voters_min: 1 },
})

/** Five members, of which the leader shows three until it has served a linearizable read. */
async function withNewLeader(refusals: number) {
  let reads = 0
  const url = await listen((request, response) => {
    const isRead = request.url!.includes('consistency=linearizable')
    if (isRead) reads++
    const isCurrent = reads > refusals
    response.writeHead(isRead && !isCurrent ? 503 : 200, { 'content-type': 'application/json' })
    response.end(JSON.stringify(isRead ? {} : viewOf(isCurrent ? FIVE : THREE)))
  })
  return {
    ids: FIVE,
    dataDir: { path: 'data' },
    waitForLeader: async () => 'n1',
    url: () => url,
    retire: vi.fn(),
  } as unknown as ClusterProcesses
}

describe.for([0, 1])('with %i linearizable reads refused', (refusals) => {
  test('the old members do not count as settled', async () => {
    expect(await untilSettled(await withNewLeader(refusals))).toEqual(FIVE)
  })

  test('a start with fewer nodes retires no member', async () => {
    const cluster = await withNewLeader(refusals)

    await expect(planGrowth(cluster, 3)).rejects.toThrow('sekali members remove n5')
    expect(cluster.retire).not.toHaveBeenCalled()
  })
})

test('if the leader cannot confirm the members, only a resize fails', async () => {
  const cluster = await withNewLeader(Number.POSITIVE_INFINITY)

  await expect(currentMembersOf(cluster, 0)).rejects.toThrow('no leader has confirmed the members')
  expect(await planGrowth(cluster, null)).toEqual(['n4', 'n5'])
  expect(await planGrowth(cluster, 5)).toEqual(['n4', 'n5'])
  expect(cluster.retire).not.toHaveBeenCalled()
})
