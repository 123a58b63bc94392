// What the state machine answers after it has applied a log entry.

import type { Refusal } from '../records/contract.ts'

export interface Digests {
  readonly events: string
  readonly records: string
}

export type Answered<Outcome> =
  Refusal | { readonly answers: readonly unknown[]; readonly outcome: Outcome | null }

export type Applied<Outcome> = Outcome | readonly Answered<Outcome>[]

export const ACCEPTED = 0
export const DUPLICATE = 1
export const CONFLICT = 2

export interface EntryOutcome {
  readonly count: number
  readonly positions: Float64Array
  readonly flags: Uint8Array
  readonly accepted: number
}

export type EntryResult = Applied<EntryOutcome>
