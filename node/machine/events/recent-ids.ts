// The ids that this node has accepted last. Some of them are not in the database yet. And most events
// that come again come soon, so they need no read.
//
// The hash table is our own, in two arrays. A Map would need a string for each id, and the garbage
// collector would copy all of them.

import { readUint32, writeUint32 } from '../../util/numbers.ts'
import { type HashedKey, isKeyAt } from '../formats/hashed-key.ts'

/** About 25,000 ids. */
const RECENT_IDS_BYTES = 2 * 1024 * 1024
const FIRST_SLOTS = 64
const FIRST_BYTES = 1024
const LENGTH_BYTES = 4

export class RecentIds {
  readonly #bytes: number
  #young = new Generation()
  #old = new Generation()

  /** Keeps at least so many bytes of ids, and about twice as many at most. */
  constructor(bytes = RECENT_IDS_BYTES) {
    this.#bytes = bytes
  }

  /** The value that the database has for this key, or will have. */
  get(id: HashedKey): Uint8Array | undefined {
    return this.#young.get(id) ?? this.#old.get(id)
  }

  set(id: HashedKey, value: Uint8Array): void {
    this.#young.set(id, value)
  }

  /** Makes room for these at once. Growing in steps would copy megabytes of long ids several times. */
  reserve(pairs: readonly { readonly id: HashedKey; readonly value: Uint8Array }[]): void {
    let bytes = this.#young.bytes
    for (const { id, value } of pairs) bytes += id.key.length + value.length + 2 * LENGTH_BYTES
    this.#young.growTo(bytes)
  }

  /** Call this only while all ids are in the database. */
  trim(): void {
    if (this.#young.bytes < this.#bytes) return
    this.#old = this.#young
    // With room for the write that fills it, so that it need not grow in steps.
    this.#young = new Generation(this.#bytes + this.#bytes / 8, this.#old.slots)
  }

  /** Call this only while all ids are in the database. */
  clear(): void {
    this.#old = new Generation()
    this.#young = new Generation()
  }
}

class Generation {
  /** For each id: length u32 · key · length u32 · value. */
  #pairs: Uint8Array
  bytes = 0
  /** Open addressing. A slot has two numbers: a hash, and where its key begins, or 0 if it is free. */
  #slots: Int32Array
  #count = 0

  constructor(bytes = FIRST_BYTES, slots = FIRST_SLOTS) {
    this.#pairs = new Uint8Array(Math.ceil(bytes))
    this.#slots = new Int32Array(2 * slots)
  }

  get slots(): number {
    return this.#slots.length / 2
  }

  get(id: HashedKey): Uint8Array | undefined {
    const keyAt = this.#slots[this.#slotOf(id) + 1]!
    if (keyAt === 0) return undefined
    const valueAt = keyAt + id.key.length + LENGTH_BYTES
    return this.#pairs.subarray(valueAt, valueAt + this.#lengthBefore(valueAt))
  }

  set(id: HashedKey, value: Uint8Array): void {
    const slot = this.#slotOf(id)
    this.#slots[slot] = id.hash
    this.#slots[slot + 1] = this.#append(id.key)
    this.#append(value)
    const isHalfFull = ++this.#count > this.#slots.length / 4
    if (isHalfFull) this.#growSlots()
  }

  growTo(bytes: number): void {
    if (bytes <= this.#pairs.length) return
    const larger = new Uint8Array(Math.ceil(1.5 * bytes))
    larger.set(this.#pairs)
    this.#pairs = larger
  }

  /** The slot that has this id, or the free one where it belongs. */
  #slotOf({ key, hash }: HashedKey): number {
    const slots = this.#slots
    const mask = slots.length - 2
    for (let slot = hash & mask; ; slot = (slot + 2) & mask) {
      const at = slots[slot + 1]!
      if (at === 0) return slot
      const mayBeSame = slots[slot] === hash && this.#lengthBefore(at) === key.length
      if (mayBeSame && isKeyAt(key, this.#pairs, at)) return slot
    }
  }

  #lengthBefore(at: number): number {
    return readUint32(this.#pairs, at - LENGTH_BYTES)
  }

  #append(part: Uint8Array): number {
    const at = this.bytes + LENGTH_BYTES
    this.bytes = at + part.length
    this.growTo(this.bytes)
    writeUint32(this.#pairs, at - LENGTH_BYTES, part.length)
    this.#pairs.set(part, at)
    return at
  }

  #growSlots(): void {
    const before = this.#slots
    const slots = new Int32Array(2 * before.length)
    const mask = slots.length - 2
    for (let from = 0; from < before.length; from += 2) {
      if (before[from + 1] === 0) continue
      let slot = before[from]! & mask
      while (slots[slot + 1] !== 0) slot = (slot + 2) & mask
      slots[slot] = before[from]!
      slots[slot + 1] = before[from + 1]!
    }
    this.#slots = slots
  }
}
