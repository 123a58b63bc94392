// Measures how long a start takes with a million events in the store: for one node after a normal
// stop, for one node after kill -9, and for all nodes at once.
//
// One node has started when it follows the leader. All nodes have started when a publish is
// acknowledged.

import { fillUpTo, publishing } from '../load.ts'
import type { Line, Value } from '../results.ts'
import type { Bench } from '../types.ts'

const STORED = 1_000_000
const START_MS_MAX = 120_000

export async function restart(bench: Bench): Promise<Line[]> {
  const { cluster, leader, options, tell } = bench
  const stored = options.events || STORED
  await fillUpTo(bench, stored)
  const follower = cluster.ids.find((id) => id !== leader)!

  const values: Record<string, Value> = {}
  const time = async (name: string, start: () => Promise<unknown>): Promise<void> => {
    tell(name)
    const startMs = performance.now()
    await start()
    values[name] = { value: (performance.now() - startMs) / 1_000, unit: 's' }
  }
  const startOne = (): Promise<string> => {
    cluster.start(follower)
    return cluster.waitForAll(START_MS_MAX)
  }
  await cluster.stop(follower)
  await time('one node, stopped before', startOne)
  await cluster.kill(follower)
  await time('one node, killed before', startOne)
  await Promise.all(cluster.ids.map((id) => cluster.kill(id)))
  const load = publishing(bench, { inFlight: cluster.ids.length, urls: cluster.urls })
  await time('all nodes, killed before, until a publish is acknowledged', () => {
    cluster.startAll()
    return load.run(START_MS_MAX, ({ operations }) => operations > 0)
  })
  load.close()
  return [{ label: `restart with ${stored} events`, values }]
}
