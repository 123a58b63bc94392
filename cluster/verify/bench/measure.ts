// Measures a load: warm up, wait for the disk, read what the processes and the disk have used, run
// the load, and read it again.

import { performance } from 'node:perf_hooks'
import { deviceUsageOf, flushFiles, type ProcessUsage, usageOf } from './accounting.ts'
import type { Load } from './load.ts'
import type { Line } from './results.ts'
import type { Measurable } from './types.ts'

const CPU_PER = 100_000
const US_PER_S = 1_000_000

/** Closes both loads at the end. `warmUp` is another load for the time before the measurement. */
export async function measure(
  { options, directory, pids, tell }: Measurable,
  label: string,
  load: Load,
  warmUp = load,
): Promise<Line> {
  tell(label)
  const warmed = await warmUp.run(1_000 * options.warmUpSeconds)
  flushFiles(directory)

  const before = pids().map(usageOf)
  const diskBefore = deviceUsageOf(directory)
  const cpuBefore = process.cpuUsage()
  const startMs = performance.now()
  const result = await load.run(1_000 * options.seconds)
  const wallSeconds = (performance.now() - startMs) / 1_000
  const client = process.cpuUsage(cpuBefore)
  const after = pids().map(usageOf)
  // Some acknowledged data may still be on their way to the disk, such as files of LevelDB. They
  // count as well.
  flushFiles(directory)
  const diskAfter = deviceUsageOf(directory)
  load.close()
  warmUp.close()

  const { operations, seconds, latency } = result
  const each = (value: number): number => value / Math.max(1, operations)
  const cpuSeconds = (usage: ProcessUsage, place: number): number =>
    CPU_PER * each(usage.cpuSeconds - before[place]!.cpuSeconds)
  const isDiskKnown = diskBefore !== null && diskAfter !== null
  return {
    label,
    load: {
      seconds,
      operations,
      perSecond: operations / seconds,
      p50Ms: latency.percentileMs(50),
      p95Ms: latency.percentileMs(95),
      p99Ms: latency.percentileMs(99),
      nodes: after.map((usage, place) => ({ ...usage, cpuSeconds: cpuSeconds(usage, place) })),
      clientCpuSeconds: (CPU_PER * each(client.user + client.system)) / US_PER_S,
      writtenBytes: isDiskKnown ? each(diskAfter.writtenBytes - diskBefore.writtenBytes) : null,
      flushesPerSecond: isDiskKnown ? (diskAfter.flushes - diskBefore.flushes) / wallSeconds : null,
      failed: result.failed + warmed.failed,
      firstFailure: warmed.firstFailure ?? result.firstFailure,
    },
  }
}
