// One chaos run. Clients publish and read while chaos breaks the nodes. When the time is over,
// every event is read from every node, and the report is made.

import { failureText } from '../../../client/sdk/platform/transport.ts'
import { CommandError } from '../../commands/common/args.ts'
import { NodeClient, type NodeClientOptions } from '../../commands/common/node-client.ts'
import type { StopWish } from '../../commands/common/signals.ts'
import type { Engine } from '../../local/engine.ts'
import { leaderOfAll, poll, statsOf } from '../../local/leaders.ts'
import type { LedgerFile } from '../ledger/ledger-file.ts'
import { readBack } from '../ledger/read-back.ts'
import { Clients } from './clients.ts'
import { Faults } from './faults.ts'
import { Injector } from './injector.ts'
import { Recorder } from './recorder.ts'
import type { Progress, Report, RunOptions } from './report.ts'
import { faultsOf, schedule } from './scenarios.ts'
import type { Moment } from './view.ts'
import { Watcher } from './watcher.ts'
import { ChaosWorker, untilDone } from './worker.ts'
import { Workload } from './workload.ts'

export interface RunPorts {
  readonly engine: Engine
  readonly stop: StopWish
  /** Aborts at an exception of the harness. The run then ends without a report. */
  readonly failure: AbortSignal
  readonly ledgerFile: LedgerFile | null
  readonly showEveryMs: number
  show(moment: Moment): void
}

const WORKERS = 3
const FOR_LOAD = { connections: 32 }
const READY_MS_MAX = 180_000
/** A node that takes longer to show its state counts as silent. */
const FOR_DISPLAY = { connections: 1, timeoutMs: 400 }
/**
 * The time without faults at the beginning and at the end. So the charts also show normal speed.
 */
const CALM_MS = 1_000
const READ_BACK_MS_MAX = 30_000

/** Runs on a cluster that has already started. */
export async function runChaos(ports: RunPorts, options: RunOptions): Promise<Report> {
  const { engine, stop } = ports
  const { scenario, seed, cycles, durationMs, exclusive } = options
  const nodes = clientsOf(engine, FOR_LOAD)
  // The display uses its own connections, so it never waits for the load.
  const eyes = clientsOf(engine, FOR_DISPLAY)
  await poll(() => statsOf(eyes), READY_MS_MAX, leaderOfAll, 'the nodes do not follow one leader')

  const startedAt = new Date().toISOString()
  const zeroMs = performance.now()
  const now = () => performance.now() - zeroMs
  const faults = new Faults(engine.ids)
  const recorder = new Recorder({ engine, faults, file: ports.ledgerFile, exclusive, now })
  const watcher = new Watcher(engine, eyes, now)
  const opened = followMembers(engine, nodes, eyes, watcher)
  const injector = new Injector({ engine, watcher, faults, now, sleep: stop.sleep })
  const progress = (): Progress => ({
    scenario: scenario ?? 'none',
    seed,
    durationMs: now(),
    steps: injector.steps,
    faults: faults.all,
    seconds: recorder.meter.seconds(now()),
    counts: { ...recorder.ledger.publishes, ...recorder.calls },
    errors: recorder.errors,
  })
  const display = setInterval(() => {
    ports.show({
      ...progress(),
      goal: cycles === null ? `${durationMs! / 1_000} s` : `${cycles} cycles`,
      nodes: engine.ids.map((id) => ({ id, phase: watcher.phase(id), stats: watcher.stats(id) })),
      violations: recorder.ledger.violations.length,
    })
  }, ports.showEveryMs)

  const workload = new Workload(seed, options.duplicateShare)
  const clients = new Clients({ engine, nodes, recorder, workload, rate: options.rate })
  const urls = [...engine.urls.values()]
  // Workers create a group, and this group stays in the cluster. So there are no workers if the
  // cluster belongs to somebody else.
  const workers = exclusive
    ? Array.from({ length: WORKERS }, () => new ChaosWorker(urls, recorder))
    : []
  const wanted = scenario === null ? [] : faultsOf(scenario)
  const lacking = new Map([...engine.lacking].filter(([fault]) => wanted.includes(fault)))
  let endMs = 0
  try {
    await stop.sleep(CALM_MS)
    if (scenario === null) await stop.sleep(durationMs! - CALM_MS)
    else {
      const steps = schedule(scenario, seed, engine.ids.length, new Set(lacking.keys()))
      await injector.run(
        steps,
        (done) =>
          !stop.isAsked() &&
          (cycles === null || done < cycles) &&
          (durationMs === null || now() < durationMs - CALM_MS),
      )
    }
    await stop.sleep(CALM_MS)
  } finally {
    // The ledger also judges the answers that come after this moment. But they do not count for the
    // speed.
    endMs = now()
    recorder.meter.end(endMs)
    await watcher.stop()
    await clients.stop()
    clearInterval(display)
  }
  ports.failure.throwIfAborted()

  const clientOfEach = [...nodes.values()]
  const complaints = [...injector.complaints]
  if (workers.length > 0) await untilDone(clientOfEach)
  for (const end of await Promise.allSettled(workers.map((worker) => worker.close()))) {
    if (end.status === 'rejected') complaints.push(`a worker ended: ${failureText(end.reason)}`)
  }
  let verdict: Report['verdict'] = null
  try {
    await readBack(recorder.ledger, clientOfEach, READ_BACK_MS_MAX)
    verdict = recorder.ledger.verdict()
  } catch (error) {
    if (!(error instanceof CommandError)) throw error
    complaints.push(error.message)
  }
  for (const client of opened) await client.close()
  ports.failure.throwIfAborted()
  return {
    version: 2,
    ...progress(),
    engine: engine.name,
    startedAt,
    durationMs: endMs,
    options,
    lacking: [...lacking].map(([type, why]) => `${type}: ${why}`),
    timelines: watcher.timelines,
    nodesAtEnd: nodes.size,
    crashes: await engine.crashes(),
    complaints,
    verdict,
  }
}

/** Keeps both maps equal to the members. Returns all their clients, also those of later nodes. */
function followMembers(
  engine: Engine,
  nodes: ByNode,
  eyes: ByNode,
  watcher: Watcher,
): NodeClient[] {
  const opened = [...nodes.values(), ...eyes.values()]
  engine.onNodes = (id) => {
    const url = engine.urls.get(id)
    if (url === undefined) {
      for (const clients of [nodes, eyes]) clients.delete(id)
      return
    }
    const [node, eye] = [new NodeClient(url, FOR_LOAD), new NodeClient(url, FOR_DISPLAY)]
    nodes.set(id, node)
    eyes.set(id, eye)
    watcher.watch(id, eye)
    opened.push(node, eye)
  }
  return opened
}

type ByNode = Map<string, NodeClient>

function clientsOf(engine: Engine, options: NodeClientOptions): ByNode {
  return new Map([...engine.urls].map(([id, url]) => [id, new NodeClient(url, options)]))
}
