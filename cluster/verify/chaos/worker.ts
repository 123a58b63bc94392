// A worker of a chaos run. It gets messages from the queue with the SDK, as a normal program does,
// and publishes one result for each message.
//
// The SDK sends requests by itself, and repeats them. So this file looks at each request on its way
// to a node, and tells the recorder what the worker got and reported.

import { randomUUID } from 'node:crypto'
import { setTimeout as sleep } from 'node:timers/promises'
import {
  type AckRequest,
  ackAnswerSchema,
  groupsAnswerSchema,
} from '../../../client/contract/api/queue.ts'
import { systemPorts } from '../../../client/sdk/call/ports.ts'
import type { HttpAnswer, HttpRequest, Transport } from '../../../client/sdk/platform/transport.ts'
import type { WorkerCalls as Worker } from '../../../client/sdk/work/worker.ts'
import { Sekali } from '../../../client/sekali.ts'
import { answerOf, type NodeClient } from '../../commands/common/node-client.ts'
import { holdsWithin } from '../../commands/common/poll.ts'
import { QUIET } from '../ledger/quiet.ts'
import { sentEvent } from '../ledger/wire.ts'
import { learned } from './clients.ts'
import { escalate, isBug } from './harness-error.ts'
import type { Recorder } from './recorder.ts'

/** About half of the events. The results have another topic. */
const TOPIC = 'shop.**'
const OPTIONS = {
  concurrency: 64,
  // Shorter than many faults, so that other workers take over.
  timeoutSeconds: 2,
  // No message may be dead in the end.
  ...{ maxDeliveries: 1_000, retrySeconds: [1] },
}
/** The longest work on one message. So when a fault begins, there is always unfinished work. */
const WORK_MS_MAX = 500
/** How often a worker stands still before it reports a result. Then its report comes too late. */
const FROZEN_SHARE = 0.003
const FROZEN_MS_MAX = 5_000
const LATE_MS_MAX = 10_000
const DONE_MS_MAX = 60_000
const LOOK_EVERY_MS = 200

const givenSchema = ackAnswerSchema.pick({ messages: true, token: true })

export class ChaosWorker {
  readonly #sekali: Sekali
  readonly #worker: Worker
  readonly #transport: Transport
  readonly #recorder: Recorder
  #frozen: Promise<void> | null = null

  constructor(urls: readonly string[], recorder: Recorder) {
    const ports = systemPorts()
    const { transport } = ports
    this.#transport = transport
    this.#recorder = recorder
    const observed: Transport = {
      request: (url, request) => this.#request(url, request),
      close: () => transport.close(),
    }
    this.#sekali = new Sekali({ nodes: urls, ...QUIET }, { ...ports, transport: observed })
    // Faults make messages fail all the time.
    const onError = (error: unknown): void => {
      if (isBug(error)) escalate(error)
    }
    const options = { ...OPTIONS, onError }
    this.#worker = this.#sekali.work(TOPIC, options, async ({ position }) => {
      await sleep(Math.random() * WORK_MS_MAX)
      return { topic: 'results', event_id: randomUUID(), payload: { position } }
    })
  }

  /** Rejects if the worker had already ended because of an error. */
  async close(): Promise<void> {
    await this.#sekali.close()
    await this.#worker.ended
  }

  async #request(url: string, request: HttpRequest): Promise<HttpAnswer> {
    const isObserved = request.method === 'POST' && request.path.startsWith('/queue/')
    if (!isObserved) return this.#transport.request(url, request)
    // The SDK takes every rejection for a failure of the network.
    const sent = await this.#observe(url, request).catch(escalate)
    if (sent.status === 'rejected') throw sent.reason
    return sent.value
  }

  async #observe(url: string, request: HttpRequest): Promise<PromiseSettledResult<HttpAnswer>> {
    const { topic, token, positions, publish } = JSON.parse(request.body!) as AckRequest
    let { signal } = request
    if (publish !== undefined && Math.random() < FROZEN_SHARE) this.#freeze()
    if (this.#frozen !== null) {
      await this.#frozen
      // It is too late for this report, and the SDK would cancel it. It is sent all the same,
      // because the nodes must refuse it.
      if (publish !== undefined) signal = AbortSignal.timeout(LATE_MS_MAX)
    }
    const sending = this.#transport.request(url, { ...request, signal })
    if (publish !== undefined) {
      const done = { token: token!, positions: positions! }
      const events = publish.map(sentEvent)
      const call = this.#recorder.call('work', { type: 'publish', events, done })
      this.#recorder.return(call, await learned(sending.then(answerOf), publish, null))
    }
    const [sent] = await Promise.allSettled([sending])
    if (sent.status === 'rejected') return sent
    const { body } = answerOf(sent.value)
    const { messages = [], token: next } = givenSchema.safeParse(body).data ?? {}
    if (next !== undefined) this.#recorder.taken({ topic, token: next, messages })
    return sent
  }

  #freeze(): void {
    this.#frozen ??= sleep(Math.random() * FROZEN_MS_MAX).then(() => {
      this.#frozen = null
    })
  }
}

/** Waits until the workers have finished all messages, or for DONE_MS_MAX. The ledger finds the rest. */
export async function untilDone(nodes: readonly NodeClient[]): Promise<void> {
  const path = `/queue/groups?topic=${encodeURIComponent(TOPIC)}`
  const isDone = async (): Promise<boolean> => {
    for (const node of nodes) {
      const get = (what: string) => node.request('GET', what).catch(() => null)
      // A node that lags lacks the last messages.
      if ((await get('/stats?consistency=linearizable'))?.status !== 200) continue
      const answer = await get(path)
      const [group] = groupsAnswerSchema.safeParse(answer?.body).data?.groups ?? []
      if (group !== undefined && group.waiting + group.held + group.retrying === 0) return true
    }
    return false
  }
  await holdsWithin(DONE_MS_MAX, isDone, LOOK_EVERY_MS)
}
