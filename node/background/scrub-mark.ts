// Since when a store has waited for a complete scrub. Each start begins a new round, so without this
// file, a node that restarts often would never finish one and never be overdue.

import { readFile, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { IN_STORE } from '../data-dir/entries.ts'

export interface ScrubMark {
  /** Wall time of the last complete round, or of the first start. */
  readonly sinceMs: number
  write(endMs: number): Promise<void>
}

export async function openScrubMark(directory: string, nowMs: number): Promise<ScrubMark> {
  const file = join(directory, IN_STORE.scrubbed)
  // A full disk must stop neither the start nor the scrubber.
  const write = (ms: number) => writeFile(file, `${ms}`).catch(() => {})
  const found = Number(await readFile(file, 'utf8').catch(() => ''))
  if (found > 0 && found <= nowMs) return { sinceMs: found, write }
  await write(nowMs)
  return { sinceMs: nowMs, write }
}
