// Tests the values of a page. Each is tested once, however many rows have it.

import type { Dictionary, Page } from '../columns/page.ts'
import type { ColumnTest } from '../search/column.ts'
import { type Mask, NO } from './mask.ts'
import type { Candidate, SegmentView } from './segment-view.ts'
import { WORK } from './work.ts'

/** By code: `verdict` for a value that passes. One that no row of `within` has may be NO without a test. */
export function verdictsOf(
  view: SegmentView,
  { part, test }: Candidate,
  within: Mask,
  verdict: number,
): Uint8Array {
  const page = view.page(part)
  const verdicts = view.isSliced
    ? usedBy(page, within, verdict)
    : new Uint8Array(page.dictionary().starts.length - 1).fill(verdict)
  for (let first = verdicts.indexOf(verdict); first !== -1;) {
    const gap = view.isSliced ? verdicts.indexOf(NO, first) : -1
    const end = gap === -1 ? verdicts.length : gap
    view.work += clearFailing(page.dictionary(), test, verdicts, first, end)
    first = verdicts.indexOf(verdict, end)
  }
  return verdicts
}

function usedBy(page: Page, within: Mask, verdict: number): Uint8Array {
  const { rows, codes, values } = page.entries()
  const verdicts = new Uint8Array(values)
  for (let entry = 0; entry < rows.length; entry++)
    if (within[rows[entry]!] !== NO) verdicts[codes[entry]!] = verdict
  return verdicts
}

/** For the codes from `first` up to `end`. Returns its work. */
function clearFailing(
  dictionary: Dictionary,
  { passes, needle, isNeedleEnough }: ColumnTest,
  verdicts: Uint8Array,
  first: number,
  end: number,
): number {
  const { starts } = dictionary
  const offset = starts[first]!
  const bytes = dictionary.bytes.subarray(offset, starts[end])
  let work = WORK.number + bytes.length * WORK.soughtByte
  needle?.begin(bytes)
  if (needle?.mayBeIn(0, bytes.length) === false) {
    verdicts.fill(NO, first, end)
    return work
  }
  const trustsNeedle = isNeedleEnough && !bytes.includes('\\u')
  for (let code = first; code < end; code++) {
    const from = starts[code]! - offset
    const to = starts[code + 1]! - offset
    if (needle?.mayBeIn(from, to) === false) verdicts[code] = NO
    else if (passes !== undefined && !(trustsNeedle && needle?.isBefore(to))) {
      work += (to - from) * WORK.testedByte
      if (!passes(bytes, from, to)) verdicts[code] = NO
    }
  }
  return work
}
