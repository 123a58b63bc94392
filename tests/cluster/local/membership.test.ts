// untilSettled() against a leader that has just been elected, and has not applied all committed wishes.

import { expect, test } from 'vitest'
import { untilSettled } from '../../../cluster/local/membership.ts'
import type { ClusterProcesses } from '../../../cluster/local/processes.ts'
import { listen } from '../backup/tools.ts'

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
})

test.for([0, 1])(
  'the old members do not count as settled, with %i linearizable reads refused',
  async (refusals) => {
    let reads = 0
    const url = await listen((request, response) => {
      const isRead = request.url!.includes('consistency=linearizable')
      if (isRead) reads++
      const isCurrent = reads > refusals
      response.writeHead(isRead && !isCurrent ? 503 : 200, { 'content-type': 'application/json' })
      response.end(JSON.stringify(isRead ? {} : viewOf(isCurrent ? FIVE : THREE)))
    })
    const cluster = {
      ids: FIVE,
      waitForLeader: async () => 'n1',
      url: () => url,
    } as unknown as ClusterProcesses

    expect(await untilSettled(cluster, 2_000)).toEqual(FIVE)
  },
)
