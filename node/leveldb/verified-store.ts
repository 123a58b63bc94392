// Demands evidence for what a read does not find. A checksum behind each value (checked-store.ts) covers
// only what is found; a damaged key is simply absent, or ends a range early.

import { isAbsenceBelieved, isOverwritten } from './key-kinds.ts'
import {
  ALL_KEYS,
  compareKeys,
  type KeyRange,
  type SortedStore,
  type StoreIterator,
  type Verifier,
} from './sorted-store.ts'

/** Each read is verified after it has ended, so that no damage can come between the two. */
export function verifiedStore(
  store: SortedStore,
  verifier: Verifier,
  needsEvidence: (key: Uint8Array) => boolean = isAbsenceBelieved,
): SortedStore {
  return {
    async getMany(keys) {
      const found = await store.getMany(keys)
      const unproven = keys.filter(
        (key, place) => (found[place] === undefined || isOverwritten(key)) && needsEvidence(key),
      )
      if (unproven.length > 0) await verifier.verifyKeys(unproven)
      return found
    },
    iterator: (range) =>
      needsEvidence(range.gte ?? ALL_KEYS.gte)
        ? verifiedIterator(store.iterator(range), range, verifier)
        : store.iterator(range),
    batch: () => store.batch(),
    clear: (range) => store.clear(range),
    close: () => store.close(),
  }
}

function verifiedIterator(
  iterator: StoreIterator,
  { gte = ALL_KEYS.gte, lte = ALL_KEYS.lte, reverse, limit }: KeyRange,
  verifier: Verifier,
): StoreIterator {
  let reached = reverse ? lte : gte
  let count = 0
  const nextv: StoreIterator['nextv'] = async (size) => {
    const pairs = await iterator.nextv(size)
    if (count === limit) return pairs
    count += pairs.length
    const next = pairs.at(-1)?.[0] ?? (reverse ? gte : lte)
    // A damaged key may be out of order.
    const keys = [reached, next, ...pairs.map(([key]) => key)]
    await verifier.verifySpan({ gte: keys.reduce(smaller), lte: keys.reduce(larger) })
    reached = next
    return pairs
  }
  return { nextv, next: async () => (await nextv(1))[0], close: () => iterator.close() }
}

const smaller = (one: Uint8Array, other: Uint8Array) => (compareKeys(one, other) < 0 ? one : other)
const larger = (one: Uint8Array, other: Uint8Array) => (compareKeys(one, other) > 0 ? one : other)
