// What a mode gets: a new cluster, and where to say what it does.

import type { ClusterProcesses } from '../../local/processes.ts'
import type { BenchOptions } from './options.ts'
import type { SentEvents } from './sent-events.ts'

/** What a measurement needs. It is the same for our nodes and for another system. */
export interface Measurable {
  readonly options: BenchOptions
  readonly sent: SentEvents
  /** A directory on the disk of the nodes. */
  readonly directory: string
  /** The process ids of the nodes. */
  pids(): number[]
  /** Shows what is happening now. The next text replaces it. */
  tell(text: string): void
}

/** A new cluster of our nodes, for one mode. */
export interface Bench extends Measurable {
  readonly cluster: ClusterProcesses
  readonly leader: string
  /** What went wrong, one sentence each. */
  readonly faults: string[]
}
