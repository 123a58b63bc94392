// Which cluster this client talks to, and what it has seen of another one. retry.ts decides when it moves.

import { HEADERS } from '../../contract/api/headers.ts'
import { IF_IDENTITY } from '../../contract/api/preconditions.ts'
import { SekaliError } from '../../errors.ts'
import type { HttpAnswer } from '../platform/transport.ts'
import { errorOf, jsonOf } from './failures.ts'
import type { Host } from './host.ts'
import type { Sighting } from './retry.ts'
import type { KnownNode } from './roster.ts'
import type { Attempt } from './tries.ts'

export class Identity {
  /** Null before the first response, and while the cluster has none. */
  name: string | null = null
  /** All calls add to them, so that calls with short deadlines get to the new cluster, too. */
  readonly sightings = new Map<KnownNode, Sighting>()
  readonly #host: Host
  readonly #warn: (text: string) => void
  readonly #warnedOf = new Set<KnownNode>()
  #tenure: AbortController

  constructor(host: Host, warn: (text: string) => void) {
    this.#host = host
    this.#warn = warn
    this.#tenure = host.controller()
  }

  /** Aborts when the client moves. Whatever the present cluster has granted ends with it. */
  get tenure(): AbortSignal {
    return this.#tenure.signal
  }

  /** A response of this cluster voids all sightings. */
  isForeign({ status, header, text }: HttpAnswer): boolean {
    if (this.name === null) return false
    const shown = header(HEADERS.identity)
    if (shown === this.name && this.sightings.size > 0) this.sightings.clear()
    if (shown !== null) return shown !== this.name
    // A node without an identity belongs to no cluster that has one.
    return status === 400 && errorOf(status, jsonOf(text))?.facts.field === IF_IDENTITY
  }

  noteFailure({
    node,
    outcome,
    identity = null,
  }: Pick<Attempt, 'node' | 'outcome' | 'identity'>): void {
    const { sightings } = this
    const count = sightings.get(node)?.count ?? 0
    if (outcome === 'foreign') {
      // A node that was down may be back, so each further foreign address gives it another chance.
      if (count === 0) for (const [other, one] of sightings) one.count || sightings.delete(other)
      sightings.set(node, { count: count + 1, identity })
    } else if (sightings.size > 0 && count === 0) sightings.set(node, { count, identity })
  }

  /** For a call that has ended. */
  warnOfStrangers(attempts: readonly Attempt[]): void {
    for (const { node, outcome, identity } of attempts) {
      if (outcome !== 'foreign' || identity === this.name || this.#warnedOf.has(node)) continue
      this.#warnedOf.add(node)
      this.#warn(`has met a node of another cluster at ${node.url}, and does not use it`)
    }
  }

  moveTo(name: string | null): void {
    const ended = this.#tenure
    this.name = name
    this.#tenure = this.#host.controller()
    this.#warnedOf.clear()
    this.sightings.clear()
    this.#warn(
      'finds another cluster at its addresses, or a restored one, and uses it from now on. Its locks, deliveries and cached copies are lost',
    )
    ended.abort(new SekaliError('not_held', 'it belongs to a cluster that has been replaced'))
  }
}
