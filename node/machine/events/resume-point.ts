// How far the events of a snapshot have arrived, so that the transfer can go on with another offer, from
// another sender, or after a restart.
//
// The install mark carries the last point whose events are durable, in the place of the offer's state. Older
// releases do not read that state, and delete the mark together with the events, so no point outlives its events.

import type { Checkpoint, Index } from '../../../raft/core/types.ts'
import type { InstallMark } from '../../leveldb/marks.ts'
import type { Totals } from '../formats/totals.ts'

/** The end of a stored value. */
export interface Boundary {
  readonly totals: Totals
  /** Deleted events that no tombstone has added to the count of their topic yet (stripped.ts). */
  readonly uncounted: number
}

export interface ResumePoint {
  /** The last position that this node has applied itself. */
  readonly start: number
  readonly reached: Boundary
  /** No sender has a gap over this boundary, unless it is `start`. */
  readonly safe: Boundary
  /** Records from this index on know the reason for all content that is missing. */
  readonly neededIndex: Index
}

/** No state begins with this. */
const HEAD = 'resume 1 '

export function pointAt(totals: Totals): ResumePoint {
  const reached = { totals, uncounted: 0 }
  return { start: totals.position, reached, safe: reached, neededIndex: 0 }
}

/** True if a snapshot with this index and last position can continue the point. */
export function leadsTo(point: ResumePoint, index: Index, position: number): boolean {
  const { totals, uncounted } = point.reached
  const leastPosition = totals.position + (uncounted > 0 ? 1 : 0)
  return index >= point.neededIndex && position >= leastPosition
}

export function receivingMark(offer: Checkpoint, point: ResumePoint | null): InstallMark {
  const state = Buffer.from(HEAD + JSON.stringify(point))
  return { phase: 'receiving', offer: { ...offer, state } }
}

export function resumePointIn(mark: InstallMark | null): ResumePoint | null {
  if (mark?.phase !== 'receiving') return null
  const text = Buffer.from(mark.offer.state).toString()
  return text.startsWith(HEAD) ? JSON.parse(text.slice(HEAD.length)) : null
}
