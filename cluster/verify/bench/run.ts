// Runs the benchmark: one mode after another, each with a new cluster. After each run it checks
// that the nodes have lost nothing.
//
// All repeats of a mode follow each other. The other system runs directly after ours each time. So
// if something else slows the machine down, it slows both.

import { rmSync } from 'node:fs'
import os from 'node:os'
import path from 'node:path'
import type { Stats } from '../../../client/contract/api/state.ts'
import { DataDir } from '../../local/data-dir.ts'
import { exitText } from '../../local/exits.ts'
import { ClusterProcesses } from '../../local/processes.ts'
import { probe } from './delays/delays.ts'
import type { Opponent } from './driver.ts'
import { DRIVER_MODES, runDriver } from './driver-run.ts'
import { MODES } from './modes.ts'
import type { ModeName } from './names.ts'
import { NOT_DURABLE, OUR_NAME } from './names.ts'
import type { BenchOptions } from './options.ts'
import { prove } from './proof.ts'
import type { Report, Run } from './results.ts'
import { SentEvents } from './sent-events.ts'
import type { Measurable } from './types.ts'

const NODES = 3

/**
 * The data of all clusters are in `directory`. `tell` shows what is happening now, and `ended` is
 * called after each run.
 */
export async function runBench(
  options: BenchOptions,
  directory: string,
  tell: (text: string) => void,
  ended: (run: Run) => void,
): Promise<Report> {
  const startedAt = new Date().toISOString()
  const probed = await probe(directory, options.delays)
  const runs: Run[] = []
  for (const mode of options.modes) {
    for (let repeat = 1; repeat <= options.repeats; repeat += 1) {
      for (const system of systemsFor(mode, options)) {
        const { name: by, driver, entry } = system
        const common = {
          ...{ options, sent: new SentEvents(repeat) },
          directory: path.join(directory, `${mode}-${repeat}-${by}`),
          tell: (text: string) => tell(`${mode} ${repeat}/${options.repeats}, ${by}: ${text}`),
        }
        const run = driver
          ? await runDriver(driver, mode, common)
          : await runNodes(entry, mode, common)
        runs.push({ mode, repeat, by, ...run })
        ended(runs.at(-1)!)
        // After a fault, the logs of the nodes may say why.
        if (run.faults.length === 0) rmSync(common.directory, { recursive: true, force: true })
      }
    }
  }
  const ok = runs.every(({ faults }) => faults.length === 0)
  return { startedAt, machine: machine(), probed, options, runs, ok }
}

function systemsFor(mode: ModeName, { entry, opponents }: BenchOptions): Opponent[] {
  const takesPart = ({ driver }: Opponent) =>
    !driver || (driver.modes ?? DRIVER_MODES).includes(mode)
  return [{ name: OUR_NAME, entry }, ...opponents.filter(takesPart)]
}

/** Starts a new cluster, runs the mode, checks what is stored, and stops the cluster. */
async function runNodes(
  entry: string | undefined,
  mode: ModeName,
  common: Omit<Measurable, 'pids'>,
): Promise<Omit<Run, 'mode' | 'repeat' | 'by'>> {
  const { options, directory, sent, tell } = common
  const { run, env } = MODES[mode]
  const cluster = new ClusterProcesses({
    ...{ dataDir: DataDir.open(directory), count: NODES, basePort: options.basePort, entry },
    env: { ...env, ...options.env },
  })
  const faults: string[] = []
  cluster.on('exited', (exit) => {
    if (!exit.wanted) faults.push(exitText(exit))
  })
  try {
    tell('starting the nodes')
    cluster.startAll()
    const leader = await cluster.waitForAll()
    const before = await cluster.stats()
    const pids = () => cluster.ids.flatMap((id) => cluster.pid(id) ?? [])
    const lines = await run({ ...common, cluster, leader, pids, faults })
    for (const { label, load } of lines) {
      if (!load?.failed) continue
      faults.push(`${label}: ${load.failed} requests failed, the first: ${load.firstFailure}`)
    }
    const after = await cluster.stats()
    tell('checking what is stored')
    faults.push(...(await prove(sent, cluster.urls)))
    const isDurable = [...before.values()].every((view) => view?.fsync === true)
    return {
      ...{ lines, faults, proved: true, distinct: sent.distinct, stored: sent.distinct },
      promise: isDurable ? 'fsynced by a majority' : NOT_DURABLE,
      leaderChanges: termOf(after) - termOf(before),
    }
  } finally {
    tell('stopping the nodes')
    await cluster.stopAll()
  }
}

function termOf(stats: ReadonlyMap<string, Stats | null>): number {
  return Math.max(...[...stats.values()].map((view) => view?.term ?? 0))
}

function machine(): Report['machine'] {
  const processors = os.cpus()
  return {
    processors: `${processors.length} × ${processors[0]?.model.trim() ?? 'unknown'}`,
    memoryBytes: os.totalmem(),
    system: `${os.type()} ${os.release()} ${os.arch()}`,
    node: process.version,
  }
}
