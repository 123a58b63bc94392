// Decides which refusals of the client the command waits out like an outage, until its deadline.
//
// A pipe cannot be read again, and a followed file may be emptied or deleted at any time. Any other
// input is still there after a failure, so its user is better served by a quick error.

import type { SekaliError } from '../../../client/errors.ts'
import { kindOf } from '../../shipper/files/patterns.ts'
import type { ValuesOf } from '../common/args.ts'
import type { StopWish } from '../common/signals.ts'

export class Patience {
  readonly #follows: boolean
  readonly #stop: StopWish
  #holdsEvents: boolean
  #topic: string | undefined
  #hasManyTopics = false

  constructor(
    {
      lines,
      ndjson,
      follow = false,
    }: Pick<ValuesOf<'publish'>, 'lines' | 'ndjson'> & { readonly follow?: boolean },
    stop: StopWish,
  ) {
    this.#follows = follow
    this.#stop = stop
    this.#holdsEvents = [lines ?? ndjson ?? []].flat().some((path) => kindOf(path) === 'stream')
  }

  /** A follower that is refused from its start has read nothing, and ends. */
  noteAdmitted(): void {
    this.#holdsEvents ||= this.#follows
  }

  noteTopic(topic: string): void {
    this.#topic ??= topic
    this.#hasManyTopics ||= topic !== this.#topic
  }

  /**
   * A client that may not read does without lookups. Events are stored in their order, so those of
   * a forbidden topic would hold up those of all others.
   */
  readonly outlasts = ({ code }: SekaliError, writes: boolean): boolean =>
    this.#holdsEvents &&
    !this.#stop.isAsked() &&
    (code !== 'forbidden' || (writes && !this.#hasManyTopics))
}
