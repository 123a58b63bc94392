// Notices that a node ends again and again without being stopped. A damaged database can cause this:
// LevelDB then ends the process, and the node cannot catch it.

import { readFile, rm, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { IN_STORE } from '../data-dir/entries.ts'

const STARTS_MAX = 3
const WITHIN_MS = 60 * 60 * 1000

/** In the folder of the database, so that a new database begins without it. */
const fileIn = (directory: string) => join(directory, IN_STORE.starts)

/**
 * Writes down this start. If too many before it ended without a clean stop, `check` runs first; if it
 * throws, the next start checks again.
 */
export async function countStart(
  directory: string,
  nowMs: number,
  check: () => Promise<void>,
): Promise<void> {
  const before = await startsIn(directory)
  const recent = before.filter((ms) => Math.abs(nowMs - ms) < WITHIN_MS)
  const isTooMuch = recent.length >= STARTS_MAX
  if (isTooMuch) await check()
  const starts = isTooMuch ? [nowMs] : [...recent, nowMs]
  // Without a database there is no folder yet, and a full disk must not stop the start.
  await writeFile(fileIn(directory), JSON.stringify(starts)).catch(() => {})
}

/** Called after a clean stop. */
export function forgetStarts(directory: string): Promise<void> {
  return rm(fileIn(directory), { force: true })
}

async function startsIn(directory: string): Promise<number[]> {
  try {
    return JSON.parse(await readFile(fileIn(directory), 'utf8'))
  } catch {
    // Missing, or incomplete after a power cut
    return []
  }
}
