// The journal is the list of events in the database. A `state` is a summary of all events up
// to a position: the position itself, a checksum and counters.

import type { DigestSum } from './digest-sum.ts'
import type { ErasureLog } from './erasures/erasure-log.ts'
import type { RequestEvents } from './records/contract.ts'

export interface Journal<Outcome> {
  readonly emptyState: Uint8Array
  readonly state: Uint8Array
  readonly position: number
  readonly digest: DigestSum
  readonly erasures: ErasureLog
  positionIn(state: Uint8Array): number

  /**
   * A command is a list of events. Finds out which events the database already has. `besideOps`: between
   * the commands, operations change the records.
   */
  prepare(commands: readonly Uint8Array[], besideOps?: boolean): Promise<JournalStep<Outcome>>
  /** Only prepare() sees the changes at once. They go to the database when stored() is called. */
  advance(step: JournalStep<Outcome>, inSameBatch: Mark): void
  stored(): Promise<void>

  endsAt(state: Uint8Array): Promise<boolean>
  /** `erasures`: how many that state has. */
  goTo(state: Uint8Array, erasures: number): Promise<void>
  /**
   * Deletes all events after `position`. If a crash interrupts `dropAbove` or `clear`, the caller
   * must call the same method again at the next start.
   */
  dropAbove(position: number): Promise<void>
  clear(): Promise<void>
  close(): void

  /** Returns at least one event, even if it has more than `bytesMax` bytes. */
  readChunk(after: number, state: Uint8Array, bytesMax: number): Promise<Chunk>
  install(state: Uint8Array): JournalInstall
}

export interface JournalStep<Outcome> {
  decide(): Outcome
  look(): RequestEvents
  skip(): void
  readonly digest: DigestSum
  readonly state: Uint8Array
}

export interface Mark {
  readonly key: Uint8Array
  readonly value: Uint8Array
}

export interface Chunk {
  readonly next: number
  readonly data: Uint8Array
}

export interface JournalInstall {
  readonly position: number
  readonly complete: boolean
  /** False if what has arrived is of no use for this other snapshot. */
  retarget(state: Uint8Array, isSameSender: boolean): boolean
  add(chunk: Uint8Array, inSameBatch: Mark): Promise<void>
  /** True if the whole snapshot has arrived, and its checksum is correct. */
  agrees(): boolean
}
