// The one path of all publishes. The events of a call are written to the outbox, if there is one, and
// then go to the sender of their shard.
//
// With `inOrder`, calls reach the senders in their order, however long each has waited for the disk or
// for the map of shards. A call that ends before that leaves its events to the outbox in the same order.

import { SekaliError } from '../../errors.ts'
import type { EncodedEvent } from '../base/encode.ts'
import type { Published } from '../base/outcome.ts'
import type { Connection } from '../call/connection.ts'
import { isElsewhere } from '../call/failures.ts'
import type { Turns } from '../call/host.ts'
import type { Span } from '../call/span.ts'
import type { Keeper, KeeperOptions, Routes, ShardMap } from './keeper.ts'
import type { PendingPublish } from './pending-publish.ts'
import { type Condition, type FailedPart, PublishCall, type Terms } from './publish-call.ts'
import { Sender } from './sender.ts'

interface Shards extends Pick<Routes, 'map' | 'forget'> {
  readonly all: readonly { readonly connection: Connection }[]
  needTogether(lock: Condition, name: string, span: Span, index: number): Promise<void>
}

interface QueueOptions extends Pick<KeeperOptions, 'onRefused'> {
  readonly inOrder: boolean
  readonly outbox: string | undefined
}

const ONE_SHARD: ShardMap = { of: () => 0 }

export class PublishQueue {
  readonly #connection: Connection
  readonly #shards: Shards | null
  readonly #senders: readonly Sender[]
  readonly #loading: Promise<Keeper> | null = null
  #outbox: Keeper | null = null
  #isOrdered = false
  /** Set if the calls are ordered, and cannot share a sender's queue. */
  #turns: Turns | null = null
  /** Resolves when all calls so far have reached their senders or the backlog. */
  #admitted: Promise<void> = Promise.resolve()

  constructor(connection: Connection, shards: Shards | null, options: QueueOptions) {
    this.#connection = connection
    this.#shards = shards
    this.#senders = (shards?.all ?? [{ connection }]).map((one) => new Sender(one.connection))
    if (options.inOrder) this.#keepOrder()
    if (options.outbox !== undefined) this.#loading = this.#load(options.outbox, options)
    this.#loading?.catch(() => {}) // each publish reports this error itself
  }

  #keepOrder(): void {
    this.#isOrdered = true
    for (const sender of this.#senders) sender.isOrdered = true
    const all = this.#shards?.all ?? [{ connection: this.#connection }]
    this.#turns = this.#connection.host.turns(() => {
      for (const { connection } of all) connection.caller.wire.fence()
    })
  }

  /** Rejects with a PublishError, an OutboxError, or the reason of a signal of the span. */
  send(events: readonly EncodedEvent[], span: Span, terms: Terms): Promise<Published[]> {
    const isDirect = this.#loading === null && this.#shards === null
    const send = (own: Span): Promise<Published[]> =>
      isDirect ? this.#sendDirectly(events, own, terms) : this.#send(events, own, terms)
    return this.#turns === null ? send(span) : this.#turns.take(span, send)
  }

  /** Without an outbox and shards, a call has nothing to wait for. Most calls come here, so it allocates little. */
  #sendDirectly(events: readonly EncodedEvent[], span: Span, terms: Terms): Promise<Published[]> {
    return new Promise<Published[]>((resolve) => {
      const onEnd = (publish: PendingPublish): void =>
        resolve(publish.failure === null ? publish.results : this.#failed(publish, terms))
      this.#senders[0]!.send({ events, span, ifHeld: terms.ifHeld?.token, onEnd })
    })
  }

  async #failed({ given, results, failure }: PendingPublish, terms: Terms): Promise<never> {
    const call = new PublishCall(given.events, given.span, terms)
    for (const [place, result] of results.entries()) call.results[place] = result
    call.failed.push({ ...failure!, places: [...given.events.keys()].slice(results.length) })
    throw call.errorOf(this.#connection.payloads)
  }

  async #send(events: readonly EncodedEvent[], span: Span, terms: Terms): Promise<Published[]> {
    const call = new PublishCall(events, span, terms)
    await this.#admit(call, [...events.keys()])
    if (call.failed.length === 0) return call.results as Published[]
    if (call.isKept) await this.#settleRefusals(call)
    throw call.errorOf(this.#connection.payloads)
  }

  /** Resolves when the outbox has sent the events for which no call waits. */
  async flush(): Promise<void> {
    await this.#admitted
    await (await this.#loading)?.flush()
  }

  async close(): Promise<void> {
    const outbox = await this.#loading?.catch(() => null)
    await outbox?.close()
  }

  async #load(file: string, { onRefused }: QueueOptions): Promise<Keeper> {
    const { Outbox } = await import('#outbox')
    const routes: Routes = {
      senders: this.#senders,
      map: (span) => this.#shards?.map(span) ?? ONE_SHARD,
      forget: () => this.#shards?.forget(),
    }
    this.#outbox = new Outbox({ file, connection: this.#connection, routes, onRefused })
    return this.#outbox
  }

  async #admit(call: PublishCall, places: readonly number[]): Promise<void> {
    const earlier = this.#admitted
    const turn = Promise.withResolvers<void>()
    if (this.#isOrdered && this.#turns === null) this.#admitted = earlier.then(() => turn.promise)
    let sent: Promise<readonly number[]> | undefined
    try {
      if (this.#loading !== null && (this.#isOrdered || call.mayOutlast)) {
        call.added = await (await this.#loading).add(call.mayOutlast ? call.events : [], call.span)
      }
      const map = await this.#mapFor(call, places, earlier)
      if (map === null) return
      await earlier
      sent = this.#sendParts(call, map, places, this.#shards !== null)
    } finally {
      turn.resolve()
    }
    const moved = await sent
    if (moved.length === 0) return
    this.#shards!.forget() // An operator has changed SHARD_PLACES.
    const map = await this.#mapFor(call, moved)
    if (map !== null) await this.#sendParts(call, map, moved, false)
  }

  /** Resolves with null if the call has failed. */
  async #mapFor(
    call: PublishCall,
    places: readonly number[],
    earlier?: Promise<void>,
  ): Promise<ShardMap | null> {
    const { events, span, ifHeld } = call
    if (this.#shards === null) return ONE_SHARD
    try {
      for (const place of ifHeld === undefined ? [] : places) {
        await this.#shards.needTogether(ifHeld!, events[place]!.topic, span, place)
      }
      return await this.#shards.map(span)
    } catch (error) {
      const index = error instanceof SekaliError ? places.indexOf(error.facts.index ?? -1) : -1
      call.failed.push({ error, index: index === -1 ? null : index, places })
      if (call.isKept) this.#adoptAfter(earlier ?? Promise.resolve(), numbersOf(call, places))
      return null
    }
  }

  /** It gets only numbers, so the events need no memory while an earlier call waits. */
  #adoptAfter(earlier: Promise<void>, numbers: readonly number[]): void {
    void earlier.then(() => this.#outbox!.adopt(numbers))
  }

  /** Resolves with the places of the events that belong to another shard by now, if they `mayMove`. */
  async #sendParts(
    call: PublishCall,
    map: ShardMap,
    places: readonly number[],
    mayMove: boolean,
  ): Promise<readonly number[]> {
    const byShard: number[][] = this.#senders.map(() => [])
    for (const place of places) byShard[map.of(call.events[place]!.topic) ?? 0]!.push(place)
    const sent = byShard.map((own, shard) =>
      own.length === 0 ? [] : this.#sendPart(call, shard, own, mayMove),
    )
    return (await Promise.all(sent)).flat()
  }

  #sendPart(
    call: PublishCall,
    shard: number,
    places: readonly number[],
    mayMove: boolean,
  ): Promise<readonly number[]> {
    return new Promise((resolve) => {
      const onEnd = ({ results, failure }: PendingPublish): void => {
        for (const [at, result] of results.entries()) call.results[places[at]!] = result
        if (call.isKept) void this.#outbox!.remove(call.keptAt(places.slice(0, results.length)))
        const open = places.slice(results.length)
        const hasMoved = mayMove && isElsewhere(failure?.error)
        if (failure !== null && !hasMoved) this.#fail(call, { ...failure, places: open }, shard)
        resolve(hasMoved ? open : [])
      }
      this.#senders[shard]!.send({
        events: places.map((place) => call.events[place]!),
        span: call.span,
        ifHeld: call.ifHeld?.token,
        number: call.added?.number ?? 0,
        isKept: call.isKept,
        onEnd,
      })
    })
  }

  /** If one event of a list is refused, the cluster gets none of the rest. */
  #fail(call: PublishCall, part: FailedPart, shard: number): void {
    call.failed.push(part)
    if (!call.isKept) return
    if (!call.isRefused(part)) {
      this.#outbox!.adopt(numbersOf(call, part.places), shard)
      return
    }
    // If a crash lost the removal, the rest would be stored after newer events.
    this.#senders[shard]!.waitFor(this.#outbox!.remove(call.keptAt(part.places)))
  }

  /** If the call's error says that the outbox keeps its events, the refused ones must be told otherwise. */
  async #settleRefusals(call: PublishCall): Promise<void> {
    const outbox = this.#outbox!
    const refused = call.failed.filter((part) => call.isRefused(part))
    if (refused.length > 0) await outbox.remove([])
    if (refused.length === call.failed.length) return
    for (const { error, index, places } of refused) {
      await outbox.report(call.keptAt(places), error as SekaliError, index ?? 0)
    }
  }
}

function numbersOf(call: PublishCall, places: readonly number[]): number[] {
  return call.keptAt(places).map(({ number }) => number)
}
