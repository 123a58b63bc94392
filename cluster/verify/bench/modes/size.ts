// Measures how much memory and disk a node needs with one, two and five million ids. Anonymous
// memory is sampled during the load. The disk is read when the files have not changed for a while. By
// then, the node has deleted old parts of its log, and LevelDB has merged its tables.

import { setTimeout as sleep } from 'node:timers/promises'
import { anonymousBytesOf, diskBytesOf, usageOf } from '../accounting.ts'
import { fillUpTo } from '../load.ts'
import type { Line, Value } from '../results.ts'
import type { Bench } from '../types.ts'

const STORED = [1_000_000, 2_000_000, 5_000_000]
const REST_MS = 5_000
const REST_MS_MAX = 120_000
const SAMPLE_MS = 1_000
const MIB = 1024 * 1024

export async function size(bench: Bench): Promise<Line[]> {
  const { cluster, options, pids, tell } = bench
  const largest = (bytes: readonly number[]): Value => ({
    value: Math.max(...bytes) / MIB,
    unit: 'MiB',
  })
  const memory = (): Value => largest(pids().map((pid) => usageOf(pid).rssBytes))
  const anonymous = (): Value => largest(pids().map((pid) => usageOf(pid).anonymousBytes))
  const lines: Line[] = []
  for (const stored of options.events ? [options.events] : STORED) {
    const samples = pids().map(anonymousBytesOf)
    const sample = () => samples.push(Math.max(...pids().map(anonymousBytesOf)))
    const sampling = setInterval(sample, SAMPLE_MS)
    await fillUpTo(bench, stored).finally(() => clearInterval(sampling))
    sample()
    const underLoad = { 'RSS under load': memory(), 'peak anonymous': largest(samples) }
    tell(`waiting for the disk to rest at ${stored} ids`)
    const disk = await diskAtRest(cluster.ids.map((id) => cluster.dataDir.nodeDir(id)))
    lines.push({
      label: `size at ${stored} ids, largest node`,
      values: {
        ...underLoad,
        ...{ 'RSS at rest': memory(), 'anonymous at rest': anonymous(), disk: largest(disk) },
      },
    })
  }
  return lines
}

async function diskAtRest(directories: readonly string[]): Promise<number[]> {
  const deadlineMs = performance.now() + REST_MS_MAX
  for (let before = directories.map(diskBytesOf); ;) {
    await sleep(REST_MS)
    const now = directories.map(diskBytesOf)
    if (String(now) === String(before) || performance.now() > deadlineMs) return now
    before = now
  }
}
