// The records of the watermarks that a waiting rule has for parts of its topics (sparing.ts).
//
// The parts change with the groups that lag. So a record goes as soon as others cover it, and their
// number follows the groups that lag now, not all that ever did.

import { coveredTo, type Watermark } from '../../machine/erasures/covering.ts'
import type { Cuts } from '../../machine/erasures/cuts.ts'
import { Scope } from '../../machine/erasures/scope.ts'
import type { Records } from '../../machine/records/contract.ts'
import type { Cut } from './sparing.ts'

export const PART = 'part:'
/** The most that a record takes beside the text of its scope. */
const RECORD_BYTES_MAX = 128

export type PartRecord = Pick<Cut, 'cut'> & Partial<Pick<Cut, 'idsCut'>>
type PartRecords = Pick<Records<PartRecord>, 'put' | 'delete' | 'hasRoom'>

export class PartialCuts {
  readonly #records: PartRecords
  readonly #cuts: Cuts
  readonly #byScope = new Map<string, Cut>()

  constructor(records: PartRecords, cuts: Cuts) {
    this.#records = records
    this.#cuts = cuts
  }

  get all(): Cut[] {
    return [...this.#byScope.values()]
  }

  clear(): void {
    this.#byScope.clear()
  }

  load(key: string, { cut, idsCut = 0 }: PartRecord): void {
    this.#remember({ scope: new Scope(key.slice(PART.length)), cut, idsCut })
  }

  /** False if the part would delete nothing new. Also without room for its record: its topics then wait too. */
  wouldMove(part: Cut, rules: readonly Cut[]): boolean {
    const { text } = part.scope
    const known = this.#byScope.get(text)
    if (known !== undefined) return part.cut > known.cut || part.idsCut > known.idsCut
    const hasRoom = this.#records.hasRoom(JSON.stringify(text).length + RECORD_BYTES_MAX)
    return hasRoom && !isCovered(part, [...rules, ...this.#byScope.values()])
  }

  move(part: Cut, rules: readonly Cut[]): void {
    if (!this.wouldMove(part, rules)) return
    const known = this.#byScope.get(part.scope.text) ?? part
    const record = {
      cut: Math.max(known.cut, part.cut),
      idsCut: Math.max(known.idsCut, part.idsCut),
    }
    this.#records.put(PART + part.scope.text, record)
    this.#remember({ scope: part.scope, ...record })
  }

  /** Returns the texts of the scopes whose records it has deleted. */
  deleteCovered(rules: readonly Cut[]): string[] {
    const deleted: string[] = []
    // Of two that cover each other, all nodes must keep the same, in whatever order they have loaded them.
    for (const text of [...this.#byScope.keys()].sort()) {
      const part = this.#byScope.get(text)!
      const others = [...rules, ...this.#byScope.values()].filter((other) => other !== part)
      if (!isCovered(part, others)) continue
      this.#records.delete(PART + text)
      this.#byScope.delete(text)
      deleted.push(text)
    }
    return deleted
  }

  #remember(part: Cut): void {
    this.#byScope.set(part.scope.text, part)
    this.#cuts.move(part.scope.text, part.cut, part.idsCut)
  }
}

function isCovered(part: Cut, others: readonly Cut[]): boolean {
  return (['cut', 'idsCut'] as const).every((name) => {
    if (part[name] === 0) return true
    const further = others.filter((other) => other[name] >= part[name])
    const watermarks = further.map((other): Watermark => [other.scope, other[name]])
    return coveredTo(part.scope, watermarks) > 0
  })
}
