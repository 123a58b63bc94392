// What the calls of a client can do for each other. In a process, they share all work. On an edge runtime,
// a call vanishes with its incoming request, so edge/adapter.ts takes the place of this.

import { InFlight } from './in-flight.ts'
import type { Ports } from './ports.ts'
import type { Span } from './span.ts'

export interface Host {
  /** Returns `work` if one call may rely on it although another has begun it, and null otherwise. */
  shared<Work>(work: Work): Work | null
  /** For a signal that lives as long as the client. Listen to it only with `onAbort`. */
  controller(): AbortController
  inFlight(): Pick<InFlight, keyof InFlight>
  /** Null if calls share a queue, which keeps their order. After `fence`, no request so far overtakes a later one. */
  turns(fence: () => void): Turns | null
}

export interface Turns {
  /** Calls `send` when all earlier calls have ended. */
  take<Result>(span: Span, send: (span: Span) => Promise<Result>): Promise<Result>
}

export type HostedPorts = Ports & { readonly host?: Host }

export const hostOf = (ports: HostedPorts): Host => ports.host ?? PROCESS

const PROCESS: Host = {
  shared: (work) => work,
  controller: () => new AbortController(),
  inFlight: () => new InFlight(),
  turns: () => null,
}
