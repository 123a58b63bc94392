// What a read must verify, by the first letter of its key (machine/formats/keys.ts has the layout).
// node/machine/README.md, "Missing keys", gives the reason for each kind.

import type { KeySpan } from './sorted-store.ts'

const kindsOf = (letters: string): ReadonlySet<unknown> => new Set(Buffer.from(letters))

const IDS = kindsOf('FGd')
const EVENTS = kindsOf('e')
const DERIVED = kindsOf('sw')
const FILTER = kindsOf('FGH')
const OVERWRITTEN = kindsOf('Fmpx')

/** The second byte of its key. The ids of topics have 0, and those of CloudEvents 1. */
export const KEY_SPACE_RUN = 2

export const isRun = (key: Uint8Array): boolean => key[0] === 0x64 && key[1] === KEY_SPACE_RUN

/** Or of their saved filter. */
export const isId = (key: Uint8Array): boolean => IDS.has(key[0])

/** A missing event is a hole among the positions, and a missing column only costs a scan. */
export const isAbsenceBelieved = (key: Uint8Array): boolean =>
  !EVENTS.has(key[0]) && !DERIVED.has(key[0])

/** If damage hides the newest version of such a key, a read finds an older one with a good checksum. */
export const isOverwritten = (key: Uint8Array): boolean => OVERWRITTEN.has(key[0]) || isRun(key)

export const isDerived = ({ gte, lte }: KeySpan): boolean =>
  gte[0] === lte[0] && DERIVED.has(gte[0])

/** Its values are derived, too. But a key that is missing in its journal would let a duplicate in. */
export const isOfFilter = (key: Uint8Array): boolean => FILTER.has(key[0])

export const areEvents = ({ gte, lte }: KeySpan): boolean => gte[0] === lte[0] && EVENTS.has(gte[0])
