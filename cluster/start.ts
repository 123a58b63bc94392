// `sekali start`: runs nodes as processes on this machine. It starts them again when they die, and
// stops them after Ctrl-C.
//
// It shows what the nodes report and changes no data. If a node refuses to run, it stays stopped,
// and the reason is shown. If a majority of the nodes has stopped in this way, the command ends.

import { performance } from 'node:perf_hooks'
import { CommandError, runCommand, type ValuesOf, wholeNumber } from './cli/args.ts'
import { seconds } from './cli/format.ts'
import { DATA_DEFAULT } from './cli/nodes.ts'
import { Screen } from './cli/screen.ts'
import { listenForStop, type StopWish } from './cli/signals.ts'
import { Control } from './local/control.ts'
import { DataDir } from './local/data-dir.ts'
import { nodeEnv } from './local/node-env.ts'
import { basePortOf, NODES_MAX, refuseBusyPorts } from './local/ports.ts'
import { ClusterProcesses, exitText } from './local/processes.ts'
import { comparisonText, type Look, summaryBlock, summaryLine } from './local/summary.ts'

const TERMINAL_REFRESH_MS = 1_000
const LINE_EVERY_MS = 5_000
const SHARDS_MAX = 9

await runCommand('start', main)

async function main(values: ValuesOf<'start'>): Promise<number> {
  const basePort = basePortOf(values['base-port'] ?? '8001')
  const count = wholeNumber('--nodes', values.nodes ?? '3', { min: 1, max: NODES_MAX })
  const shardCount = wholeNumber('--shards', values.shards ?? '1', { min: 1, max: SHARDS_MAX })
  const env = nodeEnv(values['node-env'])
  const dataDir = DataDir.open(values.data ?? DATA_DEFAULT)
  const basePorts = Array.from({ length: shardCount }, (_, shard) => basePort + 10 * shard)
  try {
    for (const port of basePorts) await refuseBusyPorts(count, port)
  } catch (error) {
    dataDir.release()
    throw error
  }

  let control: Control | null = null
  const shards = basePorts.map((port, shard) => {
    const own = dataDir.ofShard(shard)
    if (values.fresh) own.empty()
    const place = shardCount === 1 ? {} : { SHARD: `${shard}/${shardCount}` }
    const cluster = new ClusterProcesses({
      ...{ dataDir: own, count, basePort: port, env: { ...place, ...env } },
      supervise: true,
      envOf: () => ({ CONTROL_URL: control?.url ?? '' }),
    })
    return { cluster, states: new Map<string, string>(), label: labelOf(shard, shardCount) }
  })
  const clusters = shards.map(({ cluster }) => cluster)
  const stop = listenForStop(() => {
    for (const cluster of clusters) cluster.killAllNow()
  })
  const screen = new Screen(process.stdout)
  for (const shard of shards) tell(shard, screen)

  try {
    control = await Control.open(clusters)
    const urls = clusters.map((cluster) => cluster.urls)
    const reach = { urls: urls[0]!, control: control.url }
    dataDir.noteReach({ ...reach, ...(shardCount > 1 && { shards: urls }) })
    for (const cluster of clusters) cluster.startAll()
    introduce(shards, screen)
    const startedAtMs = performance.now()
    const led = shards.map(async ({ cluster, label }) => {
      const leader = await cluster.waitForLeader()
      const passed = seconds((performance.now() - startedAtMs) / 1000)
      screen.print(`${label}${leader} leads after ${passed}.`)
      return true
    })
    const isLed = await Promise.race([Promise.all(led), stop.asked])
    if (isLed !== undefined) await showUntil(stop, shards, screen)
    return 0
  } finally {
    screen.clear()
    screen.print('Stopping …')
    control?.close()
    await Promise.all(clusters.map((cluster) => cluster.stopAll()))
    stop.release()
    screen.print('Stopped; the data is kept.')
  }
}

interface RunningShard {
  readonly cluster: ClusterProcesses
  /** What each node does if it does not answer. */
  readonly states: Map<string, string>
  /** Begins each line about this shard. Empty if there is only one cluster. */
  readonly label: string
}

function labelOf(shard: number, count: number): string {
  return count === 1 ? '' : `shard ${shard}: `
}

function introduce(shards: readonly RunningShard[], screen: Screen): void {
  const [{ cluster }] = shards as [RunningShard]
  const event = '{"topic":"orders","event_id":"o-1","payload":{"total":42}}'
  const publish = `curl -s ${cluster.url('n1')}/publish -H 'content-type: application/json' -d '${event}'`
  const hint =
    shards.length === 1
      ? ['Try it, twice, on any of them:', `  ${publish}`]
      : ['Each shard stores a part of the topics, and refuses the others with 421.']
  screen.print(
    [
      ...shards.map(
        ({ cluster: { ids, urls }, label }) => `${label}${ids.length} nodes: ${urls.join('  ')}`,
      ),
      `data and logs in ${cluster.dataDir.path}`,
      ...hint,
      '',
    ].join('\n'),
  )
}

/** Prints when nodes start, end or refuse to run. */
function tell({ cluster, states, label }: RunningShard, screen: Screen): void {
  cluster.on('started', (id) => states.set(id, 'no answer'))
  cluster.on('exited', (exit) => states.set(exit.id, 'stopped'))
  cluster.on('restarting', (exit, delayMs) => {
    states.set(exit.id, 'restarting')
    screen.print(`${label}${exitText(exit)}; starting it again in ${seconds(delayMs / 1000)}`)
  })
  cluster.on('refused', (exit) => {
    states.set(exit.id, 'refused')
    screen.print(
      `${label}${exitText(exit)}\nIt is not started again; its log is ${cluster.logPath(exit.id)}`,
    )
  })
}

async function showUntil(
  stop: StopWish,
  shards: readonly RunningShard[],
  screen: Screen,
): Promise<void> {
  const everyMs = screen.redraws ? TERMINAL_REFRESH_MS : LINE_EVERY_MS
  const before = new Map<RunningShard, Look>()
  while (!stop.isAsked()) {
    const texts: string[] = []
    for (const shard of shards) {
      const { cluster, states, label } = shard
      const refused = [...states.values()].filter((state) => state === 'refused')
      if (2 * refused.length >= cluster.ids.length) {
        throw new CommandError(`${label}too many nodes refuse to run for a majority`)
      }
      const look: Look = await lookAt(cluster, states)
      const show = screen.redraws ? summaryBlock : summaryLine
      texts.push(`${label}${show(look, before.get(shard) ?? null)}`)
      before.set(shard, look)
    }
    const text = texts.join('\n')
    if (screen.redraws) screen.draw(text)
    else screen.print(text)
    await stop.sleep(everyMs)
  }
}

async function lookAt(
  cluster: ClusterProcesses,
  states: ReadonlyMap<string, string>,
): Promise<Look> {
  const stats = await cluster.stats()
  const atMs = performance.now()
  const up = [...stats].flatMap(([id, view]) => (view === null ? [] : [{ id, view }]))
  // The nodes are compared at the place in the log that the slowest one has reached. The others
  // still know the hash of what they had stored there.
  const index = Math.min(...up.map(({ view }) => view.applied_index))
  const ids = up.map(({ id }) => id)
  const digests = up.length < 2 ? [] : await cluster.digests(ids, index)
  return { atMs, stats, states, comparison: comparisonText(index, digests) }
}
