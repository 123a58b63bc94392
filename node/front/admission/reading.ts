// Converts request bodies, such as JSON text, into data for the routes. Large bodies are converted
// in another thread, because the node must not stop its other work for so long.

import { extname } from 'node:path'
import { Worker } from 'node:worker_threads'
import type { ErrorCode } from '../../../client/contract/api/error-codes.ts'
import { type ErrorFacts, SekaliError } from '../../../client/errors.ts'
import type { Turns } from './turns.ts'

export const READ_HERE_BYTES_MAX = 64 * 1024

/** `read` may run in another thread, so it must not use variables that the main thread changes. */
export interface Reader<Options, Result> {
  /** Always `import.meta.url`. With this address, another thread can import the reader. */
  readonly module: string
  readonly name: string
  readonly read: (body: Uint8Array, options: Options) => Result
}

export interface Task {
  readonly id: number
  readonly module: string
  readonly name: string
  readonly body: Uint8Array
  readonly options: unknown
}

export type Done = { readonly id: number } & (
  | { readonly result: unknown }
  | { readonly refusal: Refusal }
  | { readonly fault: unknown }
)

export interface Refusal {
  readonly code: ErrorCode
  readonly message: string
  readonly facts: ErrorFacts
}

export class Reading {
  readonly #turns: Pick<Turns, 'run'>
  readonly #tasks = new Map<number, (done: Done) => void>()
  readonly #workerData: { readonly isSteady: boolean }
  #thread: Worker | null = null
  #lastId = 0

  /** `isSteady`: its thread does the same work again and again. */
  constructor(turns: Pick<Turns, 'run'>, workerData = { isSteady: false }) {
    this.#workerData = workerData
    this.#turns = turns
  }

  read<Options, Result>(
    reader: Reader<Options, Result>,
    body: Uint8Array,
    options: Options,
  ): Promise<Result> {
    return body.length > READ_HERE_BYTES_MAX
      ? this.readElsewhere(reader, body, options)
      : this.#turns.run(() => reader.read(body, options))
  }

  async close(): Promise<void> {
    await this.#thread?.terminate()
  }

  /** Also for a small body that is known to cost much. */
  readElsewhere<Options, Result>(
    { module, name }: Reader<Options, Result>,
    bytes: Uint8Array,
    options: Options,
  ): Promise<Result> {
    this.#thread ??= this.#start()
    const id = ++this.#lastId
    // A body that has grown fills more than half of its buffer. Others may be slices of a pool.
    const sharesItsBuffer = 2 * bytes.length <= bytes.buffer.byteLength
    const body = sharesItsBuffer ? new Uint8Array(bytes) : bytes
    const task: Task = { id, module, name, body, options }
    return new Promise((resolve, reject) => {
      this.#tasks.set(id, (done) => {
        if ('result' in done) resolve(done.result as Result)
        else if ('fault' in done) reject(done.fault)
        else reject(new SekaliError(done.refusal.code, done.refusal.message, done.refusal.facts))
      })
      this.#thread!.postMessage(task, [body.buffer as ArrayBuffer])
    })
  }

  #start(): Worker {
    const file = `./reading-thread${extname(import.meta.url)}`
    const thread = new Worker(new URL(file, import.meta.url), { workerData: this.#workerData })
    thread.unref()
    thread.on('message', (done: Done) => {
      const settle = this.#tasks.get(done.id)
      this.#tasks.delete(done.id)
      settle?.(done)
    })
    thread.on('error', (fault) => this.#threadEnded(fault))
    thread.on('exit', () => this.#threadEnded(new Error('the thread that reads bodies has ended')))
    return thread
  }

  #threadEnded(fault: unknown): void {
    this.#thread = null
    const tasks = [...this.#tasks]
    this.#tasks.clear()
    for (const [id, settle] of tasks) settle({ id, fault })
  }
}
