// The requests of a worker that depend on the state of its group, or on the release of the node.
//
// A worker creates its group only when it starts. A group that it created again later would have the
// default settings, and deliver all history once more.

import {
  type ConsumeAnswer,
  type ConsumeRequest,
  consumeAnswerSchema,
  type Group,
  type NackRequest,
  nackAnswerSchema,
} from '../../contract/api/queue.ts'
import { SekaliError } from '../../errors.ts'
import type { Connection, RequestOptions } from '../call/connection.ts'
import type { Span } from '../call/span.ts'
import { type GroupNames, readGroup, setUpGroup } from './set-up.ts'
import type { WorkOptions } from './work-options.ts'

/** After this time, the nodes may have been upgraded. */
const OLD_NODE_MS = 60_000
/** For so long, a delivery or a read of the group counts as current. */
const FRESH_MS = 1_000
const LOOK_MS_MAX = 3_000

export class Membership {
  readonly #connection: Connection
  readonly #names: GroupNames
  #hasJoined = false
  #oldUntilMs = Number.NEGATIVE_INFINITY
  #seen: { readonly atMs: number; readonly group: Promise<Group | 'removed' | 'unknown'> } | null =
    null

  constructor(connection: Connection, names: GroupNames) {
    this.#connection = connection
    this.#names = names
  }

  /** Without settings, the first consume creates the group. */
  async join(options: WorkOptions, span: Span): Promise<void> {
    const { start, order, perKey, maxDeliveries, retrySeconds } = options
    if ((start ?? order ?? perKey ?? maxDeliveries ?? retrySeconds) === undefined) return
    await setUpGroup(this.#connection, this.#names, options, span)
    this.#hasJoined = true
  }

  async consume(
    wanted: Omit<ConsumeRequest, keyof GroupNames>,
    options: RequestOptions & { readonly span: Span },
  ): Promise<ConsumeAnswer> {
    const connection = this.#connection
    const ask = (more?: object): Promise<ConsumeAnswer> => {
      const body = { ...this.#names, ...wanted, ...more }
      return connection.ask('POST /queue/consume', consumeAnswerSchema, { ...options, body })
    }
    if (!this.#hasJoined) {
      this.#hasJoined = true
      return ask()
    }
    if (connection.ports.monotonicMs() >= this.#oldUntilMs) {
      try {
        return await ask({ create_group: false })
      } catch (error) {
        if (!refuses(error, 'create_group')) throw error
        this.#oldUntilMs = connection.ports.monotonicMs() + OLD_NODE_MS
      }
    }
    await readGroup(connection, this.#names, options.span)
    return ask()
  }

  /** Until all nodes know the mode `later`, it becomes `retry`, and `onCounted` gets the cause. */
  async nack(
    how: Omit<NackRequest, keyof GroupNames>,
    onCounted: (error: SekaliError) => void,
  ): Promise<void> {
    const body = { ...this.#names, ...how }
    try {
      await this.#connection.ask('POST /queue/nack', nackAnswerSchema, { body, final: 'upgrading' })
    } catch (cause) {
      const isUpgrading = cause instanceof SekaliError && cause.code === 'upgrading'
      if (how.mode !== 'later' || !(isUpgrading || refuses(cause, 'mode'))) throw cause
      await this.nack({ ...how, mode: 'retry' }, onCounted)
      const detail = 'RetryLater counts as a failure until all nodes are upgraded'
      onCounted(new SekaliError('upgrading', detail, {}, { cause }))
    }
  }

  async isRemoved(): Promise<boolean> {
    return (await this.#look()) === 'removed'
  }

  /**
   * True if a message that has waited in this process must not begin: its group is paused or removed,
   * or its delivery has left the window of the rate, which has admitted others in its place.
   */
  async isStale(waitedMs: number): Promise<boolean> {
    if (waitedMs <= FRESH_MS) return false
    const group = await this.#look()
    if (typeof group === 'string') return group === 'removed'
    return group.paused || waitedMs > 1_000 * (group.rate?.seconds ?? Number.POSITIVE_INFINITY)
  }

  #look(): Promise<Group | 'removed' | 'unknown'> {
    const atMs = this.#connection.ports.monotonicMs()
    if (this.#seen !== null && atMs - this.#seen.atMs < FRESH_MS) return this.#seen.group
    const span = this.#connection.span({ deadlineMs: LOOK_MS_MAX })
    const group = readGroup(this.#connection, this.#names, span).catch((error) =>
      error?.code === 'group_not_found' ? 'removed' : 'unknown',
    )
    this.#seen = { atMs, group }
    return group
  }
}

function refuses(error: unknown, field: string): boolean {
  return (
    error instanceof SekaliError && error.code === 'invalid_request' && error.facts.field === field
  )
}
