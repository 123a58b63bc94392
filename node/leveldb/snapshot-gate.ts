// Orders the calls of LevelDB so that no compaction keeps two versions of a key. LevelDB 1.20 may split
// them over two tables, and then read the older one, or drop the deletion that hides it (google/leveldb#320).
//
// A compaction keeps an older version only for a snapshot from before the newer one. To reach a table, the
// newer one needs two changes: its write, and another write or a flush, which replaces the memtable.
//
// Keeps: a snapshot overlaps at most one change. Changes run one at a time, in their order, so a read never
// waits, even while LevelDB stalls a write.

export class SnapshotGate {
  /** The open snapshots, and whether a change has run beside each. */
  readonly #reads = new Set<{ hasOverlapped: boolean }>()
  readonly #waiting: (() => void)[] = []
  #isChanging = false

  /** For a call that holds a snapshot until it ends. Makes the call before it returns. */
  async read<T>(call: () => T | Promise<T>): Promise<T> {
    const read = { hasOverlapped: this.#isChanging }
    this.#reads.add(read)
    try {
      return await call()
    } finally {
      this.#reads.delete(read)
      this.#beginNext()
    }
  }

  /** For a call that may write to the memtable or replace it. Makes the call before it returns, unless it must wait. */
  change<T>(call: () => T | Promise<T>): Promise<T> {
    return new Promise((resolve) => {
      this.#waiting.push(() => resolve(this.#run(call)))
      this.#beginNext()
    })
  }

  #beginNext(): void {
    if (this.#isChanging || this.#waiting.length === 0) return
    for (const read of this.#reads) if (read.hasOverlapped) return
    this.#waiting.shift()!()
  }

  async #run<T>(call: () => T | Promise<T>): Promise<T> {
    this.#isChanging = true
    for (const read of this.#reads) read.hasOverlapped = true
    try {
      return await call()
    } finally {
      this.#isChanging = false
      this.#beginNext()
    }
  }
}
