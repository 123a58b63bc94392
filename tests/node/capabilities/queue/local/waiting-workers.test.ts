// Tests the workers that wait at one node: when requests are lost, and when events come in a snapshot.

import { expect, test } from 'vitest'
import { SekaliError } from '../../../../../client/errors.ts'
import { Finder } from '../../../../../node/capabilities/queue/local/finder.ts'
import { WaitingWorkers } from '../../../../../node/capabilities/queue/local/waiting-workers.ts'
import {
  NOTHING_TAKEN,
  type QueueOp,
  type Taken,
} from '../../../../../node/capabilities/queue/replicated/ops.ts'
import type { AddressedOp } from '../../../../../node/machine/records/contract.ts'
import { FewAtATime } from '../../../../../node/util/few-at-a-time.ts'
import { QueueTrial } from '../replicated/queue-trial.ts'

const NEVER = new Promise<void>(() => {})
const turn = () => new Promise((resolve) => setImmediate(resolve))

interface Request {
  readonly ops: readonly AddressedOp[]
  readonly answer: (answers: readonly unknown[]) => void
  readonly fail: (error: unknown) => void
}

/** One group at one node. The test says which requests reach the log. */
class Bench {
  readonly queue = new QueueTrial()
  readonly requests: Request[] = []
  readonly workers: WaitingWorkers
  events = 0
  readTo = 0
  #takes = 0

  constructor() {
    const page = async ({ after = 0, limit, render }) => {
      const reached = Math.max(after, Math.min(this.events, after + limit))
      this.readTo = reached
      const events = Array.from({ length: reached - after }, (_, place) =>
        render({ bytes: new Uint8Array(8) }, after + place + 1),
      )
      return { events, next: reached < this.events ? reached : null, reached }
    }
    this.workers = new WaitingWorkers({
      number: this.queue.number,
      finder: new Finder(this.queue.group.record, {
        events: { page, dueToMs: 0 },
        reads: new FewAtATime(1),
        onFound() {},
      }),
      machine: this.queue.machine,
      request: (ops) => this.send(ops),
      catchUp: async () => {},
      monotonicMs: () => 0,
      onFault: (error) => {
        throw error
      },
    })
  }

  wanted() {
    this.#takes += 1
    const name = `r${this.#takes}`
    return { attempt: name, request: name, max: 1, ttlMs: 10_000 }
  }

  consume(waitMs: number): Promise<Taken> {
    return this.workers.wait(this.wanted(), [], waitMs, NEVER)
  }

  readonly send = (ops: readonly AddressedOp[]): Promise<readonly unknown[]> =>
    new Promise((answer, fail) => this.requests.push({ ops, answer, fail }))

  /** The next request reaches the log, and its answer comes back. */
  async decide(): Promise<void> {
    const { ops, answer } = this.requests.shift()!
    answer(ops.map(([, op]) => this.queue.ask(op as QueueOp)))
    await turn()
  }
}

test('messages that a refused request told of are told again, though others are on their way', async () => {
  const bench = new Bench()
  bench.events = 3
  const first = bench.consume(1_000)
  await turn()
  const others = [bench.consume(1_000), bench.consume(1_000)]
  await turn()
  expect(bench.requests).toHaveLength(3)

  bench.requests.shift()!.fail(new SekaliError('not_held', 'refused'))
  await expect(first).rejects.toThrow('refused')
  for (let requests = 0; requests < 4; requests += 1) await bench.decide()

  const positions = (await Promise.all(others)).map(({ messages }) => messages[0]![0])
  expect(positions.sort()).toEqual([1, 2])
})

test('a backlog is read one page ahead of the workers', async () => {
  const bench = new Bench()
  bench.events = 10_000

  for (let takes = 0; takes < 5; takes += 1) {
    void bench.consume(1_000)
    await turn()
    await bench.decide()
  }

  expect(bench.readTo).toBe(4_000)
})

test('before a worker goes away without a message, the node looks for events that a snapshot brought', async () => {
  const bench = new Bench()
  expect(await bench.consume(0)).toEqual(NOTHING_TAKEN)

  bench.events = 1
  const taken = bench.consume(0)
  await turn()
  await bench.decide()
  expect((await taken).messages).toEqual([[1, 1]])
})
