// The cost of a search on columns. It is counted, not timed, so that a simulation takes the same steps each time.
// The unit is the time in which a byte is unpacked, a few nanoseconds.

import type { Candidate } from './segment-view.ts'

export const WORK = {
  column: 32,
  row: 2,
  /** Of a value that a needle passes, and of one that is tested. */
  soughtByte: 0.5,
  testedByte: 3,
  /** A value that becomes a number, and one that becomes the key of a group. */
  number: 256,
  key: 1_024,
  keyByte: 16,
}

/** These two estimate the work before the pages are read. */
export const workOfTests = (pages: readonly Candidate[]): number =>
  pages.reduce((sum, { sizes }) => sum + sizes.valueBytes, 0)

export const workOfKeys = (pages: readonly Candidate[]): number =>
  pages.reduce(
    (sum, { sizes }) => sum + sizes.values * WORK.key + sizes.valueBytes * WORK.keyByte,
    0,
  )
