// Measures the p99 of publishes while a new node copies the store, against the p99 just before. One
// learner joins beside a steady load, and a second one beside as many publishes as the cluster takes.

import { rmSync } from 'node:fs'
import path from 'node:path'
import { untilReady } from '../../../local/control.ts'
import { addMember, removeMember, untilSettled } from '../../../local/membership.ts'
import { diskBytesOf, flushFiles } from '../accounting.ts'
import { fillUpTo, type LoadOptions, publishing } from '../load.ts'
import type { Line } from '../results.ts'
import type { Bench } from '../types.ts'

const STORE_BYTES = 1e9
const FILL_STEP = 100_000
const STEADY: LoadOptions = { inFlight: 64, rate: 1_000 }
const FULL: LoadOptions = { inFlight: 64 }
const POLL_MS = 200
const COPY_MS_MAX = 1_800_000

export async function learner(bench: Bench): Promise<Line[]> {
  const { cluster, leader, options, sent } = bench
  if (options.events) await fillUpTo(bench, options.events)
  while (!options.events && storeBytesOf(bench, leader) < STORE_BYTES) {
    await fillUpTo(bench, sent.lastPosition + FILL_STEP)
  }
  const first = cluster.add()
  const steady = await copyBeside(bench, first, `${STEADY.rate} events/s`, STEADY)
  // Otherwise, the two learners would become voters.
  await removeMember(cluster, first)
  await cluster.retire(first)
  await untilSettled(cluster)
  rmSync(cluster.dataDir.nodeDir(first), { recursive: true })
  return [steady, await copyBeside(bench, cluster.add(), `${FULL.inFlight} in flight`, FULL)]
}

async function copyBeside(bench: Bench, id: string, name: string, how: LoadOptions): Promise<Line> {
  const { cluster, options, directory, faults, tell } = bench
  const load = publishing(bench, how)
  cluster.start(id)
  tell(`${name}, without a learner`)
  flushFiles(directory)
  await load.run(1_000 * options.warmUpSeconds)
  const before = await load.run(1_000 * options.seconds)

  tell(`${name}, while ${id} copies`)
  await addMember(cluster, id)
  let hasEnded = false
  const running = load.run(COPY_MS_MAX, () => hasEnded)
  await untilReady(bench.cluster, id, COPY_MS_MAX, POLL_MS).finally(() => {
    hasEnded = true
  })
  const during = await running
  load.close()
  for (const { failed, firstFailure } of [before, during]) {
    if (failed > 0) faults.push(`${failed} publishes failed: ${firstFailure}`)
  }
  const [without, beside] = [before.latency.percentileMs(99), during.latency.percentileMs(99)]
  return {
    label: `learner, ${name}`,
    values: {
      copied: { value: storeBytesOf(bench, id) / 1e6, unit: 'MB' },
      in: { value: during.seconds, unit: 's' },
      'p99 before': { value: without, unit: 'ms' },
      'p99 meanwhile': { value: beside, unit: 'ms' },
      ratio: { value: beside / without, unit: '×' },
      'publishes before': { value: before.operations / before.seconds, unit: 'events/s' },
      'publishes meanwhile': { value: during.operations / during.seconds, unit: 'events/s' },
    },
  }
}

function storeBytesOf({ cluster }: Bench, id: string): number {
  return diskBytesOf(path.join(cluster.dataDir.nodeDir(id), 'state'))
}
