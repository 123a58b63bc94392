// What a node does when a peer says that it was removed from its cluster.

import { storeIn } from '../../raft/core/voters.ts'
import { markRemoved } from '../data-dir/marks.ts'
import { RemovedError } from '../data-dir/removed-error.ts'
import type { Group } from '../group/group.ts'
import type { Assembly } from './assembly.ts'

export interface Removal {
  readonly by: string
  /** Only a certain removal is marked. */
  readonly isCertain: boolean
}

/**
 * What to make of a peer's word that this node was removed. Null: it proves nothing. A restored cluster may
 * reuse an id that the old one had removed, and a survivor of the old one may still respond at an address.
 */
export function removalBy(by: string, store: string | null, group: Group | null): Removal | null {
  if (group === null) return { by, isCertain: false }
  const { id, pins, last, leader } = group.replica.glance()
  if (last.index === 0) return { by, isCertain: false }
  const isKnownPeer = store === null ? leader === null : storeIn(pins, by) === store
  const isExpected = group.backend.roll.membershipOf(id) === 'leaving'
  return isKnownPeer || isExpected ? { by, isCertain: true } : null
}

/** The node ends even if the mark cannot be written: its peers refuse the next start, too. */
export async function acceptRemoval(
  { config, around }: Assembly,
  { by, isCertain }: Removal,
): Promise<RemovedError> {
  const { dataDir } = config
  around.log.warn('this node was removed from its cluster, and stops', { by })
  if (!isCertain) return new RemovedError(dataDir, by)
  try {
    await markRemoved(dataDir)
  } catch (error) {
    around.log.error('the removal cannot be marked in DATA_DIR', { error: String(error) })
  }
  return new RemovedError(dataDir)
}
