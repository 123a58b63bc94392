// Says how large a file system is, and how much of it is free.

import type { StatsFs } from 'node:fs'

type Blocks = Pick<StatsFs, 'frsize' | 'blocks' | 'bavail'>

/**
 * The counts are in units of `frsize`. Some file systems read and write in larger units, and this
 * is `bsize`.
 */
export function spaceIn({ frsize, blocks, bavail }: Blocks) {
  return { freeBytes: frsize * bavail, sizeBytes: frsize * blocks }
}
