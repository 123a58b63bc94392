// The line of clients for one lock: first those that have the lock, then those that wait for it.

import type { LockMode } from '../../../client/contract/api/locks.ts'
import type { Due } from '../../machine/records/contract.ts'

export interface Place {
  /**
   * Each new place in the line gets a higher number. A client that has the lock sends this number
   * as `token`, for example to keep the lock.
   */
  readonly number: number
  readonly resource: string
  readonly client: string
  readonly mode: LockMode
  /** `upgrade`: a reader that waits to become the writer. */
  readonly state: 'holds' | 'waits' | 'upgrade'
  readonly ttlMs: number
  readonly requests: readonly string[] | null
  readonly due: Due
}

export interface Line {
  /** The key is the client. Either one writer has the lock, or any number of readers. */
  readonly holders: ReadonlyMap<string, Place>
  readonly waiting: readonly Place[]
}

export const NOBODY: Line = { holders: new Map(), waiting: [] }

export function isFreeFor(
  { client, mode }: Pick<Place, 'client' | 'mode'>,
  { holders }: Line,
): boolean {
  for (const holder of holders.values()) {
    if (holder.mode === 'exclusive') return false
    if (mode === 'shared') return true
    if (holder.client !== client) return false
  }
  return true
}

export function* blockersOf(place: Place, { holders, waiting }: Line): Generator<Place> {
  for (const holder of holders.values()) if (waitsFor(place, holder)) yield holder
  for (const other of waiting) {
    if (!isBefore(other, place)) return
    if (waitsFor(place, other)) yield other
  }
}

export function waitsFor(place: Place, other: Place): boolean {
  return (
    place.client !== other.client &&
    (place.mode === 'exclusive' || other.mode === 'exclusive') &&
    (other.state === 'holds' || isBefore(other, place))
  )
}

export function isBefore(one: Place, other: Place): boolean {
  if (one.state !== other.state) return one.state === 'upgrade'
  return one.number < other.number
}
