// Remembers damage in tables that a compaction has replaced. Nothing in the new tables shows it, so it
// is saved beside them, until the whole store is replaced.

import { existsSync, readFileSync, renameSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { IN_STORE } from '../data-dir/entries.ts'
import { ALL_KEYS, compareKeys, type KeySpan } from './sorted-store.ts'
import { DamagedTableError, isRefusalOfTheSystem } from './store-errors.ts'

type Saved = [table: string, gteHex: string, lteHex: string][]

export class LostKeys {
  readonly #file: string
  readonly #damage: DamagedTableError[]

  constructor(directory: string) {
    this.#file = join(directory, IN_STORE.lostKeys)
    this.#damage = existsSync(this.#file) ? read(this.#file) : []
  }

  add(damage: DamagedTableError): void {
    this.#damage.push(damage)
    const hex = (key: Uint8Array): string => Buffer.from(key).toString('hex')
    const saved: Saved = this.#damage.map(({ file, keys }) => [file, hex(keys.gte), hex(keys.lte)])
    try {
      writeFileSync(`${this.#file}.new`, JSON.stringify(saved), { flush: true })
      renameSync(`${this.#file}.new`, this.#file)
    } catch {
      // On a full disk, this process still knows it, and begins the rebuild.
    }
  }

  /** Throws the damage that may have cost one of these keys. */
  refuse({ gte, lte }: KeySpan): void {
    for (const damage of this.#damage) {
      const { keys } = damage
      if (compareKeys(gte, keys.lte) <= 0 && compareKeys(lte, keys.gte) >= 0) throw damage
    }
  }
}

function read(file: string): DamagedTableError[] {
  try {
    return (JSON.parse(readFileSync(file, 'utf8')) as Saved).map(
      ([table, gte, lte]) =>
        new DamagedTableError(table, {
          gte: Buffer.from(gte, 'hex'),
          lte: Buffer.from(lte, 'hex'),
        }),
    )
  } catch (cause) {
    if (isRefusalOfTheSystem(cause)) throw cause
    return [new DamagedTableError(file, ALL_KEYS, { cause })]
  }
}
