// Finds a deadlock before it happens. For example, client A wants a lock that B has, but B already
// waits for A. There can also be more clients: B waits for C, and C waits for A.

import { blockersOf, isBefore, type Line, type Place, waitsFor } from './line.ts'
import type { Lines } from './lines.ts'

export function findDeadlock(wanted: Place, lines: Lines): string[] | null {
  const own = [...lines.of(wanted.client), wanted]
  let blockers: ReadonlySet<string> | null = null
  const waitsForWhom = new Map([[wanted.client, '']])
  const foundFrom = new Map<string, number>()
  // This loop also visits the clients that it adds to the map.
  for (const client of waitsForWhom.keys()) {
    for (const place of client === wanted.client ? own : lines.of(client)) {
      const line = lines.at(place.resource)
      const end = foundFrom.get(place.resource) ?? line.waiting.length
      const first = firstThatWaitsFor(place, line, end)
      if (first === end) continue
      foundFrom.set(place.resource, first)
      blockers ??= new Set(own.flatMap((one) => blockerNames(one, lines)))
      for (const waiting of line.waiting.slice(first, end)) {
        if (waitsForWhom.has(waiting.client)) continue
        const direct = waitsFor(waiting, place)
        waitsForWhom.set(waiting.client, direct ? client : line.waiting[first]!.client)
        if (blockers.has(waiting.client)) {
          return ringFrom(waiting.client, wanted.client, waitsForWhom)
        }
      }
    }
  }
  return null
}

function firstThatWaitsFor(place: Place, { waiting }: Line, end: number): number {
  let at = 0
  if (place.state !== 'holds') {
    at = end
    while (at > 0 && isBefore(place, waiting[at - 1]!)) at -= 1
  }
  while (at < end && !waitsFor(waiting[at]!, place)) at += 1
  return at
}

function blockerNames(place: Place, lines: Lines): string[] {
  if (place.state === 'holds') return []
  return Array.from(blockersOf(place, lines.at(place.resource)), ({ client }) => client)
}

function ringFrom(
  first: string,
  client: string,
  waitsForWhom: ReadonlyMap<string, string>,
): string[] {
  const ring = [client]
  for (let next = first; next !== client; next = waitsForWhom.get(next)!) ring.push(next)
  return ring
}
