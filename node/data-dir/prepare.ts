// Brings DATA_DIR into a state in which the node can open its log and its store: it looks, plans and
// executes until nothing is left to do. The caller holds the lock.

import { existsSync } from 'node:fs'
import { join } from 'node:path'
import { ENTRY, isGivenUpStore } from './entries.ts'
import { execute, type Means } from './execute.ts'
import { look } from './look.ts'
import { plan } from './plan.ts'
import type { Purpose } from './steps.ts'

export interface Prepared {
  /** DATA_DIR, or the copy of a rescue. */
  readonly directory: string
  /** An earlier store is still there, so an empty log does not mean that the node is new. */
  readonly hadData: boolean
  readonly isCatchingUp: boolean
}

export async function prepare(dataDir: string, first: Purpose, means: Means): Promise<Prepared> {
  let directory = dataDir
  let hadData = false
  for (let purpose: Purpose | undefined = first; purpose !== undefined;) {
    if (purpose.type === 'fillCopy') directory = join(dataDir, ENTRY.rescueCopy)
    const found = await look(directory, purpose)
    hadData ||= found.names.some((name) => isGivenUpStore(name) || name === ENTRY.firstRelease)
    const { steps, next } = plan(found, purpose)
    await execute(directory, steps, means)
    purpose = next
  }
  return { directory, hadData, isCatchingUp: existsSync(join(directory, ENTRY.catchingUp)) }
}
