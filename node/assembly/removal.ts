// The mark in DATA_DIR of a node that was removed from its cluster. With it, the node refuses to start
// even when no peer is there to tell it again, and so never serves its stale data.

import { existsSync } from 'node:fs'
import { writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { storeIn } from '../../raft/core/voters.ts'
import { realFiles, syncDirectory } from '../../raft/log/files.ts'
import type { Group } from '../group/group.ts'
import type { Assembly } from './assembly.ts'

const MARK = 'removed'

export class RemovedError extends Error {
  override readonly name = 'RemovedError'

  /** `doubtedPeer`: it has said so, but may belong to another cluster. */
  constructor(dataDir: string, doubtedPeer?: string) {
    const unless = `, unless ${doubtedPeer} is left from a cluster that was replaced: then stop ${doubtedPeer}, and start this node again`
    super(
      `the node of ${dataDir} was removed from its cluster${doubtedPeer === undefined ? '' : unless}. To add this machine again, give it an empty DATA_DIR and a new NODE_ID`,
    )
  }
}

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

export function refuseIfRemoved(dataDir: string): void {
  if (existsSync(join(dataDir, MARK))) throw new RemovedError(dataDir)
}

/** The node ends even if the mark cannot be written: its peers refuse the next start, too. */
export async function markRemoved(
  { config, around }: Assembly,
  { by, isCertain }: Removal,
): Promise<RemovedError> {
  const { dataDir } = config
  around.log.warn('this node was removed from its cluster, and stops', { by })
  if (!isCertain) return new RemovedError(dataDir, by)
  try {
    await writeFile(join(dataDir, MARK), '', { flush: true })
    await syncDirectory(realFiles, dataDir)
  } catch (error) {
    around.log.error('the removal cannot be marked in DATA_DIR', { error: String(error) })
  }
  return new RemovedError(dataDir)
}
