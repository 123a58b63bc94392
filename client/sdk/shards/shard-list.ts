// The shards that one client uses, and which of them a name belongs to. Each shard has a client of its
// own here, because it is a whole cluster.

import { type Shard, Shards } from '../../contract/api/shards.ts'
import { SekaliError } from '../../errors.ts'
import type { CallOptions, Connection } from '../call/connection.ts'
import { rosterSchema } from '../call/discovery.ts'
import { isElsewhere } from '../call/failures.ts'
import { Span } from '../call/span.ts'
import { isTimeout, notStored, Tries } from '../call/tries.ts'
import type { Lock } from '../locks/locks.ts'
import type { ShardClient } from './shard-client.ts'

/** Once a shard has answered, the first call waits no longer than this for the others. */
const LEARN_MS_MAX = 3_000

interface Learning {
  readonly map: Promise<Shards>
  readonly spans: readonly Span[]
  readonly tries: Tries
  waiting: number
}

export interface OneShard {
  readonly client: ShardClient
  readonly connection: Connection
}

export class ShardList {
  readonly all: readonly OneShard[]
  readonly #connection: Connection
  #map: Shards | null = null
  #learning: Learning | null = null

  /** `connection` sends nothing. It gives the calls their deadlines. */
  constructor(all: readonly OneShard[], connection: Connection) {
    this.all = all
    this.#connection = connection
  }

  /** The history of each shard, in their order. */
  get history(): string {
    return this.all.map(({ client }) => client.history).join()
  }

  /** Asks the nodes once who they are. Rejects if a list of nodes is in the wrong place. */
  async map(time: Span | CallOptions): Promise<Shards> {
    if (this.#map !== null) return this.#map
    const span = time instanceof Span ? time : this.#connection.span(time)
    const learning = this.#learning ?? this.#learn(span)
    this.#learning = this.#connection.host.shared(learning)
    learning.waiting += 1
    try {
      this.#map = await span.wait(learning.map)
      return this.#map
    } catch (error) {
      span.throwIfAborted()
      throw isTimeout(error) ? notStored(learning.tries.attempts) : error
    } finally {
      learning.waiting -= 1
      if (learning.waiting === 0) {
        for (const own of learning.spans) own.abort(new Error('nobody waits for this request'))
        this.#learning = null
      }
    }
  }

  /** The nodes are asked again before the next call. */
  forget(): void {
    this.#map = null
  }

  /** Makes a call about this name at its shard. `call` gets the options with the time that is left. */
  at<Result, Options extends CallOptions>(
    name: string,
    options: Options,
    call: (client: ShardClient, options: Options) => Promise<Result>,
  ): Promise<Result> {
    const isKnown = this.#map !== null
    const span = this.#connection.span(options)
    return this.atAll(name, span, ([first]) =>
      call(first!.client, isKnown ? options : { ...options, deadlineMs: span.leftMs() }),
    )
  }

  /** Makes a call with all shards that can have this name or pattern. */
  async atAll<Result>(
    name: string,
    span: Span,
    call: (shards: readonly (OneShard & { readonly shard: number })[]) => Promise<Result>,
  ): Promise<Result> {
    const there = async (): Promise<Result> => {
      const home = (await this.map(span)).of(name)
      const numbers = home === null ? [...this.all.keys()] : [home]
      return call(numbers.map((shard) => ({ ...this.all[shard]!, shard })))
    }
    try {
      return await there()
    } catch (error) {
      if (!isElsewhere(error)) throw error
      this.forget() // An operator has changed SHARD_PLACES.
      return there()
    }
  }

  /** Throws if this lock cannot protect the name, because they are in two shards. */
  async needTogether(
    lock: Pick<Lock, 'resource'>,
    name: string,
    time: Span | CallOptions,
    index?: number,
  ): Promise<void> {
    const map = await this.map(time)
    const shard = map.of(name)
    if (map.of(lock.resource) === shard || shard === null) return
    const detail = `the lock ${lock.resource} is in another shard than ${name}. Names with the same first level are together: orders.eu and the lock orders/17`
    throw new SekaliError('other_shard', detail, { shard, ...(index !== undefined && { index }) })
  }

  /** It goes on as long as any call waits for it. `first`: the span of the call that begins it. */
  #learn(first: Span): Learning {
    const tries = new Tries()
    const spans = this.all.map(({ connection }) => {
      const span = connection.spanUntilClosed()
      span.outages = first.outages
      span.outlastsRefusals = first.outlastsRefusals
      return span
    })
    const asked = this.all.map(({ connection }, shard) =>
      connection.ask('GET /cluster', rosterSchema, {
        span: spans[shard]!,
        ...(shard === 0 && { tries }),
      }),
    )
    const patience = new Span(this.#connection.ports, Math.min(LEARN_MS_MAX, first.leftMs() / 3))
    const learn = async (): Promise<Shards> => {
      await Promise.any(asked).catch(() => asked[0])
      const waits = asked.map((one) => patience.wait(one, Math.max(0, patience.leftMs())))
      return this.#mapOf(await Promise.allSettled(waits))
    }
    return { map: learn(), spans, tries, waiting: 0 }
  }

  #mapOf(answers: readonly PromiseSettledResult<{ readonly shard: Shard }>[]): Shards {
    const places: Record<string, number> = {}
    for (const [number, answer] of answers.entries()) {
      if (answer.status === 'rejected') continue
      const { shard } = answer.value
      if (shard.number !== number || shard.of !== this.all.length) {
        const { url } = this.all[number]!.connection.caller.roster.nodes[0]!
        throw new RangeError(
          `${url}: this is shard ${shard.number} of ${shard.of}, not ${number} of ${this.all.length}. The option shards needs the nodes of every shard, in their order`,
        )
      }
      Object.assign(places, shard.places)
    }
    return new Shards({ of: this.all.length, places })
  }
}
