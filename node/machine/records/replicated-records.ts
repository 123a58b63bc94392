// Applies log entries to the locks, the queue and the cache. The leader also writes the time into
// the log, so that a lock ends at the same log entry on every node.

import { FIRST_LOG_FORMAT, MEMBERS_LOG_FORMAT } from '../../legacy/log-formats.ts'
import { UnreadableRecordsError } from '../../leveldb/store-errors.ts'
import { Cuts } from '../erasures/cuts.ts'
import { type ClockEntry, UnknownVersionError } from '../formats/entry.ts'
import { NEWEST_LOG_FORMAT } from '../formats/log-format.ts'
import type { RecordTotals } from '../formats/state.ts'
import {
  type AddressedOp,
  type Consumer,
  type LogTime,
  type Machine,
  type Records,
  Refusal,
  type RequestEvents,
} from './contract.ts'
import { RecordStore } from './record-store.ts'

export interface Tenant {
  readonly create: (
    records: Records<never>,
    consumers: () => readonly Consumer[],
  ) => Machine<never, unknown>
  readonly bytesMax: number
  /** The log format that the op needs, or 0 if every format in which nodes serve has it. */
  readonly formatOf?: (op: never) => number
  /** True if the proposer has derived the op from the positions in its own store (basis.ts). */
  readonly namesPositions?: (op: never) => boolean
  /** The positions of the events of which the op may have content, or 'unnamed' if only the records knew them. */
  readonly quotes?: (op: never) => readonly number[] | 'unnamed'
}

/** The keys are names such as `locks`. The log contains these names, so they must never change. */
export type Tenants = Readonly<Record<string, Tenant>>

export interface Replicated {
  readonly replicated: Tenant
}

const ALL_RECORDS_BYTES_MAX = 90 * 1024 * 1024

export function tenantsOf(capabilities: Readonly<Record<string, object>>): Tenants {
  const tenants = Object.entries(capabilities).flatMap(([name, capability]) =>
    'replicated' in capability ? [[name, (capability as Replicated).replicated] as const] : [],
  )
  const bytesMax = tenants.reduce((sum, [, tenant]) => sum + tenant.bytesMax, 0)
  if (bytesMax > ALL_RECORDS_BYTES_MAX) throw new RangeError(`records may take ${bytesMax} bytes`)
  return Object.fromEntries(tenants)
}

/**
 * The clock for locks may be slow, but never fast. Without this limit, a leader that hung for a minute
 * would end all locks at once.
 */
const ELAPSED_MS_MAX = 500
const EXPIRED_AT_ONCE_MAX = 1_000
const EXPIRE_AGAIN_AFTER_ERROR_MS = 60_000

export class ReplicatedRecords {
  readonly store: RecordStore
  readonly #machines: Readonly<Record<string, Machine<unknown, unknown>>>
  readonly #onFault: (error: unknown) => void
  readonly #tenants: Tenants
  readonly #scheduler: Machine<unknown, unknown> | undefined
  readonly #counter: Machine<unknown, unknown> | undefined
  readonly newestFormat: number
  readonly cuts: Cuts
  firstEntryTerm: number | null = null

  constructor(
    tenants: Tenants,
    onFault: (error: unknown) => void,
    newestFormat: number = NEWEST_LOG_FORMAT,
  ) {
    this.#tenants = tenants
    this.#onFault = onFault
    this.newestFormat = newestFormat
    this.store = new RecordStore(tenants)
    this.#machines = Object.fromEntries(
      Object.entries(tenants).map(([name, { create }]) => [
        name,
        create(this.store.of(name) as Records<never>, () => this.#scheduler?.consumers ?? []),
      ]),
    )
    const machines = Object.values(this.#machines)
    this.cuts = machines.find(({ cuts }) => cuts !== undefined)?.cuts ?? new Cuts()
    this.#scheduler = machines.find(({ dueToMs }) => dueToMs !== undefined)
    this.#counter = machines.find(({ duplicates }) => duplicates !== undefined)
  }

  get duplicates(): number {
    return this.#counter?.duplicates ?? 0
  }

  get dueToMs(): number {
    return this.#scheduler?.dueToMs ?? 0
  }

  get format(): number {
    return this.store.format
  }

  raise(format: number): void {
    this.mustKnow(format)
    this.store.format = Math.max(this.store.format, format)
  }

  mustKnow(format: number): void {
    if (format > this.newestFormat) {
      throw new UnknownVersionError(
        `the cluster uses log format ${format}; this release knows up to ${this.newestFormat}`,
      )
    }
  }

  formatOf(ops: readonly AddressedOp[]): number {
    return ops.reduce((format, [name, op]) => {
      return Math.max(format, this.#tenants[name]?.formatOf?.(op as never) ?? 0)
    }, 0)
  }

  namesPositions([name, op]: AddressedOp): boolean {
    return this.#tenants[name]?.namesPositions?.(op as never) ?? false
  }

  quotes([name, op]: AddressedOp): readonly number[] | 'unnamed' {
    return this.#tenants[name]?.quotes?.(op as never) ?? []
  }

  machine<Kind extends object>(kind: new (...parts: never) => Kind): Kind {
    const found = Object.values(this.#machines).find((machine) => machine instanceof kind)
    if (found === undefined) throw new Error(`this node has no ${kind.name}`)
    return found as object as Kind
  }

  carryOut(ops: readonly AddressedOp[], events: RequestEvents): readonly unknown[] | Refusal {
    for (const [name] of ops) {
      if (!(name in this.#machines))
        throw new UnknownVersionError(`no capability is called ${name}`)
    }
    this.store.begin()
    try {
      const answers: unknown[] = []
      for (const [name, op] of ops) {
        const answer = this.#machines[name]!.decide(op, events)
        if (answer instanceof Refusal) {
          if (this.store.hasChanged) throw new Error(`${name} refused after something had changed`)
          return answer
        }
        answers.push(answer)
      }
      return answers
    } catch (error) {
      this.#undo(error)
      return new Refusal('internal', 'the request failed because of a bug in this program')
    }
  }

  configure(voters: readonly string[]): void {
    if (this.format < MEMBERS_LOG_FORMAT) return
    this.store.begin()
    try {
      for (const machine of Object.values(this.#machines)) machine.configure?.(voters)
    } catch (error) {
      this.#undo(error)
    }
  }

  #undo(error: unknown): void {
    this.#onFault(error)
    this.store.undoChanges()
    this.#loadMachines()
  }

  passTime({ elapsedMs, wallMs }: ClockEntry): void {
    const { store } = this
    const run = store.now.run + Math.min(elapsedMs, ELAPSED_MS_MAX)
    store.now = { run, wall: wallMs }
    for (let ended = 0; ended < EXPIRED_AT_ONCE_MAX; ended += 1) {
      const next = store.firstOver(store.now)
      if (next === undefined) return
      const { capability, key } = next
      store.begin()
      try {
        this.#machines[capability]!.expire(key)
        if (store.firstOver(store.now) === next) {
          throw new Error(`${capability} left a record that is still due`)
        }
      } catch (error) {
        this.#onFault(error)
        store.undoChanges()
        const records = store.of(capability)
        const { clock } = records.dueOf(key)!
        const at = store.now[clock] + EXPIRE_AGAIN_AFTER_ERROR_MS
        records.put(key, records.get(key), { clock, at })
        this.#loadMachines()
      }
    }
  }

  get now(): LogTime {
    return this.store.now
  }

  get needTime(): boolean {
    return this.store.firstDue('run') !== undefined
  }

  get needSharedTime(): boolean {
    return this.store.firstDue('wall') !== undefined
  }

  isDue(wallMs: number): boolean {
    return this.store.firstOver({ run: this.store.now.run, wall: wallMs }) !== undefined
  }

  get totals(): RecordTotals {
    const { now, lastNumber, count, digest } = this.store
    return { format: this.format, now, lastNumber, count, digest }
  }

  load(lines: Iterable<string>, { format, now, lastNumber }: RecordTotals): void {
    this.store.format = FIRST_LOG_FORMAT
    this.raise(format)
    this.store.load(lines, lastNumber)
    this.store.now = now
    this.#loadMachines()
  }

  #loadMachines(): void {
    for (const [name, machine] of Object.entries(this.#machines)) {
      try {
        machine.load()
      } catch (cause) {
        throw new UnreadableRecordsError(`this release cannot read the records of ${name}`, {
          cause,
        })
      }
    }
  }
}
