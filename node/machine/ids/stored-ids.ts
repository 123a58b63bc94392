// Reads and deletes ids in both of their forms: under a key of their own (formats/keys.ts), or in a run (runs.ts).

import type { SortedStore, StoreBatch } from '../../leveldb/sorted-store.ts'
import { StoreDamagedError } from '../../leveldb/store-errors.ts'
import { FINGERPRINT_BYTES, joined, openCommand } from '../formats/command.ts'
import type { EventGroups } from '../formats/event-groups.ts'
import {
  dedupValueOf,
  newestUpTo,
  positionsIn,
  positionValue,
  withoutEvents,
} from '../formats/keys.ts'
import { idKeyOf } from '../formats/read-set.ts'
import { Runs } from './runs.ts'

interface Id {
  readonly key: Uint8Array
}

export interface PlacedId extends Id {
  readonly position: number
}

/** Of a stored group that begins at `first`. */
export function idsIn(first: number, value: Uint8Array): PlacedId[] {
  const ids: PlacedId[] = []
  for (const cursor = openCommand(value); cursor.next();)
    ids.push({ key: idKeyOf(cursor), position: first + cursor.seen - 1 })
  return ids
}

/** A run for which `mayHold` is false counts as absent. */
export async function readRuns(
  store: SortedStore,
  ids: readonly Id[],
  mayHold = (_key: Uint8Array): boolean => true,
): Promise<Runs> {
  const runs = new Runs(ids)
  runs.values = await valuesOf(store, runs.keys, mayHold)
  return runs
}

async function valuesOf(
  store: SortedStore,
  ids: readonly Id[],
  mayHold: (key: Uint8Array) => boolean,
): Promise<(Uint8Array | undefined)[]> {
  const values = new Array<Uint8Array | undefined>(ids.length).fill(undefined)
  const asked = [...ids.keys()].filter((id) => mayHold(ids[id]!.key))
  const found = asked.length > 0 ? await store.getMany(asked.map((id) => ids[id]!.key)) : []
  for (const [place, id] of asked.entries()) values[id] = found[place]
  return values
}

/** For each id, the positions of its events, the newest first. */
export async function positionsOfIds(
  store: SortedStore,
  ids: readonly Id[],
  mayHold = (_key: Uint8Array): boolean => true,
): Promise<number[][]> {
  const runs = new Runs(ids)
  const found = await valuesOf(store, [...ids, ...runs.keys], mayHold)
  runs.values = found.splice(ids.length)
  return found.map((own, id) => {
    const positions = own === undefined ? [] : [...positionsIn(own)]
    const inRun = runs.positionOf(id)
    if (inRun === undefined || positions.includes(inRun)) return positions
    return [...positions, inRun].sort((one, other) => other - one)
  })
}

/** By position, the ids that a run has up to `last`. */
export function membersUpTo(runs: Runs, last: number): Map<number, number> {
  const members = new Map<number, number>()
  if (!runs.values.some(Boolean)) return members
  for (let id = 0; id < runs.runOf.length; id++) {
    const position = runs.positionOf(id)
    if (position !== undefined && position <= last) members.set(position, id)
  }
  return members
}

/**
 * Gives `values` what the keys of these members would have, if they had their own. Each group is read once.
 * A group that cannot be read is an error: only an event that is marked as deleted leaves its id new.
 */
export async function addMembers(
  groups: EventGroups,
  members: ReadonlyMap<number, number>,
  ids: readonly Id[],
  values: (Uint8Array | undefined)[],
): Promise<void> {
  const ascending = [...members.keys()].sort((one, other) => one - other)
  for await (const { firstPosition, cursor } of groups.at(ascending)) {
    while (cursor.next()) {
      const position = firstPosition + cursor.seen - 1
      const id = members.get(position)
      if (id === undefined) continue
      if (Buffer.compare(idKeyOf(cursor), ids[id]!.key) !== 0)
        throw new StoreDamagedError(`a run of ids leads to another event at position ${position}`)
      values[id] = merged(values[id], position, dedupValueOf(position, cursor))
    }
  }
}

/** For a rescue, which must get past a damaged group. Without their fingerprints, duplicates count as conflicts. */
export function addUnread(
  members: ReadonlyMap<number, number>,
  values: (Uint8Array | undefined)[],
): void {
  for (const [position, id] of members) {
    const value = joined([positionValue(position), new Uint8Array(FINGERPRINT_BYTES)])
    values[id] = merged(values[id], position, value)
  }
}

function merged(own: Uint8Array | undefined, position: number, value: Uint8Array): Uint8Array {
  if (own === undefined) return value
  const later = own.subarray(0, newestUpTo(own, position))
  return joined([later, value, own.subarray(newestUpTo(own, position - 1))])
}

export interface Removal {
  readonly events: readonly PlacedId[]
  readonly isGone: (position: number) => boolean
  /** False if no other event can have the id of this one. Its key is then deleted without a read. */
  readonly mayShareKey: (position: number, isInRun: boolean) => boolean
}

/** Adds the deletion of these events' ids to the batch. Returns how many keys go. */
export async function removeIds(
  store: SortedStore,
  batch: StoreBatch,
  { events, isGone, mayShareKey }: Removal,
): Promise<number> {
  let deleted = 0
  const replace = (key: Uint8Array, left: Uint8Array | null): void => {
    if (left !== null) batch.put(key, left)
    else {
      batch.del(key)
      deleted += 1
    }
  }
  const runs = await readRuns(store, events)
  const shared: Uint8Array[] = []
  for (const [id, { key, position }] of events.entries()) {
    const isInRun = runs.positionOf(id) === position
    if (mayShareKey(position, isInRun)) shared.push(key)
    else if (!isInRun) replace(key, null)
  }
  for (const [place, value] of (await store.getMany(shared)).entries())
    if (value !== undefined) replace(shared[place]!, withoutEvents(value, isGone))
  for (const [run, extents] of runs.values.entries()) {
    if (extents === undefined) continue
    const left = new Map([...runs.membersOf(run)].filter(([, position]) => !isGone(position)))
    replace(runs.keys[run]!.key, left.size === 0 ? null : runs.encode(run, left))
  }
  return deleted
}
