// Takes the outbox as soon as no other process has it. Until then, calls wait in their order.

import { OutboxError } from '../base/outcome.ts'
import type { Connection } from '../call/connection.ts'
import type { Span } from '../call/span.ts'
import { type FileSettings, OutboxFile } from './file.ts'

const POLL_MS = 100
const AFTER_FAILURE_MS = 10_000

interface Waiter {
  readonly span: Span
  readonly begin: (file: OutboxFile) => void
  readonly reject: (error: unknown) => void
}

export class Opener {
  file: OutboxFile | null = null
  readonly #name: string
  readonly #connection: Connection
  readonly #onOpen: (file: OutboxFile) => void
  readonly #waiters = new Set<Waiter>()
  #attempt: Promise<void> | null = null
  /** Cancels the next attempt, for which no call waits. */
  #cancelIdle: (() => void) | undefined
  #warning = ''
  /** The error of the last attempt. Null if that has met another process. */
  #failure: unknown = null
  #isClosed = false
  #closed: Promise<void> | null = null

  constructor(name: string, connection: Connection, onOpen: (file: OutboxFile) => void) {
    this.#name = name
    this.#connection = connection
    this.#onOpen = onOpen
    this.#begin()
  }

  /** The span ends only the wait for another process. So even a call without time keeps its events. */
  whenOpen<Result>(span: Span, use: (file: OutboxFile) => Promise<Result>): Promise<Result> {
    if (this.file !== null) return use(this.file)
    if (this.#isClosed && this.#attempt === null) {
      return Promise.reject(this.#failure ?? this.#inUse())
    }
    const { promise, resolve, reject } = Promise.withResolvers<Result>()
    this.#waiters.add({ span, reject, begin: (file) => void use(file).then(resolve, reject) })
    this.#begin()
    return promise
  }

  /** Resolves when the last attempt has ended. The file stays open. */
  async stop(): Promise<void> {
    this.#isClosed = true
    this.#cancelIdle?.()
    await this.#attempt
  }

  close(): Promise<void> {
    this.#closed ??= this.#close()
    return this.#closed
  }

  async #close(): Promise<void> {
    await this.stop()
    await this.file?.close().catch((error) => {
      this.#warn(`may have lost the events in its outbox ${this.#name}: ${error.message}`)
    })
  }

  #begin(): void {
    this.#cancelIdle?.()
    this.#attempt ??= this.#open()
  }

  async #open(): Promise<void> {
    const { ports } = this.#connection
    const { outbox: settings } = ports as { readonly outbox?: Partial<FileSettings> }
    this.#failure = null
    try {
      let file = await OutboxFile.open(this.#name, settings)
      while (file === null && this.#keepsWaiting()) {
        await new Promise<void>((resolve) => ports.after(POLL_MS, resolve))
        file = await OutboxFile.open(this.#name, settings)
      }
      if (file !== null) this.#opened(file)
      else this.#beginWhenIdle(POLL_MS)
    } catch (error) {
      this.#failure = error
      this.#warn(`cannot open its outbox: ${(error as Error).message}`)
      for (const { reject } of this.#waiters) reject(error)
      this.#waiters.clear()
      // The search for damage reads the whole file, so only a call repeats it.
      if (!(error instanceof OutboxError)) this.#beginWhenIdle(AFTER_FAILURE_MS)
    }
    this.#attempt = null
  }

  #beginWhenIdle(ms: number): void {
    if (!this.#isClosed)
      this.#cancelIdle = this.#connection.ports.whenIdle?.(ms, () => this.#begin())
  }

  #opened(file: OutboxFile): void {
    if (this.#warning !== '') this.#warn(`has taken its outbox ${this.#name}`)
    this.file = file
    this.#onOpen(file)
    for (const { begin } of this.#waiters) begin(file)
    this.#waiters.clear()
  }

  /** Ends the waits whose time is over. Returns true if others are left. */
  #keepsWaiting(): boolean {
    this.#warn(`waits for its outbox: ${this.#inUse().message}`)
    for (const waiter of this.#waiters) {
      try {
        waiter.span.throwIfAborted()
        if (waiter.span.leftMs() <= 0 || this.#isClosed) throw this.#inUse()
      } catch (error) {
        this.#waiters.delete(waiter)
        waiter.reject(error)
      }
    }
    return this.#waiters.size > 0
  }

  #inUse(): OutboxError {
    return new OutboxError('outbox_in_use', `${this.#name} is in use by another process or client`)
  }

  #warn(text: string): void {
    if (text !== this.#warning) this.#connection.warn(text)
    this.#warning = text
  }
}
