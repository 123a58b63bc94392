// Works on messages that are in several shards, or whose results are. Each shard that can have the
// topic gets a worker of its own.

import type { Shards } from '../../contract/api/shards.ts'
import { checked } from '../base/options.ts'
import type { PayloadJson } from '../base/payload.ts'
import { persistently } from '../call/persistently.ts'
import type { Span } from '../call/span.ts'
import type { OtherShards } from '../work/results.ts'
import { withTimeLimit } from '../work/time-limit.ts'
import { Worker, type WorkerCalls } from '../work/work.ts'
import { type KeyedHandler, WORK_OPTIONS, type WorkOptions, warning } from '../work/work-options.ts'
import type { ShardList } from './shard-list.ts'
import { Turns } from './turns.ts'

export interface Work {
  readonly topic: string
  readonly options: WorkOptions
  readonly handler: KeyedHandler
  readonly payloads: PayloadJson | undefined
  readonly publish: OtherShards['publish']
  readonly makeId: () => string
  /** Ends with the client. */
  readonly span: (signal: AbortSignal) => Span
}

export class ShardedWorker implements WorkerCalls {
  readonly ended: Promise<void>
  readonly #stopping = new AbortController()
  #workers: readonly Worker[] = []

  constructor(shards: ShardList, work: Work) {
    const options = checked('work()', work.options, WORK_OPTIONS)
    this.ended = this.#run(shards, { ...work, options })
    this.ended.catch(() => {}) // onError reports it, too
  }

  async stop(): Promise<void> {
    this.#stopping.abort(new Error('the worker stops'))
    await Promise.all(this.#workers.map((worker) => worker.stop()))
    await this.ended.catch(() => {})
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.stop()
  }

  async #run(shards: ShardList, work: Work): Promise<void> {
    const { signal } = this.#stopping
    let map: Shards
    try {
      map = await persistently(work.span(signal), () => shards.map())
    } catch (error) {
      if (signal.aborted) return
      throw told(error, work)
    }
    if (signal.aborted) return
    const { topic } = work
    const { maxSeconds, ...options } = work.options
    const home = map.of(topic)
    const numbers = home === null ? [...shards.all.keys()] : [home]
    if (numbers.length > 1 && typeof options.start === 'number' && options.start > 0) {
      const error = new RangeError(
        `start is ${options.start}, but positions of different shards cannot be compared. Create the group in each shard first, with sekali.shards[number].work()`,
      )
      throw told(error, work)
    }
    const { ports } = shards.all[0]!.connection
    const turns = new Turns(options.concurrency ?? 1, ports)
    // The time of a handler begins with its turn, and the turn ends with that time.
    const limited = withTimeLimit(work.handler, maxSeconds, ports)
    this.#workers = numbers.map((own) => {
      const { connection } = shards.all[own]!
      const connectionOf = async (name: string) => {
        const shard = (await shards.map()).of(name) ?? own
        return shard === own ? null : shards.all[shard]!.connection
      }
      const others = { own, connectionOf, publish: work.publish }
      const handler = turns.share(limited)
      return new Worker(connection, work.makeId, topic, options, handler, others, work.payloads)
    })
    try {
      await Promise.all(this.#workers.map(({ ended }) => ended))
    } finally {
      for (const worker of this.#workers) void worker.stop()
    }
  }
}

function told(error: unknown, { topic, options }: Work): unknown {
  const { onError = warning(topic, options.group) } = options
  onError(error)
  return error
}
