// Decides which client gets which lock. All nodes apply the same log entries here in the same
// order, so all nodes decide the same.

import { LOCK_NAMES_SHOWN_MAX, type LockState } from '../../../client/contract/api/locks.ts'
import {
  limitReached,
  type Machine,
  type Records,
  Refusal,
  type RequestEvents,
  withRequest,
} from '../../machine/records/contract.ts'
import { findDeadlock } from './deadlock.ts'
import { isFreeFor, type Line, type Place } from './line.ts'
import { Lines } from './lines.ts'
import type {
  Acquire,
  Held,
  LockAnswer,
  LockOp,
  Release,
  Released,
  Renew,
  Renewed,
  Waits,
  Withdraw,
} from './ops.ts'

// Never change these limits. During an upgrade, nodes with the old limits could refuse a lock that
// the other nodes give.
const LOCKED_RESOURCES_MAX = 100_000
const LOCKS_OF_CLIENT_MAX = 1_000
const CLIENTS_OF_RESOURCE_MAX = 1_000
const WAITING_CLIENTS_MAX = 10_000
const RECORD_OVERHEAD_BYTES = 400

export type PlaceRecord = Omit<Place, 'number' | 'due'>

export class LockMachine implements Machine<LockOp, LockAnswer> {
  readonly lines = new Lines()
  readonly #records: Records<PlaceRecord>
  leasesEnded = 0

  constructor(records: Records<PlaceRecord>) {
    this.#records = records
  }

  decide(op: LockOp, events: RequestEvents): LockAnswer | Refusal {
    switch (op.type) {
      case 'acquire':
        return this.#acquire(op)
      case 'withdraw':
        return this.#withdraw(op)
      case 'release':
        return this.#release(op)
      case 'renew':
        return this.#renew(op)
      case 'mustHold': {
        const hasSucceededBefore = events.count > 0 && events.known === events.count
        return this.#heldWith(op.token) || hasSucceededBefore ? null : notHeld(op.token)
      }
    }
  }

  expire(key: string): void {
    const place = this.lines.get(Number(key))!
    if (place.state === 'holds') this.leasesEnded += 1
    this.#end(place)
  }

  load(): void {
    this.lines.clear()
    const places = Array.from(this.#records.entries(), ([key, place, due]) => {
      return { ...place, number: Number(key), due: due! }
    })
    for (const place of places.sort((a, b) => a.number - b.number)) this.lines.put(place)
  }

  held(resource: string, client: string): Held | null {
    const place = this.lines.at(resource).holders.get(client)
    if (place === undefined) return null
    const { number: token, mode, ttlMs } = place
    return { token, mode, ttlMs, lock: this.lockAt(resource) }
  }

  lockAt(resource: string): LockState {
    return lockOf(this.lines.at(resource))
  }

  #acquire(op: Acquire): Held | Waits | Refusal {
    const { resource, client, mode } = op
    const line = this.lines.at(resource)
    const held = line.holders.get(client)
    if (held !== undefined && (held.mode === 'exclusive' || mode === 'shared')) {
      this.#put(this.#askedAgain(held, op))
      return this.held(resource, client)!
    }

    const isFirst = held !== undefined || line.waiting.length === 0
    const isFree = isFirst && isFreeFor(op, line)
    if (!isFree && op.waitMs === 0) return locked(line)

    const waits = this.lines.waitOf(client, resource)
    const wanted = waits === undefined ? this.#newPlace(op, held) : this.#askedAgain(waits, op)
    const refusal =
      (waits === undefined ? this.#limitReached(op, isFree) : null) ??
      (isFree ? null : this.#deadlock(wanted))
    if (refusal !== null) return refusal

    if (held !== undefined) this.#put(this.#askedAgain(held, op))
    if (isFree) {
      this.#give(wanted)
      return this.held(resource, client)!
    }
    const placeNumber = waits?.number ?? this.#records.nextNumber()
    this.#put({ ...wanted, number: placeNumber })
    return { placeNumber }
  }

  #withdraw(op: Withdraw): null {
    const { resource, client, request } = op
    const held = this.lines.at(resource).holders.get(client)
    for (const place of [this.lines.waitOf(client, resource), held]) {
      if (!place?.requests?.includes(request)) continue
      const requests = place.requests.filter((other) => other !== request)
      if (requests.length > 0) this.#put({ ...place, requests })
      else this.#end(place)
    }
    return null
  }

  #release(op: Release): Released | Refusal {
    const { resource, client, token } = op
    const held = this.lines.at(resource).holders.get(client)
    if (held !== undefined && token !== undefined && token !== held.number) return notHeld(token)
    // A waiting client has no token yet. To stop waiting, it sends a release without a token.
    const waits = token === undefined ? this.lines.waitOf(client, resource) : undefined
    const place = held ?? waits
    if (place !== undefined) this.#end(place)
    return { released: held !== undefined, lock: this.lockAt(resource) }
  }

  #renew({ tokens }: Renew): Renewed {
    const renewed: number[] = []
    const gone: number[] = []
    for (const token of tokens) {
      const place = this.#heldWith(token)
      if (place === undefined) gone.push(token)
      else {
        renewed.push(token)
        this.#put({ ...place, due: this.#records.heldFor(place.ttlMs) })
      }
    }
    return { renewed, gone }
  }

  #heldWith(token: number): Place | undefined {
    const place = this.lines.get(token)
    return place?.state === 'holds' ? place : undefined
  }

  #give(place: Place): void {
    const shared = this.lines.at(place.resource).holders.get(place.client)
    if (this.lines.get(place.number) !== undefined) this.#delete(place)
    if (shared !== undefined) this.#delete(shared)
    const { ttlMs, requests } = shared ?? place
    const due = this.#records.heldFor(ttlMs)
    const number = this.#records.nextNumber()
    this.#put({ ...place, number, state: 'holds', ttlMs, requests, due })
  }

  #end(place: Place): void {
    this.#delete(place)
    const upgrade = this.lines.waitOf(place.client, place.resource)
    if (upgrade !== undefined) this.#delete(upgrade)
    while (true) {
      const line = this.lines.at(place.resource)
      const next = line.waiting[0]
      if (next === undefined || !isFreeFor(next, line)) return
      this.#give(next)
    }
  }

  #put(place: Place): void {
    const { number, due, ...record } = place
    this.#records.put(String(number), record, due)
    this.lines.put(place)
  }

  #delete(place: Place): void {
    this.#records.delete(String(place.number))
    this.lines.delete(place)
  }

  #deadlock(wanted: Place): Refusal | null {
    const ring = findDeadlock(wanted, this.lines)
    if (ring === null) return null
    const deadlocks = [ring.slice(0, LOCK_NAMES_SHOWN_MAX)]
    return new Refusal('deadlock', 'these clients would wait for each other for ever', {
      deadlocks,
    })
  }

  #newPlace(op: Acquire, held: Place | undefined): Place {
    const { resource, client, mode, ttlMs, waitMs, request } = op
    const state = held === undefined ? 'waits' : 'upgrade'
    const due = this.#records.heldFor(waitMs)
    return { number: LAST_IN_LINE, resource, client, mode, state, ttlMs, requests: [request], due }
  }

  #askedAgain(place: Place, op: Acquire): Place {
    const holds = place.state === 'holds'
    const ttlMs = Math.max(place.ttlMs, op.ttlMs)
    const due = this.#records.heldFor(holds ? ttlMs : op.waitMs)
    return {
      ...place,
      mode: holds || op.mode === 'shared' ? place.mode : op.mode,
      ttlMs,
      requests: withRequest(place.requests, op.request),
      due: due.at > place.due.at ? due : place.due,
    }
  }

  #limitReached(op: Acquire, isFree: boolean): Refusal | null {
    const { holders, waiting } = this.lines.at(op.resource)
    const clients = holders.size + waiting.length
    const limits = [
      ['lockedResourcesMax', LOCKED_RESOURCES_MAX, clients === 0 ? this.lines.count : 0],
      ['clientsOfLockMax', CLIENTS_OF_RESOURCE_MAX, clients],
      ['locksOfClientMax', LOCKS_OF_CLIENT_MAX, this.lines.countOf(op.client)],
      ['waitingForLocksMax', WAITING_CLIENTS_MAX, isFree ? 0 : this.lines.waiting],
    ] as const
    const reached = limits.find(([, max, count]) => count >= max)
    if (reached !== undefined) return limitReached(reached[0], reached[1])
    const hasRoom = this.#records.hasRoom(
      RECORD_OVERHEAD_BYTES + op.resource.length + op.client.length,
    )
    return hasRoom ? null : limitReached('lockBytesMax', this.#records.bytesMax)
  }
}

const LAST_IN_LINE = Number.POSITIVE_INFINITY

function lockOf({ holders }: Line): LockState {
  const shown = [...holders.values()].slice(0, LOCK_NAMES_SHOWN_MAX)
  return { mode: shown[0]?.mode ?? 'shared', holders: shown.map(({ client }) => client) }
}

function locked(line: Line): Refusal {
  return new Refusal('locked', 'another client has this lock', { holders: lockOf(line).holders })
}

function notHeld(token: number): Refusal {
  return new Refusal('not_held', `the lock with token ${token} is no longer held`)
}
