// Checks that one key of the cache is a linearizable register, by its values alone. Versions cannot
// show that: a write that takes effect twice brings its old value back with a new version.
//
// No two writes have the same value. So a write and the reads of its value stand together in every
// linearization, and there is none if two such groups must each precede the other (Gibbons and
// Korach, "Testing shared memories"). A deletion is a write whose value nobody reads.

import { broken } from './broken.ts'

/** Times count the beginnings and ends of calls. */
export interface Write {
  /** Null for a deletion. */
  readonly text: string | null
  /** A deletion, or a value with a TTL. */
  readonly explainsMiss: boolean
  /** Of the write and the reads of its value. Infinite as long as nobody knows of an effect. */
  firstEnd: number
  lastBegin: number
}

export class CacheValues {
  readonly #key: string
  readonly #writes = new Set<Write>([{ text: null, explainsMiss: true, firstEnd: 0, lastBegin: 0 }])
  #time = 0

  constructor(key: string) {
    this.#key = key
  }

  now(): number {
    this.#time += 1
    return this.#time
  }

  /** Until `written` or `refused`, it may take effect at any time, or never. */
  beginWrite(text: string | null, hasTtl: boolean): Write {
    const explainsMiss = text === null || hasTtl
    const write = { text, explainsMiss, firstEnd: Infinity, lastBegin: this.now() }
    this.#writes.add(write)
    return write
  }

  written(write: Write): void {
    this.#join(write, write.lastBegin)
  }

  refused(write: Write): void {
    if (write.firstEnd !== Infinity) this.#broken(`had ${write.text}, whose write was refused`)
    this.#writes.delete(write)
  }

  /** `text`: null for a miss. `began`: `now()` before the read. */
  read(text: string | null, began: number): void {
    if (text === null) return this.#missed(began)
    const write = this.#writes.values().find((one) => one.text === text)
    if (write === undefined) this.#broken(`has ${text}, which nobody has written`)
    this.#join(write, began)
  }

  #join(write: Write, began: number): void {
    write.firstEnd = Math.min(write.firstEnd, this.now())
    write.lastBegin = Math.max(write.lastBegin, began)
    const other = this.#successorOf(write, write.lastBegin)
    if (other !== undefined) this.#broken(`has ${write.text} again after ${nameOf(other)}`)
  }

  #missed(began: number): void {
    const explains = (write: Write) => write.explainsMiss && !this.#successorOf(write, began)
    if (!this.#writes.values().some(explains)) this.#broken('has lost its value')
  }

  /** A write that has taken effect after this one, and before `time`. */
  #successorOf(write: Write, time: number): Write | undefined {
    return this.#writes
      .values()
      .find((other) => other !== write && write.firstEnd < other.lastBegin && other.firstEnd < time)
  }

  #broken(predicate: string): never {
    broken('cache', `${this.#key} ${predicate}`)
  }
}

const nameOf = ({ text }: Write): string => text ?? 'a deletion'
