// Remembers who has each lock, and who waits for it. This is only in memory: after a restart,
// lock-machine.ts fills it again.

import { isBefore, type Line, NOBODY, type Place } from './line.ts'

interface OpenLine extends Line {
  readonly holders: Map<string, Place>
  readonly waiting: Place[]
}

export class Lines {
  readonly #places = new Map<number, Place>()
  readonly #lines = new Map<string, OpenLine>()
  readonly #clients = new Map<string, Set<number>>()
  #waiting = 0

  get count(): number {
    return this.#lines.size
  }

  get waiting(): number {
    return this.#waiting
  }

  get held(): number {
    return this.#places.size - this.#waiting
  }

  get(number: number): Place | undefined {
    return this.#places.get(number)
  }

  at(resource: string): Line {
    return this.#lines.get(resource) ?? NOBODY
  }

  get resources(): Iterable<string> {
    return this.#lines.keys()
  }

  *of(client: string): Generator<Place> {
    for (const number of this.#clients.get(client) ?? []) yield this.#places.get(number)!
  }

  waitOf(client: string, resource: string): Place | undefined {
    for (const place of this.of(client)) {
      if (place.resource === resource && place.state !== 'holds') return place
    }
    return undefined
  }

  countOf(client: string): number {
    return this.#clients.get(client)?.size ?? 0
  }

  put(place: Place): void {
    const { number, resource, client, state } = place
    const line = this.#lines.get(resource) ?? { holders: new Map(), waiting: [] }
    this.#lines.set(resource, line)
    this.#clients.set(client, (this.#clients.get(client) ?? new Set()).add(number))
    if (state === 'holds') line.holders.set(client, place)
    else if (this.#places.has(number)) line.waiting[indexOf(number, line)] = place
    else {
      const before = line.waiting.findLastIndex((other) => isBefore(other, place))
      line.waiting.splice(before + 1, 0, place)
      this.#waiting += 1
    }
    this.#places.set(number, place)
  }

  delete({ number, resource, client, state }: Place): void {
    const line = this.#lines.get(resource)!
    if (state === 'holds') line.holders.delete(client)
    else {
      line.waiting.splice(indexOf(number, line), 1)
      this.#waiting -= 1
    }
    if (line.holders.size + line.waiting.length === 0) this.#lines.delete(resource)
    const numbers = this.#clients.get(client)!
    numbers.delete(number)
    if (numbers.size === 0) this.#clients.delete(client)
    this.#places.delete(number)
  }

  clear(): void {
    this.#places.clear()
    this.#lines.clear()
    this.#clients.clear()
    this.#waiting = 0
  }
}

function indexOf(number: number, { waiting }: Line): number {
  return waiting.findIndex((place) => place.number === number)
}
