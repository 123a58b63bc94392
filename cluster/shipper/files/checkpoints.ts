// Asks the cluster whether a checkpoint holds.
//
// Invariant: no checkpoint spans a restore. So a cluster that has its last event has had all earlier ones.

import type { Destination } from '../lines/destination.ts'
import { LineIds } from '../lines/line.ts'
import type { Checkpoint } from '../lines/line-events.ts'
import type { Entry } from './entry.ts'
import type { Head } from './head.ts'

/**
 * `expiring`: it holds, but ids before it have expired. `elsewhere`: unknown, and other nodes have got the file.
 * `doubtful`: the cluster has no trace of the file, and has forgotten events. Only a position could tell whether
 * the file was among them, and releases up to 0.6 have saved none.
 */
export type Standing = 'stored' | 'expiring' | 'doubtful' | 'lacking' | 'unknown' | 'elsewhere'

/** The cluster's history in which this run has made or verified each. A rotation in an outage then needs no lookup. */
export const TRUSTED = new WeakMap<Checkpoint, string>()

export async function standingOf(
  { checkpoint, topic, fileId, finishedFor, status }: Entry,
  { head, follows }: { readonly head: Head; readonly follows: boolean },
  destination: Destination,
): Promise<Standing> {
  const { nodesHash, history } = destination
  const unknown = (finishedFor ?? nodesHash) === nodesHash ? 'unknown' : 'elsewhere'
  const { id, shipId } = new LineIds(fileId).both(head.first)
  const hasLostStart = async (): Promise<boolean> =>
    (await destination.has(topic, id, shipId)) === false &&
    (await destination.forgottenTo(topic)) > 0
  if (destination.isBare && !follows) return unknown
  if (checkpoint === undefined)
    return status === 'published' && (await hasLostStart()) ? 'doubtful' : unknown
  if (follows && TRUSTED.get(checkpoint) === history) return 'stored'
  const { storedId, position, nodes, readTo } = checkpoint
  const has = await destination.has(topic, storedId)
  if (has === undefined) return unknown
  if (!has && position === undefined) {
    if (!(await hasLostStart())) return 'lacking'
    checkpoint.storedTo ??= { id: '', offset: readTo }
    return 'doubtful'
  }
  // A restore reuses positions. But if it has lost the event, retention has since forgotten younger ones.
  if (!has && (nodes !== nodesHash || (await destination.forgottenTo(topic)) < position!))
    return 'lacking'
  TRUSTED.set(checkpoint, destination.history)
  return !has || (!follows && (await hasLostStart())) ? 'expiring' : 'stored'
}
