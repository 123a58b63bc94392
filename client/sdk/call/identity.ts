// Which cluster this client talks to. It stays with that cluster as long as one of its nodes responds,
// and moves only if the addresses that the user has named lead to another one.

import { HEADERS } from '../../contract/api/headers.ts'
import { IF_IDENTITY } from '../../contract/api/preconditions.ts'
import { SekaliError } from '../../errors.ts'
import type { HttpAnswer } from '../platform/transport.ts'
import { errorOf, jsonOf } from './failures.ts'
import { sharedController } from './polled-signal.ts'
import type { Ports } from './ports.ts'
import type { KnownNode, Roster } from './roster.ts'

/** Behind one address, so many connections must reach the other cluster, and none this one. */
const BALANCED_RESPONSES = 24
const PROBES_PER_RESPONSE = 3
const OVERDUE_MS = 1_000

export interface IdentityOptions {
  readonly roster: Roster
  readonly ports: Ports
  /** Asks a node once. Resolves with null if it does not respond in time. */
  readonly probe: (node: KnownNode, ms: number) => Promise<HttpAnswer | null>
  readonly tryMs: number
  /** It gets a predicate, such as "works again". */
  readonly warn: (text: string) => void
  readonly onMove: () => void
}

interface Check {
  /** When its latest probe began. */
  probedMs: number
}

export class Identity {
  /** Null before the first response, and while the cluster has none. */
  name: string | null = null
  readonly #options: IdentityOptions
  readonly #warnedOf = new Set<string>()
  #tenure: AbortController
  #running: Check | null = null
  #hasOwnResponded = false

  constructor(options: IdentityOptions) {
    this.#options = options
    this.#tenure = sharedController(options.ports)
  }

  /** Aborts when the client moves. Whatever the present cluster has granted ends with it. */
  get tenure(): AbortSignal {
    return this.#tenure.signal
  }

  isForeign({ status, header, text }: HttpAnswer): boolean {
    if (this.name === null) return false
    const shown = header(HEADERS.identity)
    if (shown !== null) return shown !== this.name
    // A node without an identity belongs to no cluster that has one.
    return status === 400 && errorOf(status, jsonOf(text))?.facts.field === IF_IDENTITY
  }

  /** For a node that has served this client. One that refuses it may belong to anybody. */
  noteOwn({ header }: HttpAnswer): void {
    this.name ??= header(HEADERS.identity)
    this.#hasOwnResponded = true
  }

  /** No call waits for the check: it goes on trying, and reaches the new cluster after a move. */
  noteForeign(node: KnownNode): void {
    if (this.#isChecking) return
    const check = { probedMs: this.#options.ports.monotonicMs() }
    this.#running = check
    void this.#check(node, check).finally(() => {
      if (this.#running === check) this.#running = null
    })
  }

  /** A check whose probe is overdue has vanished with its request. */
  get #isChecking(): boolean {
    const { ports, tryMs } = this.#options
    if (this.#running === null) return false
    return !ports.isolatesCalls || ports.monotonicMs() - this.#running.probedMs < tryMs + OVERDUE_MS
  }

  async #check(suspect: KnownNode, check: Check): Promise<void> {
    const { roster, warn } = this.#options
    const nodes = [...roster.nodes]
    this.#hasOwnResponded = false
    const responses = await Promise.all(nodes.map((node) => this.#foreignResponseOf(node, check)))
    if (this.#running !== check) return
    const named = responses.filter((response, place) => response !== null && nodes[place]!.given)
    if (!this.#hasOwnResponded && 2 * named.length >= roster.named.length) {
      this.#moveTo(named[0]!.header(HEADERS.identity))
    } else if (!this.#warnedOf.has(suspect.url)) {
      this.#warnedOf.add(suspect.url)
      warn(`has met a node of another cluster at ${suspect.url}, and does not use it`)
    }
  }

  async #foreignResponseOf(node: KnownNode, check: Check): Promise<HttpAnswer | null> {
    const { roster, ports, probe, tryMs } = this.#options
    const isBalanced = node.given && roster.mayBeBalanced
    let missing = isBalanced ? BALANCED_RESPONSES : 1
    const probes = isBalanced ? PROBES_PER_RESPONSE * missing : 1
    for (let left = probes; left >= missing && !this.#hasOwnResponded; left -= 1) {
      check.probedMs = ports.monotonicMs()
      const response = await probe(node, tryMs)
      if (response === null) continue
      if (this.isForeign(response)) missing -= 1
      else if (response.header(HEADERS.identity) !== null) this.#hasOwnResponded = true
      if (missing === 0) return response
    }
    return null
  }

  #moveTo(name: string | null): void {
    const { ports, warn, onMove } = this.#options
    const ended = this.#tenure
    this.name = name
    this.#tenure = sharedController(ports)
    this.#warnedOf.clear()
    onMove()
    warn(
      'finds another cluster at its addresses, or a restored one, and uses it from now on. Its locks, deliveries and cached copies are lost',
    )
    ended.abort(new SekaliError('not_held', 'it belongs to a cluster that has been replaced'))
  }
}
