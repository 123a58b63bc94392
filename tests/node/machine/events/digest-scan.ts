// Reads everything in the store, computes the digest again, and compares it with the stored one.
//
// LevelDB checks no checksums in normal reads. So only this scan finds damage: a changed value, a
// missing value, or a key that leads to the wrong event. It uses iterators, which read the values
// themselves. Between the reads, other work can run.

import { pairsOf, type SortedStore } from '../../../../node/leveldb/sorted-store.ts'
import type { DedupStateMachine } from '../../../../node/machine/dedup-state-machine.ts'
import { digestText } from '../../../../node/machine/digest-sum.ts'
import { type EventCursor, openCommand } from '../../../../node/machine/formats/command.ts'
import { entryKey, entryPosition } from '../../../../node/machine/formats/keys.ts'
import { addToDigest, EMPTY_TOTALS } from '../../../../node/machine/formats/totals.ts'
import { idsIn, positionsOfIds } from '../../../../node/machine/ids/stored-ids.ts'

/** How many faults are described. After that, the scan continues without describing more. */
const FAULTS_MAX = 10

export interface DigestScan {
  /** The digest that the node shows. */
  readonly digest: string
  /** The digest that was computed from the values on disk. */
  readonly found: string
  readonly events: number
  /** The first faults, one sentence each. Empty means that everything is as it was written. */
  readonly faults: readonly string[]
}

/** `store`: what the machine has stored its events in. */
export async function scanDigest(
  machine: DedupStateMachine,
  store: SortedStore,
): Promise<DigestScan> {
  const { lastPosition: position, digest } = machine.stats()
  await machine.stored()
  let sum = EMPTY_TOTALS.digest
  let next = 1
  let events = 0
  const faults: string[] = []
  const fault = (text: string) => {
    if (faults.length < FAULTS_MAX) faults.push(text)
  }

  for await (const [key, value] of pairsOf(store, { gte: entryKey(0), lte: entryKey(position) })) {
    const first = entryPosition(key)
    if (first !== next) fault(`a value begins at position ${first}, where ${next} is due`)
    sum = addToDigest(sum, first, value)
    try {
      const cursor = openCommand(value)
      await checkDedupKeys(store, cursor, first, fault)
      events += cursor.count
      next = first + cursor.count
    } catch (error) {
      fault(`the value at position ${first} cannot be read: ${(error as Error).message}`)
    }
  }
  if (next !== position + 1) fault(`the values end at position ${next - 1}, not ${position}`)
  const found = digestText(sum)
  if (found !== digest) fault(`the values add up to ${found}, not ${digest}`)
  return { digest, found, events, faults }
}

async function checkDedupKeys(
  store: SortedStore,
  cursor: EventCursor,
  first: number,
  fault: (text: string) => void,
): Promise<void> {
  const ids = idsIn(first, cursor.bytes)
  for (const [place, found] of (await positionsOfIds(store, ids)).entries()) {
    const { position } = ids[place]!
    if (found.length === 0) fault(`position ${position} has no dedup key`)
    else if (!found.includes(position))
      fault(`the dedup key of position ${position} names ${found}`)
  }
}
