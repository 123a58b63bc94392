// The chunks of one file that are read, but wait for a lookup in the cluster. They become items in their order.

import type { SourceItem } from '../outgoing.ts'

export class Backlog {
  chunks = 0
  readonly #items: SourceItem[][] = []
  #last: Promise<void> = Promise.resolve()
  #failure: { readonly error: unknown; isThrown: boolean } | null = null

  /** After a failure, later chunks are dropped. The file is then read again from its checkpoint. */
  add(itemsOfChunk: () => Promise<SourceItem[]>): void {
    this.chunks += 1
    this.#last = this.#last.then(async () => {
      try {
        if (this.#failure === null) this.#items.push(await itemsOfChunk())
      } catch (error) {
        this.#failure = { error, isThrown: false }
      }
      this.chunks -= 1
    })
  }

  /** Resolves when no chunk waits. */
  settled(): Promise<void> {
    return this.#last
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
