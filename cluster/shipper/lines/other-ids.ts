// Finds the lines that the other one of `ship` and `publish --lines` has stored. The cluster would not know them
// for duplicates, so a sample is not enough: each line is looked up, until the file has grown by lines that lack one.

import { SekaliError } from '../../../client/errors.ts'
import type { Line } from './line.ts'
import type { LineStore } from './stored-lines.ts'

/** This client will never be told. The first release has no such route. */
const LASTING = ['forbidden', 'unauthenticated', 'not_found']

export class OtherIds {
  hasCaughtUp = false
  readonly #store: LineStore
  #isDone = false

  constructor(store: LineStore) {
    this.#store = store
  }

  /** By line. After an error, nobody knows whether they may be sent. */
  async among(lines: readonly Line[]): Promise<readonly boolean[] | SekaliError> {
    if (this.#isDone) return []
    try {
      const has = await this.#store.hasOtherIds(lines)
      this.#isDone = this.hasCaughtUp && !has.includes(true)
      return has
    } catch (error) {
      if (!(error instanceof SekaliError)) throw error
      this.#isDone = !this.#store.isShip && LASTING.includes(error.code)
      return this.#isDone ? [] : error
    }
  }
}
