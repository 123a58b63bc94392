// Lists the locks page by page, sorted by the names of their resources.

import {
  LOCK_NAMES_SHOWN_MAX,
  type LockState,
  type LocksAnswer,
} from '../../../client/contract/api/locks.ts'
import { blockersOf } from './line.ts'
import type { LockMachine } from './lock-machine.ts'

const PAGE_NAMES_MAX = 10_000

export function locksPage(
  machine: LockMachine,
  after: string | undefined,
  limit: number,
): LocksAnswer {
  const resources = firstAfter(after, limit + 1, machine.lines.resources)
  const page = pageOf(machine, resources.slice(0, limit))
  const last = Object.keys(page.locks).length
  return { ...page, next: last < resources.length ? resources[last - 1]! : null }
}

export function lockPage(machine: LockMachine, resource: string): LocksAnswer {
  return { ...pageOf(machine, [resource]), next: null }
}

function pageOf(machine: LockMachine, resources: readonly string[]): Omit<LocksAnswer, 'next'> {
  const locks = new Map<string, LockState>()
  const waits = new Map<string, Set<string>>()
  let names = 0
  for (const resource of resources) {
    const line = machine.lines.at(resource)
    if (names > PAGE_NAMES_MAX) break
    const lock = machine.lockAt(resource)
    locks.set(resource, lock)
    names += lock.holders.length
    for (const place of line.waiting.slice(0, LOCK_NAMES_SHOWN_MAX)) {
      const waitsFor = waits.get(place.client) ?? new Set()
      waits.set(place.client, waitsFor)
      for (const { client } of blockersOf(place, line)) {
        if (waitsFor.size === LOCK_NAMES_SHOWN_MAX) break
        waitsFor.add(client)
      }
      names += waitsFor.size
    }
  }
  const wait_for = Object.fromEntries([...waits].map(([client, names]) => [client, [...names]]))
  return { locks: Object.fromEntries(locks), wait_for }
}

/** Goes through the names once. Sorting up to 100,000 names would take too long. */
function firstAfter(after: string | undefined, count: number, names: Iterable<string>): string[] {
  const first: string[] = []
  for (const name of names) {
    if (after !== undefined && name <= after) continue
    if (first.length === count && name > first[count - 1]!) continue
    const place = first.findIndex((other) => other > name)
    first.splice(place === -1 ? first.length : place, 0, name)
    if (first.length > count) first.pop()
  }
  return first
}
