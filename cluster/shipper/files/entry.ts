// What is remembered of a file between two runs.

import type { Checkpoint } from '../lines/line-events.ts'
import type { Head } from './head.ts'
import type { FileInfo } from './listing.ts'

/**
 * Of the checkpoints that are made today. State directories also have those of `publish --follow`, which ran
 * without parsing, or without the right to verify them.
 */
export const SCOPE = 'parsed verified'

/** One life of one file. */
export interface Entry extends Pick<FileInfo, 'key' | 'bornMs'> {
  /** As lives.ts calls it. Null for a copy. */
  readonly life: string | null
  readonly fileId: string
  readonly topic: string
  readonly createdMs: number
  /** The name under which the program has written these lines. */
  readonly log: string
  /** The file's own name, when it was last seen. */
  name: string
  head: number[]
  /** No event has a line behind this offset as its rest. */
  joinedTo: number
  /** `nodes`: a hash of the addresses of the cluster to which its position belongs. */
  checkpoint?: (Checkpoint & { readonly scope: string; readonly nodes?: string }) | undefined
  /** Whether a follower must still publish lines of it. `published`: by a single run of a release up to 0.6. `skipped`: it was rotated before the first start. */
  status: 'published' | 'followed' | 'finished' | 'skipped'
  /** Of the file, when it was finished or skipped. */
  version?: string
  /** A hash of the addresses of the cluster that has all its lines. */
  finishedFor?: string
  isEmptied?: boolean
  /** Another file has all lines that were read from this one. */
  isCopied?: boolean
  goneAtMs?: number | undefined
}

export function entryOf(
  { key, bornMs, name }: FileInfo,
  { checksums }: Head,
  names: Pick<Entry, 'life' | 'fileId' | 'topic' | 'log' | 'status'>,
): Entry {
  return {
    ...names,
    key,
    bornMs,
    name,
    head: [...checksums],
    joinedTo: 0,
    createdMs: Date.now(),
  }
}

export const beginsWith = (checksums: readonly number[], start: readonly number[]): boolean =>
  start.every((checksum, at) => checksums[at] === checksum)

export const areAlike = (one: readonly number[], other: readonly number[]): boolean =>
  beginsWith(one, other) || beginsWith(other, one)
