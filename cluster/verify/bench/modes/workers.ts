// A worker of each system's own client library, whose handler does nothing. Each ack is confirmed.

import { Sekali } from '../../../../client/sekali.ts'
import { grouped } from '../../../commands/common/format.ts'
import { QUIET } from '../../ledger/quiet.ts'
import type { StartWorker } from '../driver.ts'
import { fillUpTo, Load } from '../load.ts'
import { measure } from '../measure.ts'
import { untilPacked } from '../packed.ts'
import type { Line } from '../results.ts'
import type { Bench, Measurable } from '../types.ts'
import { STORED_FOR_WORKERS } from './work.ts'

const CONCURRENCIES = [1_000, 64, 1]
const ROUND_MS_MAX = 30_000

export async function workers(bench: Bench): Promise<Line[]> {
  await fillUpTo(bench, bench.options.events || STORED_FOR_WORKERS)
  await untilPacked(bench)
  const sekali = new Sekali({ nodes: bench.cluster.urls, ...QUIET })
  const start: StartWorker = async (group, concurrency, handle) =>
    sekali.work('**', { group, concurrency }, () => void handle())
  return measureLibraryWorkers(bench, start).finally(() => sekali.close())
}

/** A latency is the time for as many messages as the concurrency. A group that has had all events is replaced. */
export async function measureLibraryWorkers(
  bench: Measurable,
  start: StartWorker,
): Promise<Line[]> {
  const lines: Line[] = []
  for (const concurrency of CONCURRENCIES) {
    const started: Awaited<ReturnType<StartWorker>>[] = []
    let [left, uncounted] = [0, 0]
    let round = Promise.withResolvers<void>()
    const stall = setTimeout(() => round.reject(new Error('no messages arrive')), ROUND_MS_MAX)
    const handle = (): void => {
      left -= 1
      if (++uncounted >= concurrency || left === 0) round.resolve()
    }
    const nextRound = async (): Promise<number> => {
      round = Promise.withResolvers()
      stall.refresh()
      if (left <= 0) {
        left = bench.sent.distinct
        started.push(await start(`group-${concurrency}-${started.length}`, concurrency, handle))
      }
      await round.promise
      const count = uncounted
      uncounted = 0
      return count
    }
    const load = new Load({ inFlight: 1 }, nextRound, () => clearTimeout(stall))
    lines.push(await measure(bench, `workers: concurrency ${grouped(concurrency)}`, load))
    for (const worker of started) await worker.stop()
  }
  return lines
}
