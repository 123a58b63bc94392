// The log of one node. It knows these places, always in this order:
//
//        base         done       applied      commit        last
//   ──────┤────────────┤────────────┤────────────┤────────────┤
//
//   base      the last entry that was deleted from the log
//   done      the last entry that the state machine has finished
//   applied   the last entry that was given to the state machine
//   commit    the last committed entry
//   last      the last entry of the log
//
// `stable` is the last entry that is on the disk. It can be before or after `commit`, but never
// before `applied`.

import { invariant } from './invariant.ts'
import type { Entry, EntryId, Index, Term } from './types.ts'

const ENTRY_OVERHEAD_BYTES = 64

export function entryBytes(entry: Entry): number {
  return entry.data.length + ENTRY_OVERHEAD_BYTES
}

/** The result is above 0 if log `a` is more up to date than log `b` (§5.4.1). */
export function compareLogs(a: EntryId, b: EntryId): number {
  return a.term - b.term || a.index - b.index
}

export class RaftLog {
  #base: EntryId
  /**
   * The first index of each term. So the term of an entry is known while the entry is only
   * on disk.
   */
  #termStarts: EntryId[]
  #entries: Entry[]
  #memoryFirst: Index
  #memoryBytes = 0
  #last: EntryId
  /** Can fall: a new leader may replace entries that were on the disk, but never committed ones. */
  #stable: Index
  /** applied ≤ commit ≤ last */
  #commit: Index
  /**
   * applied ≤ commit, and applied ≤ stable: after a crash, it must be possible to apply them
   * again.
   */
  #applied: Index
  #done: Index
  #uncommittedBytes = 0
  #waitingBytes = 0
  /** The config entries behind the start's checkpoint. Replaced at each change. */
  #configs: readonly Entry[]

  constructor(loaded: {
    base: EntryId
    terms: readonly EntryId[]
    entries: readonly Entry[]
    applied: Index
  }) {
    this.#base = loaded.base
    this.#termStarts = [...loaded.terms]
    this.#entries = [...loaded.entries]
    this.#configs = loaded.entries.filter(({ type }) => type === 'config')
    this.#memoryFirst = loaded.applied + 1
    invariant(
      this.#entries.length === 0 || this.#entries[0]!.index === this.#memoryFirst,
      'the entries to apply again are in memory',
    )
    for (const entry of this.#entries) this.#memoryBytes += entryBytes(entry)
    this.#uncommittedBytes = this.#memoryBytes
    const index = this.#entries.at(-1)?.index ?? loaded.applied
    const term = termAt(this.#termStarts, index) ?? this.#base.term
    this.#last = { index, term }
    this.#stable = index
    this.#commit = loaded.applied
    this.#applied = loaded.applied
    this.#done = loaded.applied
  }

  get base(): EntryId {
    return this.#base
  }
  get last(): EntryId {
    return this.#last
  }
  get firstIndex(): Index {
    return this.#base.index + 1
  }
  get stable(): Index {
    return this.#stable
  }
  get commit(): Index {
    return this.#commit
  }
  get done(): Index {
    return this.#done
  }
  get uncommittedBytes(): number {
    return this.#uncommittedBytes
  }
  get waitingBytes(): number {
    return this.#waitingBytes
  }
  get applied(): Index {
    return this.#applied
  }
  get configs(): readonly Entry[] {
    return this.#configs
  }

  term(index: Index): Term | null {
    if (index === this.#base.index) return this.#base.term
    if (index < this.#base.index || index > this.#last.index) return null
    return termAt(this.#termStarts, index)
  }

  matches(id: EntryId): boolean {
    return this.term(id.index) === id.term
  }

  /** Of the entries that are in memory. */
  bytesFrom(index: Index): number {
    return this.#bytesBetween(index - 1, this.#last.index)
  }

  #bytesBetween(after: Index, to: Index): number {
    let bytes = 0
    for (let i = Math.max(after + 1, this.#memoryFirst); i <= to; i++)
      bytes += entryBytes(this.#at(i))
    return bytes
  }

  markDone(index: Index): void {
    if (index <= this.#done) return
    this.#waitingBytes -= this.#bytesBetween(this.#done, index)
    this.#done = index
  }

  append(entry: Entry): void {
    invariant(entry.index === this.#last.index + 1, 'the log has no holes')
    invariant(entry.term >= this.#last.term, 'terms in the log never fall')
    if (entry.term !== this.#last.term || this.#last.index === this.#base.index)
      this.#termStarts.push({ index: entry.index, term: entry.term })
    this.#entries.push(entry)
    if (entry.type === 'config') this.#configs = [...this.#configs, entry]
    this.#memoryBytes += entryBytes(entry)
    this.#uncommittedBytes += entryBytes(entry)
    this.#last = { index: entry.index, term: entry.term }
  }

  /**
   * Adds the leader's entries, and removes old entries that conflict with them (§5.3). If
   * it has removed some, returns the index before them.
   */
  merge(entries: readonly Entry[]): Index | null {
    let lastKept: Index | null = null
    for (const entry of entries) {
      if (entry.index <= this.#base.index) continue
      const own = this.term(entry.index)
      if (own === entry.term) continue
      if (own !== null) {
        this.#cutFrom(entry.index)
        lastKept = entry.index - 1
      }
      this.append(entry)
    }
    return lastKept
  }

  #cutFrom(index: Index): void {
    invariant(index > this.#commit, 'nothing committed is overwritten')
    const bytes = this.#bytesBetween(index - 1, this.#last.index)
    this.#memoryBytes -= bytes
    this.#uncommittedBytes -= bytes
    this.#entries.length = Math.max(0, index - this.#memoryFirst)
    this.#configs = this.#configs.filter((entry) => entry.index < index)
    this.#memoryFirst = Math.min(this.#memoryFirst, index)
    while (this.#termStarts.length > 0 && this.#termStarts.at(-1)!.index >= index)
      this.#termStarts.pop()
    const term = this.term(index - 1)
    invariant(term !== null, 'the entry before a cut is known')
    this.#last = { index: index - 1, term }
    this.#stable = Math.min(this.#stable, index - 1)
  }

  slice(from: Index, to: Index, bytesMax: number): readonly Entry[] | null {
    if (from < this.#memoryFirst) return null
    const start = from - this.#memoryFirst
    let end = start
    let bytes = 0
    while (end < this.#entries.length && this.#memoryFirst + end <= to) {
      bytes += entryBytes(this.#entries[end]!)
      if (bytes > bytesMax && end > start) break
      end++
    }
    return this.#entries.slice(start, end)
  }

  isInMemory(index: Index): boolean {
    return index >= this.#memoryFirst
  }

  unstable(): readonly Entry[] {
    return this.#entries.slice(this.#stable + 1 - this.#memoryFirst)
  }

  setStable(index: Index): void {
    invariant(index <= this.#last.index, 'stable ≤ last')
    this.#stable = Math.max(this.#stable, index)
  }

  commitTo(index: Index): boolean {
    invariant(index <= this.#last.index, 'commit ≤ last')
    if (index <= this.#commit) return false
    const bytes = this.#bytesBetween(this.#commit, index)
    this.#uncommittedBytes -= bytes
    this.#waitingBytes += bytes
    this.#commit = index
    return true
  }

  /**
   * Returns only entries that are on the disk of this node. In a crash, the state machine can lose
   * its newest changes. Then it needs these entries again.
   */
  takeApplicable(bytesMax: number): readonly Entry[] {
    const to = Math.min(this.#commit, this.#stable)
    if (to <= this.#applied) return []
    const entries = this.slice(this.#applied + 1, to, bytesMax)
    invariant(entries !== null && entries.length > 0, 'entries to apply are in memory')
    this.#applied = entries.at(-1)!.index
    return entries
  }

  /**
   * Removes old entries from memory, but not from the disk. It removes many together, because each
   * removal is slow.
   */
  release(bytesMax: number): void {
    if (this.#memoryBytes <= bytesMax) return
    const upTo = Math.min(this.#done, this.#stable)
    let bytes = this.#memoryBytes
    let count = 0
    while (bytes > bytesMax * 0.75 && this.#memoryFirst + count <= upTo)
      bytes -= entryBytes(this.#entries[count++]!)
    this.#forget(count)
  }

  #forget(count: number): void {
    if (count <= 0) return
    for (const entry of this.#entries.splice(0, count)) this.#memoryBytes -= entryBytes(entry)
    this.#memoryFirst += count
  }

  trimmedTo(first: Index): void {
    const index = first - 1
    if (index <= this.#base.index) return
    const term = this.term(index)
    invariant(term !== null && index <= this.#applied, 'only applied entries are removed')
    // `markDone` must come first, because it reads entries that `#forget` removes from memory.
    this.markDone(index)
    const firstTerm = this.term(first)
    const later = this.#termStarts.filter((start) => start.index > first)
    this.#termStarts = firstTerm === null ? [] : [{ index: first, term: firstTerm }, ...later]
    this.#base = { index, term }
    this.#configs = this.#configs.filter((entry) => entry.index > index)
    this.#forget(first - this.#memoryFirst)
  }

  restore(snapshot: EntryId): void {
    invariant(snapshot.index > this.#commit, 'a snapshot moves commit forward')
    const connects = this.matches(snapshot) && snapshot.index >= this.#memoryFirst - 1
    const kept = connects ? this.#entries.slice(snapshot.index + 1 - this.#memoryFirst) : []
    this.#base = { index: snapshot.index, term: snapshot.term }
    this.#termStarts = []
    this.#entries = []
    this.#configs = []
    this.#memoryBytes = 0
    this.#uncommittedBytes = 0
    this.#memoryFirst = snapshot.index + 1
    this.#last = this.#base
    this.#commit = snapshot.index
    this.#applied = snapshot.index
    this.#done = snapshot.index
    this.#waitingBytes = 0
    for (const entry of kept) this.append(entry)
    // The snapshot replaces the whole log on the disk. The entries after it are now only in memory.
    this.#stable = snapshot.index
  }

  skipTo(index: Index): void {
    invariant(index <= this.#last.index && index >= this.#applied, 'a snapshot within the log')
    this.#uncommittedBytes -= this.#bytesBetween(this.#commit, index)
    this.#commit = Math.max(this.#commit, index)
    this.#applied = index
    this.#done = index
    this.#waitingBytes = this.#bytesBetween(index, this.#commit)
  }

  #at(index: Index): Entry {
    return this.#entries[index - this.#memoryFirst]!
  }
}

export function termAt(termStarts: readonly EntryId[], index: Index): Term | null {
  return termStarts.findLast((start) => start.index <= index)?.term ?? null
}
