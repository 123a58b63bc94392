// The disk of the queue of publishes. Some of its events have no call that waits for them: an earlier
// process has left them, or their call has given up. The backlog of their shard sends these orphans.

import { SekaliError } from '../../errors.ts'
import { type EncodedEvent, withFixedTime } from '../base/encode.ts'
import { warn } from '../base/guarded.ts'
import { PublishError } from '../base/outcome.ts'
import type { Span } from '../call/span.ts'
import type { Added, Keeper, KeeperOptions, KeptEvent, ShardMap } from '../publish/keeper.ts'
import { Backlog } from './backlog.ts'
import type { OutboxFile } from './file.ts'
import type { Numbered } from './lines.ts'
import { NumberSet } from './number-set.ts'
import { Opener } from './opener.ts'

/** While `onRefused` is busy with so many events, further ones go to the file of refused events. */
const REPORTS_MAX = 1_000
const MAP_PAUSE_MS = 100
/** For the part that is on its way. Docker kills a process ten seconds after SIGTERM. */
const CLOSE_WAIT_MS = 8_000

export class Outbox implements Keeper {
  readonly #options: KeeperOptions
  readonly #opener: Opener
  readonly #backlogs: readonly Backlog[]
  readonly #closing = new AbortController()
  readonly #span: Span
  #orphans = new NumberSet()
  /** Refused orphans by their number. They stay in the file until the program has taken them. */
  readonly #reports = new Map<number, Promise<void>>()
  /** By which the backlogs have skipped the events of other shards. */
  #map: ShardMap | null = null
  /** For flush(). It settles when no orphan is left, or when none is sent any more. */
  #drained: PromiseWithResolvers<void> | null = null
  #failure: { readonly error: unknown } | null = null
  #closed: Promise<void> | null = null

  constructor(options: KeeperOptions) {
    const { connection, routes } = options
    const deadlineMs = Number.POSITIVE_INFINITY
    const { outbox: settings } = connection.ports as { outbox?: { partEventsMax?: number } }
    this.#options = options
    this.#span = connection.span({ deadlineMs, signal: this.#closing.signal })
    // Like that of a worker, the loop goes on if `onRetry` throws.
    this.#span.outages = connection.caller.outages
    this.#backlogs = routes.senders.map(
      (sender, shard) =>
        new Backlog(
          sender,
          {
            span: this.#span,
            read: (from, count) => this.#read(shard, from, count),
            remove: (events) => void this.remove(events),
            refuse: (event, error) => this.#refuse(event, error),
            hasMoved: (event) => this.#hasMoved(event, shard),
            warn: connection.warn,
            fail: (error) => this.#fail(error),
          },
          settings?.partEventsMax,
        ),
    )
    this.#opener = new Opener(options.file, connection, (file) => {
      file.onFailure = ({ message }) => {
        const effect = 'the next start may send the events of calls that fail from now on'
        connection.warn(`cannot write to its outbox, and ${effect}: ${message}`)
      }
      this.#orphans = file.kept.copy()
      if (this.#orphans.size > 0) this.#rewindAll(0)
    })
  }

  get #file(): OutboxFile {
    return this.#opener.file!
  }

  add(events: readonly EncodedEvent[], span: Span): Promise<Added> {
    // A delay must not begin anew after an outage. Only such a resend relies on this machine's clock.
    const nowMs = this.#options.connection.ports.wallMs()
    const fixed = events.map((event) => withFixedTime(event, nowMs))
    return this.#opener.whenOpen(span, async (file) => ({
      number: file.nextNumber,
      events: events.length === 0 ? [] : await file.add(fixed),
    }))
  }

  remove(events: readonly KeptEvent[]): Promise<unknown> {
    for (const { number } of events) this.#orphans.delete(number)
    if (this.#orphans.size === 0) this.#drained?.resolve()
    if (this.#orphans.size === 0) this.#drained = null
    return this.#file.remove(events)
  }

  adopt(numbers: readonly number[], shard?: number): void {
    if (numbers.length === 0) return
    for (const number of numbers) this.#orphans.add(number)
    if (shard === undefined) this.#rewindAll(numbers[0]!)
    else this.#backlogs[shard]!.rewind(numbers[0]!)
  }

  async report(events: readonly KeptEvent[], error: SekaliError, index: number): Promise<void> {
    const { connection, onRefused } = this.#options
    if (onRefused !== undefined && this.#reports.size < REPORTS_MAX) {
      try {
        const parsed = events.map(({ json }) => connection.payloads.parseEvent(json))
        const results = events.map(() => null)
        await onRefused(new PublishError(error, index, parsed, results))
        return
      } catch (thrown) {
        warn('onRefused has failed', thrown)
      }
    }
    await this.#file.addRefused(events)
    const { topic, eventId } = events[index]!
    const what = `the event ${eventId} in ${topic} from its outbox to ${this.#file.refusedPath}`
    connection.warn(`has moved ${what}, because of ${error.code}: ${error.message}`)
  }

  async flush(): Promise<void> {
    await this.#opener.whenOpen(this.#options.connection.span(), async () => {})
    if (this.#orphans.size > 0 && !this.#closing.signal.aborted) {
      if (this.#failure !== null) throw this.#failure.error
      this.#drained ??= Promise.withResolvers()
      await this.#drained.promise
    }
    if (this.#orphans.size > 0 && this.#closing.signal.aborted) {
      // An uncaught error ends the process, so the file is closed first.
      await this.#opener.close()
      throw new Error('this client is closed, and events stay in its outbox until the next start')
    }
    // The program may exit now, so the removals must be on disk.
    await this.#file.remove([])
  }

  /** The next start sends what is left. */
  close(): Promise<void> {
    this.#closed ??= this.#close()
    return this.#closed
  }

  /** If it cut off the part that is on its way, each short run would send the same one again. */
  async #close(): Promise<void> {
    await this.#opener.stop()
    const finished = Promise.all(this.#backlogs.map((backlog) => backlog.finish()))
    const reported = finished.then(() => Promise.all(this.#reports.values()))
    await this.#span.wait(reported, CLOSE_WAIT_MS).catch(() => {})
    this.#closing.abort()
    // A part may need several requests, and what the first ones have stored must leave the file.
    await finished
    const { size } = this.#orphans
    const { connection, file } = this.#options
    const left = size === 1 ? '1 event' : `${size} events`
    if (size > 0) connection.warn(`leaves ${left} in its outbox ${file} until the next start`)
    this.#drained?.resolve()
    await this.#opener.close()
  }

  #rewindAll(number: number): void {
    for (const backlog of this.#backlogs) backlog.rewind(number)
  }

  async #read(shard: number, from: number, count: number) {
    this.#span.throwIfAborted()
    const isWanted = (number: number) => this.#orphans.has(number) && !this.#reports.has(number)
    const map = await this.#currentMap()
    const { events, next } = await this.#file.read(from, count, isWanted)
    return {
      events: events.map(keptEventOf).filter(({ topic }) => (map.of(topic) ?? 0) === shard),
      next: this.#orphans.size === 0 ? Number.POSITIVE_INFINITY : next,
    }
  }

  async #currentMap(): Promise<ShardMap> {
    const map = await this.#askForMap()
    if (this.#map !== null && map !== this.#map) this.#rewindAll(0)
    this.#map = map
    return map
  }

  async #askForMap(): Promise<ShardMap> {
    const span = this.#span.child()
    span.outlastsRefusals = true
    for (;;) {
      try {
        return await this.#options.routes.map(span)
      } catch (error) {
        // If a call has asked first, the backlog shares its question, which a refusal ends.
        if (!(error instanceof SekaliError)) throw error
        await span.sleep(MAP_PAUSE_MS)
      }
    }
  }

  async #hasMoved({ topic }: KeptEvent, shard: number): Promise<boolean> {
    this.#options.routes.forget()
    return ((await this.#currentMap()).of(topic) ?? 0) !== shard
  }

  /** The backlog does not wait for `onRefused`, which may publish, and would then wait for the backlog. */
  async #refuse(event: KeptEvent, error: SekaliError): Promise<void> {
    const remove = (): void => {
      this.#reports.delete(event.number)
      if (!this.#closing.signal.aborted) void this.remove([event])
    }
    const reported = this.report([event], error, 0).then(remove, (cause) => this.#fail(cause))
    this.#reports.set(event.number, reported)
    if (this.#reports.size > REPORTS_MAX) await reported
  }

  #fail(error: unknown): void {
    const { connection } = this.#options
    // Once the client is closing, close() ends the wait of flush().
    if (connection.isClosed || this.#failure !== null) return
    if (!connection.isAborted) {
      connection.warn(`leaves events in its outbox until the next start: ${error}`)
    }
    this.#failure = { error }
    this.#drained?.reject(error)
  }
}

function keptEventOf({ number, json }: Numbered): KeptEvent {
  const { topic, event_id: eventId } = JSON.parse(json) as { topic: string; event_id: string }
  return { number, topic, eventId, json, bytes: Buffer.byteLength(json) }
}
