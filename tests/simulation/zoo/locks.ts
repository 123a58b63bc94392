// Zoo: locks.

import { node, type Plant } from './plant.ts'

const lock = (...plant: Parameters<typeof node>): Plant => ({
  ...node(...plant),
  scenario: 'locks',
})

export const LOCKS: readonly Plant[] = [
  lock(
    'capabilities/locks/lock-machine.ts',
    "an old token releases the new holder's lock",
    `const held = this.lines.at(resource).holders.get(client)
    if (held !== undefined && token !== undefined && token !== held.number) return notHeld(token)`,
    'const held = [...this.lines.at(resource).holders.values()][0]',
  ),
  lock(
    'capabilities/locks/lock-machine.ts',
    'a renewal revives a lease that has ended',
    'if (place === undefined) gone.push(token)',
    'if (place === undefined) renewed.push(token)',
  ),
  lock(
    'capabilities/locks/lock-machine.ts',
    'a late, shorter request shortens a lease',
    'const ttlMs = Math.max(place.ttlMs, op.ttlMs)',
    'const { ttlMs } = op',
  ),
  lock(
    'capabilities/locks/lock-machine.ts',
    'readers pass a writer that waits',
    'const isFirst = held !== undefined ||',
    "const isFirst = held !== undefined || mode === 'shared' ||",
  ),
  lock(
    'capabilities/locks/lock-machine.ts',
    'a node releases a lock that the client was given through another node',
    'if (requests.length > 0) this.#put',
    'if (requests.length > 8) this.#put',
  ),
  lock(
    'capabilities/locks/deadlock.ts',
    'the search for a ring stops at the first edge',
    'for (const client of waitsForWhom.keys()) {',
    'for (const client of [wanted.client]) {',
  ),
  lock(
    'capabilities/locks/deadlock.ts',
    'who wants to upgrade does not count as a holder in the search for a ring',
    'const own = [...lines.of(wanted.client), wanted]',
    'const own = [wanted]',
  ),
  lock(
    'capabilities/locks/line.ts',
    'who stands before a client in the line is not in the graph',
    "(other.state === 'holds' || isBefore(other, place))",
    "other.state === 'holds'",
  ),
]
