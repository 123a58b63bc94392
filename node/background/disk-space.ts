// Checks regularly how much space is free. A node cannot run with a full disk. So when little space
// is left, it stores no new events, and clients can still read (raft/README.md, rule 8).

import { statfs } from 'node:fs/promises'
import { spaceIn } from '../util/file-system.ts'

const GIB = 1024 ** 3
const CHECK_EVERY_MS = 1_000
/** What one step of packing, with its compaction, may need. */
export const PACKING_STEP_BYTES = 64 * 1024 * 1024

/** Packs take room before their compaction gives more back, and so does the compaction. */
const WORK_BYTES = 256 * 1024 * 1024

/** The disk is nearly full, so background work frees space at once, whatever that costs. */
export function isTight(disk: Pick<DiskReserve, 'bytes' | 'freeBytes' | 'isLow'>): boolean {
  return disk.isLow || disk.freeBytes < disk.bytes + WORK_BYTES
}

export function defaultReserve(sizeBytes: number): number {
  return Math.min(Math.max(GIB, sizeBytes / 20), sizeBytes / 4)
}

export async function reserveOf(directory: string, setting: number | null): Promise<number> {
  return setting ?? defaultReserve(spaceIn(await statfs(directory)).sizeBytes)
}

export class DiskReserve {
  readonly bytes: number
  isLow = false
  freeBytes = Number.POSITIVE_INFINITY
  /** Packing takes room for a moment. A disk that is low only by that need not get twice its reserve free. */
  isPacking = false
  #enoughBytes = 0

  constructor(bytes: number) {
    this.bytes = bytes
  }

  update(freeBytes: number): boolean {
    this.freeBytes = freeBytes
    const wasLow = this.isLow
    if (freeBytes < this.bytes - PACKING_STEP_BYTES) this.#enoughBytes = 2 * this.bytes
    else if (!wasLow) this.#enoughBytes = (this.isPacking ? 1 : 2) * this.bytes
    this.isLow = freeBytes < (wasLow ? this.#enoughBytes : this.bytes)
    return this.isLow !== wasLow
  }
}

export interface DiskWatch {
  readonly reserve: DiskReserve
  stop(): void
}

export async function watchDiskSpace(
  directory: string,
  reserveBytes: number | null,
  onChange: (reserve: DiskReserve, freeBytes: number) => void,
): Promise<DiskWatch> {
  const reserve = new DiskReserve(await reserveOf(directory, reserveBytes))
  const look = async () => {
    const { freeBytes } = spaceIn(await statfs(directory))
    if (reserve.update(freeBytes)) onChange(reserve, freeBytes)
  }
  await look()
  // If the directory was deleted, statfs() fails. data-directory.ts then ends the process.
  const timer = setInterval(() => look().catch(() => {}), CHECK_EVERY_MS)
  return { reserve, stop: () => clearInterval(timer) }
}
