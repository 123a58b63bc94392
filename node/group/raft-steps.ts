// Chooses the steps of Raft, such as an election, that somebody who runs a cluster wants to see in the
// log output.

import type { TraceEvent } from '../../raft/core/types.ts'
import type { Log } from '../util/log.ts'
import { contestedText } from './readiness.ts'

const LOGGED_STEPS = new Set([
  'leader',
  'follower',
  'candidate',
  'preCandidate',
  'became member',
  'lost',
  'cleared',
  'pinned',
  'peer is suspect',
  'vouch',
  'invited',
  'voters change',
  'refused',
  'transfer',
  'transfer given up',
  'hears no majority',
  'interim ends',
  'disk stalled, silent',
  'snapshot needed',
  'snapshot offered',
  'snapshot in force',
])

const OTHER_CLUSTER =
  'a node of another cluster takes this one for its member, and is ignored. Stop it if its cluster was replaced; if this DATA_DIR is the old one, move it aside and restart this node'

const FORKED_LEADER =
  'the log of the leader contradicts what this node has committed, so it is ignored: a node was started on an old copy of its DATA_DIR. Keep the DATA_DIR of this node, and follow "When the history has forked" in docs/operations/repair.md'

const PEER_LOST_DATA =
  'a peer has come back with less than it had acknowledged: its DATA_DIR was emptied, or is an old copy'

/** A node that was away cannot tell which case it is, because its pins may be outdated. */
const PEER_REMEDY =
  'if the cluster has a leader, the peer catches up by itself. If it has none although all voters run, keep the DATA_DIR of every node, and follow "When the majority is lost" in docs/operations/members.md'

export function logStep(log: Log, { type, term, detail }: TraceEvent): void {
  if (type === 'other cluster') log.error(OTHER_CLUSTER, { peer: detail.told })
  if (type === 'forked leader') log.error(FORKED_LEADER, { peer: detail.by })
  if (type === 'peer is suspect')
    log.error(PEER_LOST_DATA, { peer: detail.peer, remedy: PEER_REMEDY })
  if (type === 'contested') log.error(contestedText(String(detail.by)))
  if (LOGGED_STEPS.has(type)) log.info(`raft: ${type}`, { term, ...detail })
}
