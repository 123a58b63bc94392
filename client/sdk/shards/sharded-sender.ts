// Publishes to several shards. It sends each event to its own shard, and returns the results in the
// order of the events.

import { SekaliError } from '../../errors.ts'
import type { EncodedEvent } from '../base/encode.ts'
import { PublishError, type Published } from '../base/outcome.ts'
import type { Span } from '../call/span.ts'
import type { Lock } from '../locks/locks.ts'
import { Sender, type SenderOptions } from '../publish/sender.ts'
import { isElsewhere, type ShardList } from './shard-list.ts'

/** Some events of a call that went to the same shard. */
interface Failure {
  readonly error: PublishError
  /** Their places in the list of the call. */
  readonly places: readonly number[]
}

export class ShardedSender {
  readonly #shards: ShardList
  readonly #senders: readonly Sender[]
  readonly #ifHeld: Lock | undefined

  constructor(shards: ShardList, options: SenderOptions, ifHeld?: Lock) {
    this.#shards = shards
    this.#senders = shards.all.map(({ connection }) => new Sender(connection, options))
    this.#ifHeld = ifHeld
  }

  keepOrder(): void {
    for (const sender of this.#senders) sender.keepOrder()
  }

  /** Like Sender.send. If a shard fails, the events of the others may be stored all the same. */
  async send(events: readonly EncodedEvent[], span: Span): Promise<Published[]> {
    if (this.#ifHeld !== undefined) {
      for (const [index, { topic }] of events.entries()) {
        await this.#shards.needTogether(this.#ifHeld, topic, span, index)
      }
    }
    const results: (Published | null)[] = events.map(() => null)
    const send = (places: readonly number[]) => this.#sendEach(events, places, results, span)
    let failures = await send([...events.keys()])
    const moved = failures.filter(({ error }) => isElsewhere(error))
    if (moved.length > 0) {
      this.#shards.forget() // An operator has changed SHARD_PLACES.
      const again = await send(moved.flatMap(({ places }) => places))
      failures = [...failures.filter((failure) => !moved.includes(failure)), ...again]
    }
    const [worst] = failures.sort((a, b) => severity(b.error) - severity(a.error))
    if (worst === undefined) return results as Published[]
    const { error, places } = worst
    throw this.#errorOf(error.cause, places[error.facts.index ?? 0]!, events, results)
  }

  /** Sends the events at these places, and notes their results. */
  async #sendEach(
    events: readonly EncodedEvent[],
    places: readonly number[],
    results: (Published | null)[],
    span: Span,
  ): Promise<Failure[]> {
    const map = await this.#shards.map(span).catch((error) => {
      throw error instanceof SekaliError ? this.#errorOf(error, 0, events, results) : error
    })
    const byShard: number[][] = this.#senders.map(() => [])
    for (const place of places) byShard[map.of(events[place]!.topic) ?? 0]!.push(place)
    const failures: Failure[] = []
    const send = async (own: readonly number[], shard: number): Promise<void> => {
      if (own.length === 0) return
      const part = own.map((place) => events[place]!)
      let found: readonly (Published | null)[]
      try {
        found = await this.#senders[shard]!.send(part, span)
      } catch (error) {
        if (!(error instanceof PublishError)) throw error
        found = error.results
        failures.push({ error, places: own })
      }
      for (const [i, place] of own.entries()) results[place] = found[i]!
    }
    await Promise.all(byShard.map(send))
    return failures
  }

  #errorOf(
    cause: unknown,
    index: number,
    events: readonly EncodedEvent[],
    results: readonly (Published | null)[],
  ): PublishError {
    const { payloads } = this.#shards.all[0]!.connection
    const parsed = events.map(({ json }) => payloads.parseEvent(json))
    return new PublishError(cause as SekaliError, index, parsed, results)
  }
}

/** Whoever gets the error must publish again if this can help any of the events. */
function severity({ code, retryable }: PublishError): number {
  if (code === 'outcome_unknown') return 2
  return retryable ? 1 : 0
}
