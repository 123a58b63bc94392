// Orders the calls of LevelDB so that no compaction keeps two versions of a key. LevelDB 1.20 may split
// them over two tables, and then read the older one, or drop the deletion that hides it (google/leveldb#320).
//
// A compaction keeps an older version only for a snapshot from before the newer one. To reach a table, the
// newer one needs two calls: its write, and another write or a flush, which replaces the memtable.
//
// Keeps: a snapshot overlaps either no write, or one write and no flush. Calls begin in their order.

/** A read holds a snapshot until it ends. A flush is any compactRange(), and nothing waits for its end. */
export type CallKind = 'read' | 'write' | 'flush' | 'close'

type Counts = Record<CallKind, number>

export class SnapshotGate {
  readonly #running: Counts = { read: 0, write: 0, flush: 0, close: 0 }
  /** For each open snapshot, the calls that have run beside it. */
  readonly #overlaps = new Set<Counts>()
  readonly #waiting: { readonly kind: CallKind; readonly begin: () => void }[] = []

  /** Makes the call before it returns, unless it must wait. */
  run<T>(kind: CallKind, call: () => T | Promise<T>): Promise<T> {
    if (this.#waiting.length === 0 && this.#mayBegin(kind)) return this.#begin(kind, call)
    return new Promise((resolve) => {
      this.#waiting.push({ kind, begin: () => resolve(this.#begin(kind, call)) })
    })
  }

  #mayBegin(kind: CallKind): boolean {
    if (kind === 'read') return isHarmless(this.#running)
    for (const overlap of this.#overlaps)
      if (!isHarmless({ ...overlap, [kind]: overlap[kind] + 1 })) return false
    return true
  }

  async #begin<T>(kind: CallKind, call: () => T | Promise<T>): Promise<T> {
    const own = { ...this.#running }
    if (kind === 'read') this.#overlaps.add(own)
    else for (const overlap of this.#overlaps) overlap[kind] += 1
    this.#running[kind] += 1
    try {
      return await call()
    } finally {
      this.#running[kind] -= 1
      this.#overlaps.delete(own)
      while (this.#waiting.length > 0 && this.#mayBegin(this.#waiting[0]!.kind))
        this.#waiting.shift()!.begin()
    }
  }
}

const isHarmless = ({ write, flush }: Counts): boolean => write === 0 || write + flush === 1
