// Writes the requests of clients into the log and waits for their answers. The services of locks,
// the queue and the cache extend this class.

import { SekaliError } from '../../../client/errors.ts'
import type { Node, OnGone } from '../api.ts'
import type { Guard } from './env.ts'

export type ServiceNode = Pick<Node, 'backend' | 'monotonicMs' | 'publishDeadlineMs' | 'random'>

export class RecordsService<Op, State extends object, Of extends ServiceNode = ServiceNode> {
  readonly machine: State
  protected readonly node: Of
  readonly #capability: string
  readonly #startId: string
  #requests = 0

  constructor(capability: string, kind: new (...parts: never) => State, node: Of) {
    this.#capability = capability
    this.machine = node.backend.machine(kind)
    this.node = node
    this.#startId = Math.floor(node.random() * Number.MAX_SAFE_INTEGER).toString(36)
  }

  /** Returns the name for a new request. No other request ever gets the same name. */
  protected newRequest(): string {
    this.#requests += 1
    return `${this.node.backend.standing().nodeId}-${this.#startId}-${this.#requests}`
  }

  protected deadline(): number {
    return this.node.monotonicMs() + this.node.publishDeadlineMs
  }

  protected async ask<Answer>(op: Op, guard: Guard = []): Promise<Answer> {
    const ops = [...guard, [this.#capability, op] as const]
    return (await this.node.backend.request(ops, this.deadline())).at(-1) as Answer
  }

  protected waitFor<Found>(key: string, endMs: number, look: () => Found | null) {
    return this.node.backend.waitFor(this.#capability, key, endMs, look)
  }

  /**
   * Runs `work`, which gives the client something, such as a lock. If the client disconnects before
   * it gets the answer, `withdraw` takes the lock back. It also does if `authorize` then throws,
   * because the client has lost its right while it waited.
   */
  protected async withdrawIfLost<Result>(
    withdraw: Op,
    onGone: OnGone,
    work: (gone: Promise<'gone'>) => Promise<Result>,
    authorize?: () => void,
  ): Promise<Result> {
    const undo = () => void this.ask(withdraw).catch(() => null)
    const { promise: gone, resolve: leave } = Promise.withResolvers<'gone'>()
    const working = work(gone)
    onGone(() => {
      leave('gone')
      // Call undo() even after an error. Otherwise, the client could still get the lock later.
      working.then(undo, undo)
    })
    let isGranted = false
    try {
      const result = await working
      isGranted = true
      authorize?.()
      return result
    } catch (error) {
      if (isGranted || (error instanceof SekaliError && error.code === 'outcome_unknown')) undo()
      throw error
    }
  }
}
