// Fits the client to workerd and to Vercel's edge runtime. There, timers and connections belong to the
// incoming request that has made them, and vanish with it. So calls share what they know, but none depends
// on work that another has begun. No file outside this folder asks where the client runs.

import type { HostedPorts } from '../call/host.ts'
import type { Ports } from '../call/ports.ts'
import { IsolatedInFlight } from './in-flight.ts'
import { PolledSignal } from './polled-signal.ts'
import { PulsedTurns } from './turns.ts'

const runtime = globalThis as { navigator?: { userAgent?: string }; EdgeRuntime?: unknown }
const IS_EDGE =
  runtime.navigator?.userAgent === 'Cloudflare-Workers' || runtime.EdgeRuntime !== undefined

export function adapted(ports: Ports, isEdge = IS_EDGE): HostedPorts {
  if (!isEdge) return ports
  const { quarantine: _, whenIdle: __, ...rest } = ports
  const controller = (): AbortController => {
    const signal = new PolledSignal(ports)
    return { signal, abort: (reason) => signal.abort(reason) }
  }
  return {
    ...rest,
    host: {
      shared: () => null,
      controller,
      inFlight: () => new IsolatedInFlight(ports),
      turns: (fence) => new PulsedTurns(ports, fence),
    },
  }
}
