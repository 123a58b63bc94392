// Says how large a file system is, and how much of it is free.

import type { StatsFs } from 'node:fs'

type Blocks = Pick<StatsFs, 'bsize' | 'blocks' | 'bavail'> & { readonly frsize?: number }

/**
 * The counts are in units of `frsize`. Some file systems read and write in larger units, and this
 * is `bsize`. Older releases of Node.js lack `frsize`.
 */
export function spaceIn({ bsize, frsize = bsize, blocks, bavail }: Blocks) {
  return { freeBytes: frsize * bavail, sizeBytes: frsize * blocks }
}
