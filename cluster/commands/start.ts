// `sekali start`: runs nodes as processes on this machine. It starts them again when they die, and
// stops them after Ctrl-C.
//
// It runs the nodes that the data directory has, and adds more if --nodes asks for them. If a node refuses to run, it stays stopped,
// and the reason is shown. If a majority of the nodes has stopped in this way, the command ends.

import { performance } from 'node:perf_hooks'
import { Control } from '../local/control.ts'
import { DataDir } from '../local/data-dir.ts'
import { exitText } from '../local/exits.ts'
import { nodeEnv } from '../local/node-env.ts'
import {
  basePortOf,
  NODES_MAX,
  PORTS_PER_CLUSTER,
  portsOf,
  portsOfNode,
  refuseBusyNodes,
} from '../local/ports.ts'
import { ClusterProcesses } from '../local/processes.ts'
import { grow, planGrowth } from '../local/resize.ts'
import { comparisonText, type Look, summaryBlock, summaryLine } from '../local/summary.ts'
import { CommandError, runCommand, type ValuesOf, wholeNumber } from './common/args.ts'
import { seconds } from './common/format.ts'
import { DATA_DEFAULT } from './common/nodes.ts'
import { Screen } from './common/screen.ts'
import { listenForStop, type StopWish } from './common/signals.ts'

const TERMINAL_REFRESH_MS = 1_000
const LINE_EVERY_MS = 5_000
const SHARDS_MAX = 9
const NODES_DEFAULT = 3

await runCommand('start', main)

async function main(values: ValuesOf<'start'>): Promise<number> {
  const basePort = basePortOf(values['base-port'] ?? '8001')
  const count =
    values.nodes === undefined
      ? null
      : wholeNumber('--nodes', values.nodes, { min: 1, max: NODES_MAX })
  const shardCount = wholeNumber('--shards', values.shards ?? '1', { min: 1, max: SHARDS_MAX })
  const env = nodeEnv(values['node-env'])
  const dataDir = DataDir.open(values.data ?? DATA_DEFAULT)
  const isFresh = values.fresh === true
  const plans = await planShards(dataDir, { basePort, count, shardCount, isFresh })

  let control: Control | null = null
  const shards = plans.map((plan, shard) => {
    if (isFresh) plan.dataDir.empty()
    if (plan.isNew) plan.dataDir.setLogsAside(plan.ids)
    const place = shardCount === 1 ? {} : { SHARD: `${shard}/${shardCount}` }
    const cluster = new ClusterProcesses({
      ...{ ...plan, count: plan.ids.length, env: { ...place, ...env } },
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
    const noteReach = () => {
      const urls = clusters.map((cluster) => cluster.urls)
      const reach = { urls: urls[0]!, control: control!.url }
      dataDir.noteReach({ ...reach, ...(shardCount > 1 && { shards: urls }) })
    }
    noteReach()
    for (const cluster of clusters) cluster.on('added', noteReach).on('removed', noteReach)
    for (const cluster of clusters) cluster.startAll()
    introduce(shards, screen)
    const startedAtMs = performance.now()
    const led = shards.map(async (shard, number) => {
      const { cluster, label } = shard
      const leader = await cluster.waitForLeader()
      const passed = seconds((performance.now() - startedAtMs) / 1000)
      screen.print(`${label}${leader} leads after ${passed}.`)
      if (!plans[number]!.isNew) await beginGrowth(shard, count, screen)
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

interface Wanted {
  readonly basePort: number
  readonly count: number | null
  readonly shardCount: number
  readonly isFresh: boolean
}

/** Which nodes each shard begins with. Throws if a port is busy, before anything is deleted. */
async function planShards(
  dataDir: DataDir,
  { basePort: first, count, shardCount, isFresh }: Wanted,
) {
  const plans: { dataDir: DataDir; basePort: number; ids: string[]; isNew: boolean }[] = []
  try {
    for (let shard = 0; shard < shardCount; shard++) {
      const own = dataDir.ofShard(shard)
      const basePort = first + PORTS_PER_CLUSTER * shard
      const found = isFresh ? [] : own.nodeIds()
      const founders = portsOf(count ?? plans[0]?.ids.length ?? NODES_DEFAULT, basePort)
      const ids = found.length > 0 ? found : founders.map(({ id }) => id)
      plans.push({ dataDir: own, basePort, ids, isNew: found.length === 0 })
      if (!isFresh && found.length === 0 && own.retiredIds().length > 0) {
        throw new CommandError(
          `${own.path} has only nodes that were removed (${own.retiredIds().join(', ')}): give --data another directory, or delete their data with --fresh`,
        )
      }
      await refuseBusyNodes(ids.map((id) => portsOfNode(id, basePort)))
    }
    return plans
  } catch (error) {
    for (const own of new Set([dataDir, ...plans.map((plan) => plan.dataDir)])) own.release()
    throw error
  }
}

/** The cluster serves meanwhile, and also goes on if it cannot grow. */
async function beginGrowth(
  { cluster, label }: RunningShard,
  count: number | null,
  screen: Screen,
): Promise<void> {
  const planned = await planGrowth(cluster, count)
  if (planned.length === 0) return
  const nodes = planned.map((id) => `${id} (${cluster.url(id)})`).join(', ')
  screen.print(`${label}Adding ${nodes}. Just after an upgrade, this takes a minute.`)
  grow(cluster, planned, count).then(
    (voters) => screen.print(`${label}The voters are now ${voters.join(', ')}.`),
    (error: Error) => cluster.isOver || screen.print(`${label}${error.message}`),
  )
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
  const publish = `curl -s ${cluster.urls[0]}/publish -H 'content-type: application/json' -d '${event}'`
  const hint =
    shards.length === 1
      ? ['Try it, twice, on any of them:', `  ${publish}`]
      : ['Each shard stores a part of the topics, and refuses the others with 421.']
  screen.print(
    ...shards.map(
      ({ cluster: { ids, urls }, label }) => `${label}${ids.length} nodes: ${urls.join('  ')}`,
    ),
    `data and logs in ${cluster.dataDir.path}`,
    ...hint,
    '',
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
  cluster.on('removed', (id) => {
    states.delete(id)
    const directory = cluster.dataDir.nodeDir(id)
    screen.print(
      `${label}${id} is no member, and is not started again. You may delete ${directory}`,
    )
  })
  cluster.on('refused', (exit) => {
    states.set(exit.id, 'refused')
    screen.print(
      `${label}${exitText(exit)}`,
      `It is not started again; its log is ${cluster.logPath(exit.id)}`,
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
      if (cluster.ids.length === 0) throw new CommandError(`${label}all nodes here were removed`)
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
    else screen.print(...texts)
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
