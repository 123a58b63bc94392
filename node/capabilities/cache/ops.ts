// The commands (ops) that the log stores for the cache, and their answers. New releases must still
// read old commands, so never remove a field (see node/machine/README.md).

import type { CacheState } from '../../../client/contract/api/cache.ts'

export type Holder = `node ${string}` | `client ${string}`

export type CacheOp = Read | Write | Withdraw | Drop | Watch

interface Asked {
  readonly key: string
  readonly holder: Holder
}

interface Dated extends Asked {
  readonly nowMs: number
}

export interface Read extends Dated {
  readonly type: 'read'
  readonly fill: { readonly ms: number; readonly request: string } | null
}

export interface Write extends Dated {
  readonly type: 'write'
  /** The value as JSON text. Null deletes the value. */
  readonly text: string | null
  readonly expiresAt: number | null
  readonly ifVersion: number | null
  readonly attempt: string | null
}

export interface Withdraw {
  readonly type: 'withdraw'
  readonly key: string
  readonly request: string
}

export interface Drop extends Asked {
  readonly type: 'drop'
}

/** A client that sends `watch` regularly may keep copies of values in its own memory. */
export interface Watch {
  readonly type: 'watch'
  readonly holder: Holder
  readonly dropped: readonly WaitingWrite[]
  readonly leaves: boolean
}

export interface WaitingWrite {
  readonly key: string
  readonly version: number
}

export type CacheAnswer = Found | Written | Waits | Watched | null

export interface Found {
  readonly text: string | null
  readonly version: number
  readonly state: CacheState
  readonly expiresAt: number | null
}

export interface Written {
  readonly version: number
  readonly state: CacheState
}

export interface Waits {
  /** The request must wait until the record with this name changes. */
  readonly waits: string
  readonly version?: number
}

export interface Watched {
  readonly leaseMs: number
}
