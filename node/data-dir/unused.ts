// Tells whether the log and the store in DATA_DIR are those of a node that has only waited. It changes
// nothing. The answer yes lets a restore delete both, so whatever cannot be read counts as data.

import { readdir, stat } from 'node:fs/promises'
import { join } from 'node:path'
import { realFiles } from '../../raft/log/files.ts'
import { findLog } from '../../raft/log/recovery.ts'
import { APPLIED_MARK, decodeAppliedMark, FORMAT_MARK } from '../leveldb/marks.ts'
import { isDataFile, StoreFiles } from '../leveldb/store-files.ts'
import { ENTRY } from './entries.ts'

/** A new store has only its marks. A larger one may have data that damage hides. */
const NEW_STORE_BYTES_MAX = 1_024

export async function isUnused(dataDir: string, names: readonly string[]): Promise<boolean> {
  if (!names.includes(ENTRY.log)) return false
  if (names.includes(ENTRY.store) && !(await isNewStore(join(dataDir, ENTRY.store)))) return false
  // The start itself reports a log that cannot be read.
  const log = await findLog(realFiles, join(dataDir, ENTRY.log)).catch(() => null)
  if (log === null || !('state' in log)) return false
  return log.entries.last.index === 0 && log.state.hardState.term === 0
}

async function isNewStore(directory: string): Promise<boolean> {
  let bytes = 0
  for (const name of (await readdir(directory)).filter(isDataFile))
    bytes += (await stat(join(directory, name))).size
  if (bytes > NEW_STORE_BYTES_MAX) return false
  const files = await StoreFiles.open(directory)
  const markOf = async (key: Buffer) =>
    (await Array.fromAsync(files.pairs({ gte: key, lte: key })))[0]?.[1]
  const [format, applied] = [await markOf(FORMAT_MARK), await markOf(APPLIED_MARK)]
  return format !== undefined && (applied === undefined || decodeAppliedMark(applied).index === 0)
}
