// What all parts of a node share while they are created and connected.

import type { Config } from '../config/settings.ts'
import type { Meters } from '../front/metrics/meters.ts'
import type { Log } from '../util/log.ts'

export interface Surroundings {
  readonly log: Log
  readonly wallMs: () => number
  readonly monotonicMs: () => number
  readonly random: () => number
  readonly drawStoreId: () => string
  readonly drawLife: () => number
  readonly drawSalt: () => Uint8Array
  readonly version: string
  /** The node has restarted itself because of this damage in the last copy of its store. */
  readonly damage?: string | undefined
  /** After a serious error, such as a failed write, this must end the process immediately. */
  readonly onFatal: (error: unknown) => void
}

export interface Assembly {
  readonly config: Config
  readonly around: Surroundings
  readonly meters: Meters
  /** Parts are closed in the reverse order of these calls, at a stop or after a failed start. */
  readonly defer: (close: () => unknown) => void
}
