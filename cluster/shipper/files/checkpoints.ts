// Asks the cluster whether a checkpoint holds.
//
// Invariant: no checkpoint spans a restore. So a cluster that has its last event has had all earlier ones.

import type { Destination } from '../lines/destination.ts'
import { LineIds } from '../lines/line.ts'
import type { Checkpoint } from '../lines/line-events.ts'
import type { Entry } from './entry.ts'
import type { Head } from './head.ts'

/** `expiring`: it holds, but ids before it have expired. `elsewhere`: unknown, and other nodes have got the file. */
export type Standing = 'stored' | 'expiring' | 'lacking' | 'unknown' | 'elsewhere'

/** The cluster's history in which this run has made or verified each. A rotation in an outage then needs no lookup. */
export const TRUSTED = new WeakMap<Checkpoint, string>()

export async function standingOf(
  { checkpoint, topic, fileId, finishedFor }: Entry,
  { head, follows }: { readonly head: Head; readonly follows: boolean },
  destination: Destination,
): Promise<Standing> {
  const { nodesHash } = destination
  const unknown = (finishedFor ?? nodesHash) === nodesHash ? 'unknown' : 'elsewhere'
  if (checkpoint === undefined || (destination.isBare && !follows)) return unknown
  if (follows && TRUSTED.get(checkpoint) === destination.history) return 'stored'
  const { storedId, position = Number.POSITIVE_INFINITY, nodes } = checkpoint
  const has = await destination.has(topic, storedId)
  if (has === undefined) return unknown
  // A restore reuses positions. But if it has lost the event, retention has since forgotten younger ones.
  if (!has && (nodes !== nodesHash || (await destination.forgottenTo(topic)) < position))
    return 'lacking'
  TRUSTED.set(checkpoint, destination.history)
  const { id, shipId } = new LineIds(fileId).both(head.first)
  if (has && (follows || (await destination.has(topic, id, shipId)))) return 'stored'
  return !has || (await destination.forgottenTo(topic)) > 0 ? 'expiring' : 'stored'
}
