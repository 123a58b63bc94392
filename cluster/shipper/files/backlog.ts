// The lines of one file that are read, but wait for a lookup in the cluster. They become items in their order.

import type { Line } from '../lines/line.ts'
import type { SourceItem } from '../outgoing.ts'

/** About what the client holds. In a short outage, these lines survive a file that is emptied. */
const BACKLOG_LINES_MAX = 5_000
const BACKLOG_BYTES_MAX = 4 * 1024 * 1024

export class Backlog {
  readonly #itemsOf: (lines: readonly Line[]) => Promise<SourceItem[]>
  /** They share the next lookup, so that an outage costs them one deadline. */
  #waiting: Line[] = []
  #waitingBytes = 0
  #working: Promise<void> | null = null
  readonly #items: SourceItem[][] = []
  #failure: { readonly error: unknown; isThrown: boolean } | null = null

  constructor(itemsOf: (lines: readonly Line[]) => Promise<SourceItem[]>) {
    this.#itemsOf = itemsOf
  }

  get isWaiting(): boolean {
    return this.#working !== null
  }

  get isFull(): boolean {
    return this.#waiting.length >= BACKLOG_LINES_MAX || this.#waitingBytes >= BACKLOG_BYTES_MAX
  }

  /** After a failure, later lines are dropped. The file is then read again from its checkpoint. */
  add(lines: readonly Line[]): void {
    if (lines.length === 0 || this.#failure !== null) return
    for (const line of lines) {
      this.#waiting.push(line)
      this.#waitingBytes += line.bytes.length
    }
    this.#working ??= Promise.resolve().then(() => this.#work())
  }

  async #work(): Promise<void> {
    try {
      while (this.#waiting.length > 0) {
        const lines = this.#waiting
        this.#waiting = []
        this.#waitingBytes = 0
        this.#items.push(await this.#itemsOf(lines))
      }
    } catch (error) {
      this.#failure = { error, isThrown: false }
    }
    this.#working = null
  }

  /** Resolves when no line waits. */
  async settled(): Promise<void> {
    await this.#working
  }

  take(): SourceItem[] {
    return this.#items.splice(0).flat()
  }

  /** Only once, so that whoever handles the error can still take the items before it. */
  throwIfFailed(): void {
    if (this.#failure === null || this.#failure.isThrown) return
    this.#failure.isThrown = true
    throw this.#failure.error
  }
}
