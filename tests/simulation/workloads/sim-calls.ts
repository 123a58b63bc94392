// Calls of simulated clients with the SDK's session, through the node's own fence. A client gives up
// an attempt that is slow, and repeats it at any node. The abandoned one may arrive seconds later,
// when the call has long returned.

import { SESSION } from '../../../client/contract/api/preconditions.ts'
import { SekaliError } from '../../../client/errors.ts'
import { mayHaveEffect, meaningOf } from '../../../client/sdk/call/failures.ts'
import { Session } from '../../../client/sdk/call/session.ts'
import { nameHistory } from '../../../node/capabilities/backup/history.ts'
import type { Node, OnGone } from '../../../node/front/api.ts'
import type { Guard } from '../../../node/front/http/env.ts'
import { guardOf, takePreconditions } from '../../../node/front/http/preconditions.ts'
import type { Group } from '../../../node/group/group.ts'
import type { SimNode } from '../world/sim-node.ts'
import { MS, SECOND, type World } from '../world/world.ts'
import type { Connections } from './sim-connections.ts'

const ATTEMPTS_MAX = 10
const PAUSE_US = 50 * MS
const DEADLINE_MS = 3_000
/** The share of attempts that a proxy or a frozen node holds back, and for how long at most. */
const HELD = 0.15
const HELD_US_MAX = 6 * SECOND
/** The share of attempts, beside those, for which the client has little patience. */
const HASTY = 0.5
const HASTY_MS_MAX = 500

export interface Call<Service, Value> {
  /** Calls with the same name share a session. */
  readonly client: string
  readonly send: (service: Service, guard: Guard, onGone: OnGone) => Promise<Value>
  readonly timeMs: number
  /** An attempt has arrived after its call had returned, and was not refused. */
  readonly onLate?: (value: Value) => void
}

export class Calls {
  readonly #world: World
  readonly #nodes: readonly SimNode[]
  readonly #sessions = new Map<string, Session>()
  readonly #apis = new WeakMap<Group, Node>()
  #abandons = false

  constructor(world: World, nodes: readonly SimNode[]) {
    this.#world = world
    this.#nodes = nodes
  }

  /** Before `start` and after `stop`, a call is one attempt without a session. */
  start(): void {
    this.#abandons = true
  }

  stop(): void {
    this.#abandons = false
  }

  /** Null: nobody knows what became of it. */
  async call<Service, Value>(
    connections: Connections<Service>,
    call: Call<Service, Value>,
  ): Promise<Value | SekaliError | null> {
    // A cluster without an identity cannot fence.
    while (this.#abandons && !this.#hasIdentity()) await connections.pause(PAUSE_US)
    if (!this.#abandons) {
      return connections.ask((service, onGone) => call.send(service, [], onGone), call.timeMs)
    }
    const session = this.#sessionOf(call.client)
    const progress = { hasReturned: false }
    for (let attempts = 0; attempts < ATTEMPTS_MAX && this.#abandons; attempts += 1) {
      const sent = session.text
      const answer = await this.#attempt(connections, call, sent, progress)
      if (answer === null || (answer instanceof SekaliError && mayHaveEffect(answer))) {
        session.abandon(sent)
      } else if (answer instanceof SekaliError && answer.facts.field === SESSION) {
        session.noteRefusal(sent, answer.facts.generation)
      } else if (!(answer instanceof SekaliError) || meaningOf(answer) === 'wrong') {
        progress.hasReturned = true
        return answer
      } else await connections.pause(PAUSE_US)
    }
    return null
  }

  #attempt<Service, Value>(
    connections: Connections<Service>,
    { send, timeMs, onLate }: Call<Service, Value>,
    session: string,
    progress: { readonly hasReturned: boolean },
  ): Promise<Value | SekaliError | null> {
    const random = this.#world.streams.calls
    const serve = async (service: Service, onGone: OnGone, running: Group): Promise<Value> => {
      // The final checks need a cluster that nobody writes to.
      if (!this.#abandons) throw new SekaliError('overloaded', 'the run is over')
      const isLate = progress.hasReturned
      const incoming = { url: `/?${SESSION}=${session}` } as Parameters<typeof takePreconditions>[0]
      const guard = await guardOf(this.#apiOf(running), takePreconditions(incoming, true))
      const value = await send(service, guard, onGone)
      if (isLate) onLate?.(value)
      return value
    }
    const heldUs = random.chance(HELD) ? random.below(HELD_US_MAX) : 0
    const patienceMs = heldUs > 0 || random.chance(HASTY) ? random.between(1, HASTY_MS_MAX) : timeMs
    return connections.ask(serve, patienceMs, random.pick(this.#nodes), heldUs)
  }

  #hasIdentity(): boolean {
    const apis = this.#nodes.flatMap(({ running }) => (running ? [this.#apiOf(running)] : []))
    return apis.some(({ backend }) => backend.standing().identity !== null)
  }

  /** As much of a node as the fence needs. Its leader gives the cluster an identity. */
  #apiOf(running: Group): Node {
    const known = this.#apis.get(running)
    if (known !== undefined) return known
    const api = {
      backend: running.backend,
      monotonicMs: () => this.#world.nowMs,
      publishDeadlineMs: DEADLINE_MS,
      random: () => this.#world.streams.calls.float(),
    } as Node
    nameHistory(api)
    this.#apis.set(running, api)
    return api
  }

  #sessionOf(client: string): Session {
    const randomFill = (bytes: Uint8Array) =>
      bytes.set(bytes.map(() => this.#world.streams.calls.below(256)))
    const session = this.#sessions.get(client) ?? new Session({ randomFill })
    this.#sessions.set(client, session)
    return session
  }
}
