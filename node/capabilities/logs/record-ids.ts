// The event ids of the records of one request. Stored events have them, so they must never change.

import { hash, randomBytes } from 'node:crypto'
import type { Dedup } from '../../../client/contract/api/logs.ts'
import { textFault } from '../../../client/contract/api/topic.ts'
import type { LogRecord } from './decoded.ts'

const ID_BYTES = 16

export class RecordIds {
  readonly #dedup: Dedup
  readonly #request: string
  #random: string | undefined
  /** How many records had this hash, by its bytes. Its hex form is a slice, which would keep 110 bytes alive. */
  readonly #counts = new Map<string, number>()

  constructor(body: Uint8Array, dedup: Dedup = 'on') {
    this.#dedup = dedup
    this.#request = dedup === 'on' ? shortHash(body) : ''
  }

  /** `index`: of the record in the request. `payload`: of its event, which has its resource. */
  of({ uid, timeNs, observedTimeNs }: LogRecord, index: number, payload: string): string {
    const isOff = this.#dedup === 'off'
    // A uid that is too long for an id is hashed: cut, two of them could become one.
    if (!isOff && uid !== '') return textFault(uid) === null ? uid : hash('sha256', uid)
    // Without any time, two records can be equal without being a retry.
    if (isOff || (timeNs === 0n && observedTimeNs === 0n)) {
      this.#random ??= randomBytes(ID_BYTES).toString('hex')
      return `${this.#random}-${index}`
    }
    // A retry has the same bytes, while equal lines differ in their index.
    if (this.#dedup === 'on') return `${this.#request}-${index}`
    const line = shortHash(`${timeNs || observedTimeNs} ${payload}`)
    const key = Buffer.from(line, 'hex').toString('latin1')
    const count = this.#counts.get(key) ?? 0
    this.#counts.set(key, count + 1)
    return `${line}-${count}`
  }
}

const shortHash = (content: Uint8Array | string): string =>
  hash('sha256', content).slice(0, 2 * ID_BYTES)
