// What the consumers of one worker share, and what each has for itself.

import type { PayloadJson } from '../base/payload.ts'
import type { Connection } from '../call/connection.ts'
import type { Ports } from '../call/ports.ts'
import type { Reporter } from './reporter.ts'
import type { OtherShards } from './results.ts'
import type { Slots } from './slots.ts'
import type { JobHandler, Settings } from './work-options.ts'

/** A topic or pattern in one shard. */
export interface Home {
  readonly topic: string
  readonly connection: Connection
  readonly shards: OtherShards | null
}

export interface WorkerParts {
  readonly options: Settings
  readonly handler: JobHandler
  readonly ports: Ports
  readonly payloads: PayloadJson
  readonly makeId: () => string
  readonly reporter: Reporter
  readonly slots: Slots
  /** The first step of a stop: no further handler begins. */
  readonly stopping: AbortSignal
  /** The second, after `graceSeconds`: the handlers get their signal. */
  readonly interrupted: AbortSignal
  /** The last: nothing is renewed or sent any more. */
  readonly abandoned: AbortSignal
  /** Ends the worker with this error, unless it is stopping already. */
  readonly fail: (error: unknown) => void
}
