// Measures how long the log on disk and the state machine take for their work. Each function takes
// an object and returns one that does the same, but also measures.

import type { FileSystem } from '../../../../raft/log/files.ts'
import type { LogStorage, StateMachine } from '../../../../raft/ports.ts'
import type { Buckets } from '../../../front/metrics/buckets.ts'
import type { Meters } from '../../../front/metrics/meters.ts'
import type { EntryResult } from '../../events/index.ts'

type Clock = () => number

export function observedLog(log: LogStorage, meters: Meters, monotonicMs: Clock): LogStorage {
  return withMethods(log, {
    async append(write) {
      await timed(meters.appendSeconds, monotonicMs, () => log.append(write))
      const { entries } = write
      if (entries.length > 0) meters.entriesPerAppend.observe(entries.length)
      for (const { data } of entries) meters.appendedBytes += data.length
    },
  })
}

export function observedFiles(files: FileSystem, meters: Meters, monotonicMs: Clock): FileSystem {
  return withMethods(files, {
    create: async (path, durable) => {
      const file = await files.create(path, durable)
      if (!durable) return file
      return withMethods(file, {
        write: (...place) => timed(meters.syncSeconds, monotonicMs, () => file.write(...place)),
      })
    },
  })
}

export function observedStateMachine(
  machine: StateMachine<EntryResult>,
  meters: Meters,
  monotonicMs: Clock,
): StateMachine<EntryResult> {
  /** Of all applies that share the next write. */
  let applyMs = 0
  return withMethods(machine, {
    async apply(entries) {
      const startMs = monotonicMs()
      const outcomes = await machine.apply(entries)
      applyMs += monotonicMs() - startMs
      for (const result of outcomes) {
        if (result !== null && 'count' in result) meters.eventsPerEntry.observe(result.count)
      }
      return outcomes
    },
    async stored() {
      const startMs = monotonicMs()
      await machine.stored()
      meters.applySeconds.observe((applyMs + monotonicMs() - startMs) / 1_000)
      applyMs = 0
    },
    checkpoint: () => timed(meters.checkpointSeconds, monotonicMs, () => machine.checkpoint()),
    offer() {
      meters.snapshotsOffered += 1
      return machine.offer()
    },
    async readChunk(offer, after, bytesMax) {
      const chunk = await machine.readChunk(offer, after, bytesMax)
      meters.snapshotBytesSent += chunk.data.length
      return chunk
    },
    installChunk(data) {
      meters.snapshotBytesReceived += data.length
      return machine.installChunk(data)
    },
    async restore(checkpoint) {
      await machine.restore(checkpoint)
      meters.snapshotsInstalled += 1
    },
  })
}

async function timed<Result>(
  seconds: Buckets,
  monotonicMs: Clock,
  work: () => Promise<Result>,
): Promise<Result> {
  const startMs = monotonicMs()
  const result = await work()
  seconds.observe((monotonicMs() - startMs) / 1_000)
  return result
}

function withMethods<Whole extends object>(whole: Whole, replacements: Partial<Whole>): Whole {
  // These methods are called for each entry, so each is bound only once.
  const bound = new Map<PropertyKey, unknown>()
  return new Proxy(whole, {
    get(_, name) {
      const known = bound.get(name)
      if (known !== undefined) return known
      const found = Reflect.get(Object.hasOwn(replacements, name) ? replacements : whole, name)
      if (typeof found !== 'function') return found
      const method = found.bind(whole)
      bound.set(name, method)
      return method
    },
  })
}
