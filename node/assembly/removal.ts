// The mark in DATA_DIR of a node that was removed from its cluster. With it, the node refuses to start
// even when no peer is there to tell it again, and so never serves its stale data.

import { existsSync } from 'node:fs'
import { writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { realFiles, syncDirectory } from '../../raft/log/files.ts'
import type { Assembly } from './assembly.ts'

const MARK = 'removed'

export class RemovedError extends Error {
  override readonly name = 'RemovedError'

  constructor(dataDir: string) {
    super(
      `the node of ${dataDir} was removed from its cluster. To add this machine again, give it an empty DATA_DIR and a new NODE_ID`,
    )
  }
}

export function refuseIfRemoved(dataDir: string): void {
  if (existsSync(join(dataDir, MARK))) throw new RemovedError(dataDir)
}

/** The node ends even if the mark cannot be written: its peers refuse the next start, too. */
export async function markRemoved({ config, around }: Assembly, by: string): Promise<RemovedError> {
  const { dataDir } = config
  around.log.warn('this node was removed from its cluster, and stops', { by })
  try {
    await writeFile(join(dataDir, MARK), '', { flush: true })
    await syncDirectory(realFiles, dataDir)
  } catch (error) {
    around.log.error('the removal cannot be marked in DATA_DIR', { error: String(error) })
  }
  return new RemovedError(dataDir)
}
