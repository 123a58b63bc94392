// Finds the lines that the other one of `ship` and `publish --lines` has stored. The cluster would not know them
// for duplicates, so a sample is not enough: each line is looked up, as far as that command can have read.

import { SekaliError } from '../../../client/errors.ts'
import type { Line } from './line.ts'
import type { LineStore } from './stored-lines.ts'

/** The client may not read, or the node is of the first release, which has no such route. */
const isLasting = ({ code, status }: SekaliError): boolean => code === 'forbidden' || status === 404

const ROUTE_REFUSED: ReadonlySet<number | undefined> = new Set([403, 404, 405, 501])

const isRefusedByProxy = ({ facts }: SekaliError): boolean => ROUTE_REFUSED.has(facts.proxy?.status)

/** If any try has failed in another way, a node may have been there. */
const isAlwaysRefused = (error: unknown): boolean =>
  error instanceof SekaliError && isRefusedByProxy(error) && error.facts.proxy!.isAlways

const SECOND_LOOK_MS = 5_000

/** An ingress without a backend refuses all routes, so its refusal counts only right after a node was reached. */
export async function refusesLookups(store: LineStore, error: SekaliError): Promise<boolean> {
  if (isLasting(error)) return true
  if (!isRefusedByProxy(error) || !(await store.reachesNode())) return false
  return store.positionsOf(['0'], SECOND_LOOK_MS).then(() => false, isAlwaysRefused)
}

export class OtherIds {
  hasCaughtUp = false
  readonly #store: LineStore
  #isDone = false
  #mayBeRefused: boolean

  /** `mayBeRefused`: nobody has checked yet that this client may read. */
  constructor(store: LineStore, mayBeRefused: boolean) {
    this.#store = store
    this.#mayBeRefused = mayBeRefused
  }

  /** `mayBeBehind`: the other command may have read further, as in a half line or in another copy. */
  caughtUp(mayBeBehind: boolean): void {
    this.#isDone ||= !this.hasCaughtUp && !mayBeBehind
    this.hasCaughtUp = true
  }

  /** A batch was in no stored event. Unknown ids do not prove that: the later lines of a record have none. */
  noteAllNew(): void {
    this.#isDone ||= this.hasCaughtUp
  }

  /** By line. After an error, nobody knows whether they may be sent. */
  async among(lines: readonly Line[]): Promise<readonly boolean[] | SekaliError> {
    if (this.#isDone) return []
    try {
      const has = await this.#store.hasIds(lines, { isOther: true })
      this.#mayBeRefused = false
      return has
    } catch (error) {
      if (!(error instanceof SekaliError)) throw error
      if (!this.#mayBeRefused) return error
      if (!(await refusesLookups(this.#store, error))) return error
      this.#isDone = true
      return []
    }
  }
}
