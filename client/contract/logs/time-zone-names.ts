// The zone that stands behind a time as a name, or as an offset in whole hours: `Europe/Berlin`, `CEST`, `-03`.

import { isTimeZone, TimeZone } from './time-zone.ts'

const HOUR_MS = 3_600_000

/** Offsets in hours. A name with several is ambiguous. */
const NAMES: Readonly<Record<string, number | readonly number[]>> = {
  ...{ WET: 0, WEST: 1, BST: 1, CET: 1, CEST: 2, EET: 2, EEST: 3, MSK: 3 },
  ...{ WAT: 1, CAT: 2, SAST: 2, EAT: 3, IDT: 3, PKT: 5, IST: [5.5, 2, 1] },
  ...{ WIB: 7, ICT: 7, WITA: 8, WIT: 9, HKT: 8, SGT: 8, JST: 9, KST: 9 },
  ...{ AWST: 8, ACST: 9.5, ACDT: 10.5, AEST: 10, AEDT: 11, NZST: 12, NZDT: 13 },
  ...{ NST: -3.5, NDT: -2.5, BRT: -3, ADT: -3, AST: [-4, 3], EST: -5, EDT: -4, CST: [-6, 8, -5] },
  ...{ CDT: -5, MST: -7, MDT: -6, PST: -8, PDT: -7, AKST: -9, AKDT: -8, HST: -10 },
}
/** These count only for those who live there: Manila and Havana. */
const RARE: Readonly<Record<string, number>> = { PST: 8, CDT: -4 }
/** These could also begin a message: `-12 items`, `WEST is down`. */
const LIKE_TEXT = /^(?:[+-]1\d|WET|WEST|CAT|EAT|WIT|AST)$/
/** The second group is what no message would go on with. */
const BEHIND_TIME =
  /^ ([A-Z]{3,4}|[+-](?:0\d|1[0-4]))(?:($|[\],:]| [[(|]| [A-Z]{3,9}\b| \d{4}\b)| )/

/** As PHP, Java and Temporal write it. Before a word in lower case, it begins a message. */
const REGION =
  /^[ []((?:Africa|America|Antarctica|Arctic|Asia|Atlantic|Australia|Europe|Indian|Pacific|Etc|US|Canada)\/[\w/+-]{2,32})(?:$|[\],]| [[(|]| [A-Z]{3,9}\b)/
const REGIONS_KEPT = 32
const regions = new Map<string, TimeZone | null>()

export function regionBehind(rest: string): TimeZone | null {
  const name = REGION.exec(rest)?.[1]
  if (name === undefined) return null
  if (!regions.has(name)) {
    if (regions.size === REGIONS_KEPT) regions.clear()
    regions.set(name, isTimeZone(name) ? new TimeZone(name) : null)
  }
  return regions.get(name) ?? null
}

/**
 * The offset that the text behind a time names: its milliseconds, or its name if that is ambiguous.
 * `localMs`: the offset of the zone that is assumed otherwise.
 */
export function offsetBehind(rest: string, localMs: number): number | string | undefined {
  const match = BEHIND_TIME.exec(rest)
  if (match === null) return undefined
  const name = match[1]!
  const hours = name < 'A' ? Number(name) : NAMES[name]
  if (hours === undefined || (match[2] === undefined && LIKE_TEXT.test(name))) return undefined
  if ([hours, RARE[name]].flat().includes(localMs / HOUR_MS)) return localMs
  return typeof hours === 'number' ? hours * HOUR_MS : name
}
