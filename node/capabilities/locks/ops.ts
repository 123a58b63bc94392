// The commands (ops) that the log stores for locks, and their answers. New releases must still read
// old commands, so never remove a field (see node/machine/README.md).

import type { LockMode, LockState } from '../../../client/contract/api/locks.ts'

export type LockOp = Acquire | Withdraw | Release | Renew | MustHold

export interface Acquire {
  readonly type: 'acquire'
  readonly resource: string
  readonly client: string
  readonly mode: LockMode
  readonly ttlMs: number
  readonly waitMs: number
  readonly request: string
}

export interface Withdraw {
  readonly type: 'withdraw'
  readonly resource: string
  readonly client: string
  readonly request: string
}

export interface Release {
  readonly type: 'release'
  readonly resource: string
  readonly client: string
  readonly token?: number | undefined
}

export interface Renew {
  readonly type: 'renew'
  readonly tokens: readonly number[]
}

export interface MustHold {
  readonly type: 'mustHold'
  readonly token: number
}

export type LockAnswer = Held | Waits | Released | Renewed | null

export interface Held {
  readonly token: number
  readonly mode: LockMode
  readonly ttlMs: number
  readonly lock: LockState
}

export interface Waits {
  readonly placeNumber: number
}

export interface Released {
  readonly released: boolean
  readonly lock: LockState
}

export interface Renewed {
  readonly renewed: number[]
  readonly gone: number[]
}
