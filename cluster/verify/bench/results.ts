// The result of a benchmark: its runs, and whether they are correct. `--json` writes it.

import type { ProcessUsage } from './accounting.ts'
import type { Probed } from './delays/delays.ts'
import type { ModeName } from './names.ts'
import type { BenchOptions } from './options.ts'

/** The figures of a load. Seconds of processor time are those for 100,000 operations. */
export interface Figures {
  readonly seconds: number
  readonly operations: number
  readonly perSecond: number
  readonly p50Ms: number
  readonly p95Ms: number
  readonly p99Ms: number
  readonly nodes: readonly ProcessUsage[]
  /** The processor time of the load generator. */
  readonly clientCpuSeconds: number
  /** What all nodes together wrote to disk for each operation. Null if it is not known. */
  readonly writtenBytes: number | null
  /** How often the disk was flushed in a second. */
  readonly flushesPerSecond: number | null
  readonly failed: number
  readonly firstFailure: string | null
}

export interface Value {
  readonly value: number
  readonly unit: string
}

/** One measurement: either the figures of a load, or single values with names. */
export interface Line {
  readonly label: string
  readonly load?: Figures
  readonly values?: Readonly<Record<string, Value>>
}

/** One mode on one new cluster. */
export interface Run {
  readonly mode: ModeName
  /** The first repeat has the number 1. */
  readonly repeat: number
  /** The name of the system. */
  readonly by: string
  /** What an acknowledgement promises. It completes the sentence "The event is …". */
  readonly promise: string
  readonly lines: readonly Line[]
  /** How many different events were acknowledged. */
  readonly distinct: number
  /** True if every acknowledged event was looked for on every node. `faults`: what was wrong. */
  readonly proved: boolean
  /** How many events the system says it stores. Null if it does not say. */
  readonly stored: number | null
  /** How often another leader was elected. */
  readonly leaderChanges: number
  readonly faults: readonly string[]
}

export interface Report {
  readonly startedAt: string
  readonly machine: {
    readonly processors: string
    readonly memoryBytes: number
    readonly system: string
    readonly node: string
  }
  readonly probed: Probed
  readonly options: BenchOptions
  readonly runs: readonly Run[]
  readonly ok: boolean
}
