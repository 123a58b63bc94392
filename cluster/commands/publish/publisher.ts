// Publishes the events of a source through the SDK, and counts the outcomes.
//
// The SDK does the retries and the batches, and it chooses the nodes. This file controls the speed,
// writes the ledger, and counts.

import { SekaliError } from '../../../client/errors.ts'
import type { Published } from '../../../client/sdk/base/outcome.ts'
import type { Sekali } from '../../../client/sekali.ts'
import type { OutgoingEvent, Source, SourceItem } from '../../shipper/outgoing.ts'
import { Latencies } from '../common/latencies.ts'
import type { PublishLedger } from './ledger.ts'

export interface PublisherPorts {
  readonly sekali: Pick<Sekali, 'ready'> & {
    publish(event: OutgoingEvent['event']): Promise<Published>
  }
  readonly ledger: Pick<PublishLedger, 'calling' | 'published' | 'failed'> | null
  /** A clock for measuring. Only differences matter. */
  now(): number
  sleep(ms: number): Promise<void>
  /** The ids are the user's, so a conflict means that an event is lost. */
  readonly failsOnConflict?: boolean
  readonly onSend?: (event: OutgoingEvent['event']) => void
  readonly onStored?: () => void
  readonly onFailure?: ((failure: Failure, isFile: boolean) => void) | undefined
}

export interface Failure {
  readonly place: string
  readonly reason: string
}

export type Tally = Publisher['tally']

const FAILURES_KEPT = 20

export class Publisher {
  readonly tally = {
    /** Accepted events, duplicates, and events that failed after they were sent. */
    sent: 0,
    accepted: 0,
    duplicates: 0,
    /** How many of the duplicates have another content than the stored event. */
    conflicts: 0,
    /** How many of the duplicates may be conflicts, which a node tells only a client that may read. */
    uncompared: 0,
    /** How many of the duplicates have the id of a deleted event. Nodes tell that only to an import. */
    deleted: 0,
    /** How many requests were repeated. */
    retries: 0,
    /** How many events and lines are not stored, or not known to be stored. */
    errors: 0,
    /** The first errors. */
    failures: [] as Failure[],
    /** The time from publishing an event to its outcome. */
    latency: new Latencies(),
  }
  readonly #ports: PublisherPorts
  #underWay = 0
  #onIdle: (() => void) | null = null
  /**
   * An error that has nothing to do with an event, such as a full disk. After it, nothing more is
   * sent.
   */
  #broken: { readonly error: unknown } | null = null

  constructor(ports: PublisherPorts) {
    this.#ports = ports
  }

  /**
   * `rate`: events per second. Null means as fast as possible. Resolves when the outcome of every
   * event is known, or when the publisher has given up.
   */
  async run(source: Source, rate: number | null): Promise<void> {
    const { sekali, now, sleep } = this.#ports
    const startMs = now()
    for await (const item of source) {
      if (item.type !== 'event') {
        if (item.type === 'barrier') await this.#idle()
        if (this.#broken !== null) break
        this.#start(item)
        continue
      }
      await sekali.ready
      const waitMs = rate === null ? 0 : startMs + (1_000 * this.tally.sent) / rate - now()
      if (waitMs > 0) await sleep(waitMs)
      if (this.#broken !== null) break
      this.#start(item)
    }
    await this.#idle()
    if (this.#broken !== null) throw this.#broken.error
  }

  #start(item: SourceItem): void {
    this.#underWay += 1
    this.#handle(item).then(this.#ended, this.#broke)
  }

  readonly #ended = (): void => {
    if (--this.#underWay === 0) this.#onIdle?.()
  }

  readonly #broke = (error: unknown): void => {
    this.#broken ??= { error }
    this.#ended()
  }

  #idle(): Promise<void> {
    return new Promise((resolve) => {
      this.#onIdle = resolve
      if (this.#underWay === 0) resolve()
    })
  }

  async #handle(item: SourceItem): Promise<void> {
    let next: readonly SourceItem[] = []
    if (item.type === 'bad') this.#fail(item.place, item.reason, item.isFile)
    else if (item.type === 'stored') this.tally.duplicates += item.count
    else if (item.type === 'deleted') this.#failAsDeleted(item.place)
    else if (item.type === 'barrier') next = item.next()
    else {
      try {
        const outcome = await this.#publish(item)
        if (!(outcome instanceof SekaliError) && outcome.forgotten) this.#failAsDeleted(item.place)
        if (item.next !== undefined) next = await item.next(outcome)
        else if (outcome instanceof SekaliError) throw outcome
        else if (outcome.conflict && this.#ports.failsOnConflict)
          this.#fail(item.place, discarded(item.event))
      } catch (error) {
        if (!(error instanceof SekaliError)) throw error
        this.#fail(item.place, `${error.code}: ${error.message}`)
      }
    }
    for (const one of next) await this.#handle(one)
  }

  async #publish({ event }: OutgoingEvent): Promise<Published | SekaliError> {
    const { sekali, ledger, now } = this.#ports
    const { tally } = this
    const startMs = now()
    tally.sent += 1
    this.#ports.onSend?.(event)
    const call = ledger?.calling(event) ?? 0
    try {
      const published = await sekali.publish(event)
      ledger?.published(call, published)
      // There is no stored event that this one could differ from.
      if (published.forgotten) delete published.conflict
      this.#ports.onStored?.()
      tally.latency.add(now() - startMs)
      if (published.outcome === 'accepted') tally.accepted += 1
      else tally.duplicates += 1
      if (published.conflict === true) tally.conflicts += 1
      if (published.position === 0 && !published.forgotten) tally.uncompared += 1
      return published
    } catch (error) {
      if (!(error instanceof SekaliError)) throw error
      ledger?.failed(call, error)
      return error
    }
  }

  #failAsDeleted(place: string): void {
    this.tally.deleted += 1
    this.#fail(place, 'it is not stored, because its id belongs to a deleted event')
  }

  #fail(place: string, reason: string, isFile = false): void {
    this.tally.errors += 1
    this.#ports.onFailure?.({ place, reason }, isFile)
    if (this.tally.failures.length < FAILURES_KEPT) this.tally.failures.push({ place, reason })
  }
}

const discarded = ({ topic, event_id }: OutgoingEvent['event']): string =>
  `conflict: it is discarded, because ${topic} has a different event with the id ${JSON.stringify(event_id)}`
