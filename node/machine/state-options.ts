// The options of the state machine, which is in replicated-state.ts.

import type { Database } from '../leveldb/sorted-store.ts'
import type { StoreDamagedError } from '../leveldb/store-errors.ts'
import type { Zstd } from './packs/zstd.ts'
import type { Tenants } from './records/replicated-records.ts'

export interface StateOptions {
  readonly tenants?: Tenants
  readonly digestsNoted?: number | undefined
  readonly recentIdsBytes?: number | undefined
  readonly idFilterBytesMax?: number | undefined
  /** After so many new keys, the filter of ids is saved. By default, it depends on the filter's size. */
  readonly filterSavedAfter?: number | undefined
  /** The fewest ids of one group that form a run (ids/runs.ts). With Infinity, each id keeps its own key. */
  readonly runIdsMin?: number | undefined
  /** The groups of one write are packed before it if they have so many bytes together. */
  readonly packedAtOnceBytes?: number | undefined
  /** How many keys one step of the sweep reads (machine/purge/sweep.ts). */
  readonly sweptKeys?: number | undefined
  /** The most events in one step of the purge. */
  readonly purgeStepEvents?: number | undefined
  /** The most bytes of a snapshot that a crash makes this node fetch again. */
  readonly unsavedBytesMax?: number | undefined
  /** The sizes in columns/blocks.ts. They are always the same for one store. */
  readonly blockPositions?: number | undefined
  readonly spanBlocks?: number | undefined
  /** By default, it runs on the main thread. */
  readonly zstd?: Zstd
  readonly isRescue?: boolean
  readonly newestFormat?: number | undefined
  readonly onFault?: (error: unknown) => void
  /** A read has met damage. */
  readonly onDamage?: (error: StoreDamagedError) => void
  /** The saved filter of ids had damage. It is dropped, and the store stays. */
  readonly onFilterDamaged?: (error: StoreDamagedError) => void
  /** False while the state is built again. */
  readonly isReadable?: () => boolean
  readonly replaceFiles?: Database['replaceFiles'] | undefined
  readonly dropOlderCopies?: Database['dropOlderCopies'] | undefined
  readonly compact?: Database['compact'] | undefined
  readonly verifier?: Database['verifier'] | undefined
  readonly pause?: () => Promise<unknown>
  readonly nextTurn?: () => Promise<void>
  /** Only paces background work. No result depends on it. */
  readonly monotonicMs?: () => number
}
