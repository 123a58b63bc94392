// Measures the processor time and the memory of nodes that have nothing to do.

import { setTimeout as sleep } from 'node:timers/promises'
import { usageOf } from '../accounting.ts'
import { fillUpTo } from '../load.ts'
import type { Line } from '../results.ts'
import type { Bench } from '../types.ts'

const STORED = 1_000
const MIB = 1024 * 1024

export async function idle(bench: Bench): Promise<Line[]> {
  const { options, pids, tell } = bench
  await fillUpTo(bench, options.events || STORED)
  tell('idle')
  await sleep(1_000 * options.warmUpSeconds)
  const before = pids().map(usageOf)
  await sleep(1_000 * options.seconds)
  const after = pids().map(usageOf)
  const cpuSeconds = after.map(({ cpuSeconds }, place) => cpuSeconds - before[place]!.cpuSeconds)
  const share = (seconds: number) => ({
    value: (100 * seconds) / options.seconds,
    unit: '% of a core',
  })
  const anonymousBytes = Math.max(...after.map((usage) => usage.anonymousBytes))
  const values = {
    'busiest node': share(Math.max(...cpuSeconds)),
    'quietest node': share(Math.min(...cpuSeconds)),
    'anonymous memory': { value: anonymousBytes / MIB, unit: 'MiB' },
  }
  return [{ label: 'idle', values }]
}
