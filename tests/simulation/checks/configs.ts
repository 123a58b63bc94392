// The config in force at each entry that was ever written or sent, derived from the entries alone.
//
// An index and a term name one entry behind one other entry (I3), so they also name its config. A
// leader may send an entry that never reaches its own disk, so messages are read, too.

import type {
  Entry,
  EntryId,
  NodeId,
  StoreId,
  Term,
  WireMessage,
} from '../../../raft/core/types.ts'
import { ORIGIN } from '../../../raft/core/types.ts'
import type { LogWrite } from '../../../raft/ports.ts'
import { keyOf, type Memories } from './memory.ts'
import type { Observed, Observer } from './observer.ts'

export interface Config extends EntryId {
  readonly voters: readonly NodeId[]
  /** Empty for the founders. */
  readonly stores: ReadonlyMap<NodeId, StoreId>
  readonly previous: Config | null
  /** The names by which it differs from the previous config. */
  readonly added: readonly NodeId[]
  readonly removed: readonly NodeId[]
  /** The names that it gives another store than the previous config entry did. */
  readonly renewed: readonly NodeId[]
}

export const changesVoters = ({ added, removed }: Config): boolean =>
  added.length + removed.length > 0

export const isMajorityOf = (voters: readonly NodeId[], has: (id: NodeId) => boolean): boolean =>
  voters.filter(has).length > voters.length / 2

export class Configs implements Observer {
  /** In the order in which they were first seen. */
  readonly all: Config[]
  /** The last one that any node has applied. */
  committed: Config
  readonly #memories: Memories
  readonly #inForce = new Map<number, Config>()
  lastApplied: EntryId = ORIGIN

  constructor(founders: readonly NodeId[], memories: Memories) {
    this.#memories = memories
    const stores = new Map()
    const same = { added: [], removed: [], renewed: [] }
    this.committed = { ...ORIGIN, voters: founders, stores, previous: null, ...same }
    this.all = [this.committed]
    this.#inForce.set(keyOf(ORIGIN), this.committed)
  }

  /** Null for an entry that exists only in its leader's memory. */
  at(entry: EntryId): Config | null {
    return this.#inForce.get(keyOf(entry)) ?? null
  }

  /** The committed config, and those that may still be committed. */
  get live(): readonly Config[] {
    const { index, term } = this.lastApplied
    const open = this.all.filter((config) => config.index > index && config.term >= term)
    return [this.committed, ...open]
  }

  isVoter(id: NodeId): boolean {
    return this.live.some(({ voters }) => voters.includes(id))
  }

  writing({ id }: Observed, { entries, checkpoint, base }: LogWrite): void {
    if (entries.length === 0) return
    const index = entries[0]!.index - 1
    const term: Term | null = base ? checkpoint!.term : this.#memories.of(id).termAt(index)
    if (term !== null) this.#learn({ index, term }, entries)
  }

  sent(_: Observed, message: WireMessage): void {
    if (message.type === 'Append') this.#learn(message.prev, message.entries)
  }

  applied(_: Observed, entries: readonly Entry[]): void {
    const last = entries.at(-1)!
    if (last.index <= this.lastApplied.index) return
    this.lastApplied = last
    this.committed = this.at(last) ?? this.committed
  }

  #learn(before: EntryId, entries: readonly Entry[]): void {
    let config = this.at(before)
    if (config === null) return
    for (const entry of entries) {
      config = this.at(entry) ?? (entry.type === 'config' ? this.#read(entry, config) : config)
      this.#inForce.set(keyOf(entry), config)
    }
  }

  #read({ index, term, data }: Entry, previous: Config): Config {
    const pairs = Buffer.from(data)
      .toString()
      .matchAll(/(\S+) (\S+)/g)
    const stores = new Map(Array.from(pairs, ([, node, store]) => [node!, store!]))
    const voters = [...stores.keys()].sort()
    const added = voters.filter((id) => !previous.voters.includes(id))
    const removed = previous.voters.filter((id) => !stores.has(id))
    const renewed = voters.filter(
      (id) => (previous.stores.get(id) ?? stores.get(id)) !== stores.get(id),
    )
    const config = { index, term, voters, stores, previous, added, removed, renewed }
    this.all.push(config)
    return config
  }
}
