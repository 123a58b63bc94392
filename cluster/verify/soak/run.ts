// One soak: all features run at once, and faults come now and then. It checks as it goes, and once more at the end.

import path from 'node:path'
import { grouped } from '../../commands/common/format.ts'
import { Latencies } from '../../commands/common/latencies.ts'
import { NodeClient } from '../../commands/common/node-client.ts'
import { holdsWithin } from '../../commands/common/poll.ts'
import { Injector } from '../chaos/injector.ts'
import type { ProcessEngine } from '../chaos/process-engine.ts'
import { faultsOf, type Step, schedule } from '../chaos/scenarios.ts'
import { clock } from '../chaos/view.ts'
import { Watcher } from '../chaos/watcher.ts'
import { STALLED_MS } from './activity.ts'
import { Soak, type SoakOptions } from './context.ts'
import { startCounting } from './counting.ts'
import { Erasures } from './erasures.ts'
import { watchExpiry } from './expiry.ts'
import type { Acknowledged } from './flows.ts'
import { type Sample, Series, trendsOf, trendText } from './gauges.ts'
import { lagBehindRule } from './lagging.ts'
import { Operator } from './operator.ts'
import { Readers } from './readers.ts'
import type { SoakReport } from './report.ts'
import { Sampler } from './sampler.ts'
import { Senders } from './senders.ts'
import { startSharing } from './sharing.ts'
import { Shipping } from './shipping.ts'

/** A sample must fit between two faults, because only then its p99 is judged. */
const SAMPLES = { perRun: 720, everyMsMin: 1_000, everyMsMax: 10_000 }
/** Between two faults, on average. A short run must meet each kind. */
const REST = { msMax: 60_000, perRun: 16 }
const RECOVERY_MS_MAX = 120_000
const SHOW_EVERY_MS = 30_000

interface SoakPorts {
  readonly engine: ProcessEngine
  /** For the backups, the restore and the shipper. */
  readonly directory: string
  readonly stopAsked: Promise<void>
  show(line: string): void
}

/** Runs on a cluster that has already started. */
export async function runSoak(ports: SoakPorts, options: SoakOptions): Promise<SoakReport> {
  const { engine } = ports
  const startedAt = new Date().toISOString()
  const nodes = new Map([...engine.urls].map(([id, url]) => [id, new NodeClient(url)]))
  const soak = new Soak(engine, nodes, options)
  const operator = new Operator(soak, ports.directory, new Erasures(soak))
  await operator.start()
  const expiring = soak.watch('retention', watchExpiry(soak))
  const lagging = soak.watch('a group that lags', lagBehindRule(soak))
  const senders = new Senders(soak)
  const shipping = new Shipping(soak, path.join(ports.directory, 'shipper'))
  const acknowledged = (): Acknowledged => ({ ...senders.acknowledged, ship: shipping.written })
  const readers = new Readers(soak, acknowledged)
  startSharing(soak)
  startCounting(soak, acknowledged)
  const series = startSampling(soak, engine.pid(engine.ids[0]!)!, senders, readers)
  soak.every(SHOW_EVERY_MS, 'the display', () => ports.show(progressOf(soak, series.newest)))
  soak.every(1_000, 'a node has ended', async () => {
    for (const crash of await engine.crashes()) soak.fail(crash)
  })
  soak.every(SHOW_EVERY_MS, 'a standstill', () => {
    for (const deed of soak.activity.stalled(soak.now()))
      soak.fail(`there were no ${deed} for ${STALLED_MS / 60_000} minutes`)
  })
  const harming = soak.watch('a fault', harm(soak, nodes))

  await Promise.race([soak.sleep(options.durationMs - soak.now()), ports.stopAsked])
  const durationMs = soak.now()
  await Promise.all([soak.endLoad(), harming, expiring, lagging])
  let content: string | null = null
  const finish = async (): Promise<void> => {
    ports.show('checking the rest, and restoring the last backup …')
    await readers.finish()
    await shipping.stop()
    content = await operator.finish(acknowledged())
    for (const crash of await engine.crashes()) soak.fail(crash)
  }
  if (soak.findings.length === 0) await soak.watch('at the end', finish())
  const { samples } = series
  const trends = trendsOf(samples, durationMs)
  for (const trend of trends) if (trend.verdict === 'rises') soak.fail(trendText(trend))
  await shipping.stop()
  await soak.close()
  const lacking = [...engine.lacking].filter(([fault]) => faultsOf('soak').includes(fault))
  const unmet = faultsOf('soak').filter(
    (fault) => !engine.lacking.has(fault) && !soak.faults.all.some(({ type }) => type === fault),
  )
  return {
    ...{ scenario: 'soak', options, startedAt, durationMs, samples, trends, content },
    ...{ counts: soak.activity.counts, faults: soak.faults.all, findings: soak.findings },
    missing: [...soak.activity.missing, ...unmet],
    lacking: lacking.map(([type, why]) => `${type}: ${why}`),
  }
}

/** Keeps `nodes` equal to the members. */
async function harm(soak: Soak, nodes: Map<string, NodeClient>): Promise<void> {
  const { engine, faults, now, sleep, options } = soak
  const watcher = new Watcher(engine, nodes, now)
  engine.onNodes = (id) => {
    void nodes.get(id)?.close()
    const url = engine.urls.get(id)
    if (url === undefined) return void nodes.delete(id)
    nodes.set(id, new NodeClient(url))
    watcher.watch(id, nodes.get(id)!)
  }
  const isReady = (node: NodeClient): Promise<boolean> =>
    node.request('GET', '/readyz').then(
      ({ status }) => status === 200,
      () => false,
    )
  const allReady = async () => (await Promise.all([...nodes.values()].map(isReady))).every(Boolean)
  const recovered = () => holdsWithin(RECOVERY_MS_MAX, allReady, 200)
  const injector = new Injector({ engine, watcher, faults, now, sleep, recovered })
  const restSeconds = Math.min(REST.msMax, options.durationMs / REST.perRun) / 1_000
  const steps = schedule('soak', options.seed, nodes.size, new Set(engine.lacking.keys()))
  const stretched = steps.map((step): Step => ({ ...step, restMs: step.restMs * restSeconds }))
  await injector
    .run(stretched, () => !soak.isOver && injector.complaints.length === 0)
    .finally(() => watcher.stop())
  for (const complaint of injector.complaints) soak.fail(complaint)
}

function startSampling(soak: Soak, pid: number, senders: Senders, readers: Readers): Series {
  const series = new Series()
  const sampler = new Sampler(soak, pid)
  const { perRun, everyMsMin, everyMsMax } = SAMPLES
  const everyMs = Math.min(Math.max(soak.options.durationMs / perRun, everyMsMin), everyMsMax)
  soak.every(everyMs, 'a sample', async () => {
    const p99 = senders.latencies.percentileMs(99)
    senders.latencies = new Latencies()
    series.add({
      ...{ atMs: soak.now(), isCalm: soak.isCalmSince(series.newest?.atMs ?? 0) },
      ...{ backlog: readers.backlog, ...(p99 > 0 && { p99 }) },
      ...(await sampler.sample()),
    })
  })
  return series
}

function progressOf({ now, options, activity, faults }: Soak, sample?: Sample): string {
  const { memory = 0, files = 0, disk = 0, p99 = 0 } = sample ?? {}
  const done = `${clock(now())} of ${clock(options.durationMs)}: ${grouped(activity.counts['events acknowledged'] ?? 0)} events, ${faults.all.length} faults`
  if (sample === undefined) return done
  return `${done}, p99 ${grouped(p99)} ms; n1 has ${grouped(memory)} MiB, ${files} open files, ${grouped(disk)} MiB on disk`
}
