// Where the lines of a command go, and what its client may ask there.

import { hash } from 'node:crypto'
import { hostname } from 'node:os'
import path from 'node:path'
import type { TimeOptions } from '../../../client/contract/logs/log-time.ts'
import { SekaliError } from '../../../client/errors.ts'
import { CommandError } from '../../commands/common/args.ts'
import type { RawLine } from '../../commands/input/lines.ts'
import { Findings } from './findings.ts'
import { LineIds } from './line.ts'
import { type Checkpoint, LineEvents, type LineOptions } from './line-events.ts'
import { refusesLookups } from './other-ids.ts'
import { type LineClient, LineStore } from './stored-lines.ts'

export const DEFAULT_TOPIC = 'logs'
/** For a question that nothing has to wait for. */
const GLANCE = { deadlineMs: 5_000 }

export interface DestinationOptions {
  /** Null if the user has named none. */
  readonly topic: string | null
  readonly source: string
  /** A name from the user. It replaces the inode number in the ids. */
  readonly fileId: string | null
  /** Null if there is no cluster to ask. It must give payloads as text. */
  readonly sekali?: LineClient | null
  /** The lines get the ids of `ship` (line.ts). */
  readonly isShip?: boolean | undefined
  /** What the command does with the state directory, if it does not both read and write it. */
  readonly state?: 'unused' | 'readOnly' | undefined
  /** Globs. */
  readonly exclude?: readonly string[] | undefined
  /** The addresses of the cluster. */
  readonly nodes?: string
  /** For what the user should know. It must leave out repeats. */
  readonly tell: (text: string) => void
}

export interface Input
  extends Pick<
    LineOptions,
    'topic' | 'fileId' | 'isFile' | 'newFrom' | 'resumed' | 'origin' | 'ifConflict'
  > {
  /** For messages. */
  readonly name: string
  readonly isLive: boolean
  readonly writtenMs?: () => number
}

export class Destination {
  readonly options: DestinationOptions
  readonly findings = new Findings()
  /** The command has several files, or may find several. */
  readonly hasMany: boolean
  /** The lines are not parsed, which only `publish` can do without. */
  readonly isBare: boolean
  readonly nodesHash: string
  /** The cluster's history in which this run has made or verified each. A rotation in an outage then needs no lookup. */
  readonly trusted = new WeakMap<Checkpoint, string>()
  readonly #times: TimeOptions | undefined
  readonly #stores = new Map<string, LineStore | null>()
  readonly #firstPages = new Map<string, Promise<{ events: unknown[] }> | undefined>()

  constructor(options: DestinationOptions, times: TimeOptions | undefined, hasMany: boolean) {
    this.options = options
    this.#times = times
    this.hasMany = hasMany
    this.isBare = times === undefined
    this.nodesHash = hash('sha256', options.nodes ?? '').slice(0, 32)
  }

  get writesState(): boolean {
    return this.options.state === undefined
  }

  /** It changes when a response shows that the cluster was restored. */
  get history(): string {
    return this.options.sekali?.history ?? ''
  }

  /** Any response shows the history, so this looks up an arbitrary id of each topic, which reaches each shard in use. */
  refreshHistory(signal: AbortSignal): void {
    const ids = [...this.#stores].flatMap(([topic, store]) =>
      store ? { topic, event_id: '-' } : [],
    )
    // The caller repeats it, and the client itself warns of an outage.
    if (ids.length > 0) this.options.sekali?.seen(ids, { ...GLANCE, signal }).catch(() => {})
  }

  async eventsOf({ name, isLive, writtenMs, origin, ...input }: Input): Promise<LineEvents> {
    const { source, tell, sekali } = this.options
    const { findings, hasMany, isBare } = this
    const times = this.#times && { ...this.#times, isLive, writtenMs, isFormatOptional: hasMany }
    const store = isBare ? this.#unchecked(input.topic) : await this.#store(input.topic)
    await this.#needRead(input.topic)
    if (times && sekali && !store) {
      tell(
        `this client may not read ${input.topic}, so each line of a stack trace is an event of its own`,
      )
    }
    return new LineEvents({
      ...{ ...input, source, tell, times, findings, store },
      label: hasMany ? `${name}: ` : '',
      origin: isBare ? {} : { ...(source === '' && { host: hostname() }), ...origin },
      joins: times !== undefined && (store !== null || !sekali),
    })
  }

  /** `ship` ends at its start if it may not read. The topics of pods are checked as their files are found. */
  async checkRights(paths: readonly string[]): Promise<void> {
    const { topic } = this.options
    const areOfPods = paths.some((one) => /\/log\/(?:pods|containers)\b/.test(path.resolve(one)))
    if (topic !== null || !areOfPods) await this.#needRead(topic ?? DEFAULT_TOPIC)
  }

  async #needRead(topic: string): Promise<void> {
    if (!this.options.isShip || !this.options.sekali || (await this.#store(topic))) return
    // The right may be granted while the command runs.
    this.#stores.delete(topic)
    throw new CommandError(
      `this client needs the right read for ${topic}, to see which lines are stored. Grant it, or send the file once with \`publish --lines\``,
    )
  }

  /** Only a client that may read can verify a checkpoint, and bare lines must also work without lookups. */
  async makesCheckpoints(topic: string): Promise<boolean> {
    return !this.isBare && (await this.#store(topic)) !== null
  }

  /** Any of them. Undefined if this client cannot know. */
  async has(topic: string, ...ids: string[]): Promise<boolean | undefined> {
    return (await (await this.#store(topic))?.positionsOf(ids))?.some(Boolean)
  }

  /** Retention or an erasure has taken all events of the topic up to this position. */
  async forgottenTo(topic: string): Promise<number> {
    return (await this.#unchecked(topic)?.firstPage())?.forgotten_to ?? 0
  }

  /** When this was first asked. True if the cluster does not say. */
  async hadEvents(topic: string): Promise<boolean> {
    if (!this.options.sekali) return false
    if (!this.#firstPages.has(topic))
      this.#firstPages.set(topic, this.#unchecked(topic)?.firstPage(GLANCE))
    return (await this.#firstPages.get(topic)?.catch(() => null))?.events.length !== 0
  }

  /** The source of the event that this first line has. Null without an event, and undefined if that is not known. */
  async sourceOf(
    topic: string,
    fileId: string,
    first: RawLine,
  ): Promise<string | null | undefined> {
    return (await this.#store(topic))?.sourceOf(new LineIds(fileId).both(first))
  }

  async #store(topic: string): Promise<LineStore | null> {
    if (!this.#stores.has(topic)) {
      const store = this.#unchecked(topic)
      this.#stores.set(topic, store && (await this.#mayRead(store)) ? store : null)
    }
    return this.#stores.get(topic)!
  }

  /** Bare lines need no lookups, so they also pass a proxy that refuses them. */
  async #mayRead(store: LineStore): Promise<boolean> {
    try {
      return await store.mayRead()
    } catch (error) {
      const mayDoWithout = this.isBare && error instanceof SekaliError
      if (mayDoWithout && (await refusesLookups(store, error))) return false
      throw error
    }
  }

  #unchecked(topic: string): LineStore | null {
    const { sekali, isShip = false } = this.options
    return sekali ? new LineStore(sekali, topic, isShip) : null
  }
}
