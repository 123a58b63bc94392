// Lets another system take part in the benchmark. `--against FILE` names a module that can start a
// cluster of this system and publish to it. `--against DIRECTORY` names another clone of sekali, to
// compare before and after a change.
//
// The module exports a Driver with the name `driver`. It is JavaScript, or TypeScript that Node.js
// can run directly, and it has no `await` at its top level. It ends only processes that it started,
// and it writes only into the given directory.

import { existsSync, statSync } from 'node:fs'
import { createRequire } from 'node:module'
import path from 'node:path'
import type { Event } from '../../../client/contract/api/event.ts'
import { UsageError } from '../../commands/common/args.ts'
import { type ModeName, OUR_NAME } from './names.ts'

export interface Driver {
  readonly name: string
  /** What an acknowledgement promises. It completes the sentence "The event is …". */
  readonly promise: string
  /** The fastest way to publish: so many requests at the same time, with so many events each. */
  readonly batch: { readonly inFlight: number; readonly eventsPerRequest: number }
  /** By default single, concurrent, batch and steady. `calls` and `workers` need `library()`, and `work` needs `group()`. */
  readonly modes?: readonly ModeName[]
  /** Resolves when a new cluster accepts events. `directory` is empty, for its data. */
  start(directory: string): Promise<DriverCluster>
}

export interface DriverCluster {
  /** The process of each node. Processes that a node has started are counted with it. */
  readonly pids: readonly number[]
  /** The index of the node that leads. */
  leader(): Promise<number>
  /** A client of only these nodes. A publish rejects after `timeoutMs` without an outcome. */
  connect(nodes: readonly number[], timeoutMs: number): Promise<DriverClient>
  /** The system's own client library, as a user's program would call it. */
  library?(): Promise<Library>
  /** Creates a consumer group that begins with the first event. */
  group?(name: string, timeoutMs: number): Promise<Workers>
  /** How many events are stored. Null if the system cannot say it. */
  stored(): Promise<number | null>
  stop(): Promise<void>
}

export interface DriverClient {
  /** Publishes one event, or `batch.eventsPerRequest`. Resolves when all are acknowledged. */
  publish(events: readonly DriverEvent[]): Promise<void>
  close(): Promise<void>
}

export interface Library {
  publish(event: Event): Promise<unknown>
  readonly work?: StartWorker
  close(): Promise<void>
}

/** Works on a new consumer group from the first event on. At most `concurrency` messages wait for the confirmation of their ack. */
export type StartWorker = (
  group: string,
  concurrency: number,
  handle: () => void,
) => Promise<{ stop(): Promise<unknown> }>

export interface Workers {
  /** Acks the messages of this worker, with a confirmation. Resolves with the number of its next ones. */
  next(worker: number, max: number): Promise<number>
  close(): Promise<void>
}

export interface DriverEvent {
  readonly topic: string
  readonly eventId: string
  /** Two events with the same key are the same event. */
  readonly key: string
  /** The whole event, as the nodes of sekali get it. */
  readonly json: Buffer
}

/** The system that is compared with this sekali: a driver, or the node program of a clone. */
export interface Opponent {
  readonly name: string
  readonly driver?: Driver
  readonly entry?: string | undefined
}

export function opponentAt(given: string): Opponent {
  const place = path.resolve(given)
  const found = statSync(place, { throwIfNoEntry: false })
  if (found === undefined) throw new UsageError(`--against: there is no ${given}`)
  if (found.isDirectory()) {
    const entry = path.join(place, 'node', 'main.ts')
    if (statSync(entry, { throwIfNoEntry: false }) === undefined) {
      throw new UsageError(
        `--against: ${given} is not a checkout of sekali: it has no node/main.ts`,
      )
    }
    const name = path.basename(place)
    return { name: name === OUR_NAME ? `other-${name}` : name, entry: programIn(place) ?? entry }
  }
  const { driver } = loaded(given, place)
  if (typeof driver?.start === 'function') return { name: driver.name, driver }
  throw new UsageError(
    `--against: ${given} exports no driver; cluster/verify/bench/driver.ts says how`,
  )
}

/** Bundled, as ours is. The two forms differ in speed and memory. */
function programIn(checkout: string): string | undefined {
  const file = path.join(checkout, 'cluster', 'local', 'node-program.ts')
  return existsSync(file) ? loaded(file, file).nodeProgram?.() : undefined
}

function loaded(given: string, place: string): { driver?: Driver; nodeProgram?: () => string } {
  try {
    return createRequire(import.meta.url)(place)
  } catch (error) {
    const [reason] = String(error instanceof Error ? error.message : error).split('\n')
    throw new UsageError(`--against: ${given} could not be loaded: ${reason}`)
  }
}
