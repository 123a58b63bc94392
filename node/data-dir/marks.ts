// The changes that a running node makes in DATA_DIR, apart from those of its store (open-store.ts).

import { existsSync, readdirSync, readFileSync } from 'node:fs'
import { readdir } from 'node:fs/promises'
import { join } from 'node:path'
import { parseSegmentName } from '../../raft/log/segment.ts'
import { ENTRY, IN_STORE, isGivenUpStore, isTrace } from './entries.ts'
import { execute } from './execute.ts'
import { RemovedError } from './removed-error.ts'
import type { Step } from './steps.ts'

const FORK = join(ENTRY.store, IN_STORE.divergedFrom)

export const markRemoved = (dataDir: string): Promise<void> =>
  execute(dataDir, [['write', ENTRY.removed, '']])

/** Call this before all else that can fail a start, because only its exit code says that the node must stay down. */
export function refuseIfRemoved(dataDir: string): void {
  if (existsSync(join(dataDir, ENTRY.removed))) throw new RemovedError(dataDir)
}

export const markCaughtUp = (dataDir: string): Promise<void> =>
  execute(dataDir, [
    ['remove', ENTRY.hadData],
    ['remove', ENTRY.catchingUp],
  ])

/** While the log is empty, these entries keep the node from founding a cluster. */
export const tracesIn = (dataDir: string): string[] => readdirSync(dataDir).filter(isTrace).sort()

export const dropRescueCopy = (dataDir: string): Promise<void> =>
  execute(dataDir, [['remove', ENTRY.rescueCopy]])

export const markFork = (dataDir: string, peer: string): Promise<void> =>
  execute(dataDir, [['write', FORK, peer]])

export function markedFork(dataDir: string): string | null {
  const mark = join(dataDir, FORK)
  return existsSync(mark) ? readFileSync(mark, 'utf8') || 'the majority' : null
}

/** The old stores and logs in DATA_DIR. No purge may change them (node/README.md, rule 9). */
export function keptCopies(dataDir: string): string[] {
  const names = existsSync(dataDir) ? readdirSync(dataDir).filter(isGivenUpStore).sort() : []
  const others = [ENTRY.firstRelease, join(ENTRY.store, IN_STORE.keptLog)]
  return [...others.filter((name) => existsSync(join(dataDir, name))), ...names]
}

/**
 * A store that is older than the log's checkpoint was copied at another time than the log. A snapshot
 * replaces both, and no applied events can show whether it is of this history (raft/README.md, rule 16).
 * So the log is given up together with the store, where a rescue can still read it. Call this before the
 * first append, while the log has no spare segment for a snapshot to begin in.
 */
export async function keepLogWithStore(dataDir: string): Promise<void> {
  const kept = join(ENTRY.store, IN_STORE.keptLog)
  // A store that was put back brings its own log, which may be the last copy of forked events.
  if (existsSync(join(dataDir, kept)) && (await readdir(join(dataDir, kept))).length > 0) return
  const unfinished = join(ENTRY.store, IN_STORE.keepingLog)
  const segments = (await readdir(join(dataDir, ENTRY.log))).filter(parseSegmentName)
  const links = segments.flatMap((name): Step[] => [
    ['link', join(ENTRY.log, name), join(unfinished, name)],
    // Across volumes it is a copy.
    ['sync', join(unfinished, name)],
  ])
  await execute(dataDir, [
    ['remove', unfinished],
    ['mkdir', unfinished],
    ...links,
    ['sync', unfinished],
    ['rename', unfinished, kept],
  ])
}
