// The changes that a running node makes in DATA_DIR, apart from those of its store (open-store.ts).

import { existsSync, readFileSync } from 'node:fs'
import { readdir } from 'node:fs/promises'
import { join } from 'node:path'
import { parseSegmentName } from '../../raft/log/segment.ts'
import { ENTRY, IN_STORE } from './entries.ts'
import { execute } from './execute.ts'
import type { Step } from './steps.ts'

const FORK = join(ENTRY.store, IN_STORE.divergedFrom)

export const markRemoved = (dataDir: string): Promise<void> =>
  execute(dataDir, [['write', ENTRY.removed, '']])

export const markCaughtUp = (dataDir: string): Promise<void> =>
  execute(dataDir, [['remove', ENTRY.catchingUp]])

export const dropRescueCopy = (dataDir: string): Promise<void> =>
  execute(dataDir, [['remove', ENTRY.rescueCopy]])

export const markFork = (dataDir: string, peer: string): Promise<void> =>
  execute(dataDir, [['write', FORK, peer]])

export function markedFork(dataDir: string): string | null {
  const mark = join(dataDir, FORK)
  return existsSync(mark) ? readFileSync(mark, 'utf8') || 'the majority' : null
}

/**
 * A store that is older than the log's checkpoint was copied at another time than the log. A snapshot
 * replaces both, and no applied events can show whether it is of this history (raft/README.md, rule 16).
 * So the log is given up together with the store, where a rescue can still read it. Call this before the
 * first append, while the log has no spare segment for a snapshot to begin in.
 */
export async function keepLogWithStore(dataDir: string): Promise<void> {
  const kept = join(ENTRY.store, IN_STORE.keptLog)
  const links = (await readdir(join(dataDir, ENTRY.log)))
    .filter(parseSegmentName)
    .map((name): Step => ['link', join(ENTRY.log, name), join(kept, name)])
  await execute(dataDir, [['remove', kept], ['mkdir', kept], ...links, ['sync', kept]])
}
