// The mark in DATA_DIR of a node that began with an empty disk and has not caught up yet. Its state is one
// of the past, which may hold erased events, so it serves no reads. The mark outlasts a restart.

import { existsSync, readdirSync } from 'node:fs'
import { rm, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { realFiles, syncDirectory } from '../../raft/log/files.ts'
import type { Group } from '../group/group.ts'
import { CATCH_UP_MARK } from '../restore/restore.ts'

/** Call this before the log is created. Returns true if DATA_DIR has the mark. */
export async function markIfEmpty(dataDir: string, logDirectory: string): Promise<boolean> {
  const mark = join(dataDir, CATCH_UP_MARK)
  if (existsSync(logDirectory) && readdirSync(logDirectory).length > 0) return existsSync(mark)
  await writeFile(mark, '', { flush: true })
  await syncDirectory(realFiles, dataDir)
  return true
}

export async function removeMark(dataDir: string, { replica, machine }: Group): Promise<void> {
  // Otherwise a power cut could take the store back to that past.
  if (machine.hasForgotten) await replica.checkpoint()
  await rm(join(dataDir, CATCH_UP_MARK), { force: true })
}
