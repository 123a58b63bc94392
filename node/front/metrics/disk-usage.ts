// Finds out how much of the disk this node uses, and how much is free. It looks at one file after
// the other, because many at once would slow down the writes to the log.

import { readdir, stat, statfs } from 'node:fs/promises'
import { join } from 'node:path'
import { spaceIn } from '../../util/file-system.ts'

export interface DiskUsage {
  readonly logBytes: number
  readonly storeBytes: number
  readonly freeBytes: number
  readonly sizeBytes: number
}

export const DISK_LOOK_MS = 5_000

export function diskUsageOf(
  directories: { readonly log: string; readonly store: string },
  monotonicMs: () => number,
): () => Promise<DiskUsage> {
  let latest: Promise<DiskUsage> | null = null
  let staleMs = 0
  return () => {
    if (latest === null || monotonicMs() >= staleMs) {
      staleMs = monotonicMs() + DISK_LOOK_MS
      latest = look(directories)
    }
    return latest
  }
}

async function look(directories: { log: string; store: string }): Promise<DiskUsage> {
  const logBytes = await bytesIn(directories.log)
  const storeBytes = await bytesIn(directories.store)
  return { logBytes, storeBytes, ...spaceIn(await statfs(directories.log)) }
}

export async function bytesIn(directory: string): Promise<number> {
  let bytes = 0
  for (const name of await readdir(directory)) bytes += await bytesOf(join(directory, name))
  return bytes
}

async function bytesOf(path: string): Promise<number> {
  try {
    const { size } = await stat(path)
    return size
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return 0
    throw error
  }
}
