// `sekali found`: founds a cluster of empty nodes, and waits until all of them serve.

import { setTimeout as sleep } from 'node:timers/promises'
import { type Founding, foundingSchema } from '../../client/contract/api/members.ts'
import type { Cluster } from '../../client/contract/api/state.ts'
import { errorOf } from '../../client/sdk/call/failures.ts'
import { failureText } from '../../client/sdk/platform/transport.ts'
import { CommandError, decimalNumber, runCommand } from './common/args.ts'
import { membersLine } from './common/member-text.ts'
import { NodeClient } from './common/node-client.ts'
import { holdsWithin } from './common/poll.ts'
import { type ChosenShard, prefixOf, scopeOf } from './common/shards.ts'
import { print, say } from './common/terminal.ts'

const WAIT_SECONDS = 60
const POLL_MS = 200
/** The other founders follow the first leader within a few heartbeats. */
const HEALTHY_MS_MAX = 10_000
/** After these, a node may still found the cluster, or find that it exists. */
const PASSING: readonly string[] = ['not_connected', 'outcome_unknown', 'overloaded', 'stopping']

const RESULTS: Readonly<Record<Founding['outcome'], string>> = {
  founded: 'the cluster is founded',
  exists: 'the cluster exists already, and nothing was changed',
}

await runCommand('found', async (values) => {
  const range = { min: 0, max: 86_400 }
  const seconds =
    values.wait === undefined ? WAIT_SECONDS : decimalNumber('--wait', values.wait, range)
  const { shards } = await scopeOf(values, { waitMs: 1_000 * seconds })
  const failures: string[] = []
  for (const shard of shards) {
    const nodes = shard.urls.map((url) => new NodeClient(url, { connections: 1 }))
    try {
      print(prefixOf(shard) + (await found(shard, nodes, performance.now() + 1_000 * seconds)))
    } catch (error) {
      if (!(error instanceof CommandError)) throw error
      failures.push(prefixOf(shard) + error.message)
    } finally {
      await Promise.all(nodes.map((node) => node.close()))
    }
  }
  if (failures.length > 0) throw new CommandError(failures.join('; '))
  return 0
})

/** One node at a time: if the URLs are of different clusters by mistake, at most one is founded. */
async function found(shard: ChosenShard, nodes: NodeClient[], untilMs: number): Promise<string> {
  const told = new Set<string>()
  for (; ; await sleep(POLL_MS)) {
    const reasons: string[] = []
    for (const node of await toAsk(nodes)) {
      const result = await ask(node)
      if ('outcome' in result) return `${RESULTS[result.outcome]}: ${await membersOf(node, result)}`
      reasons.push(`${node.url}: ${result.reason}`)
    }
    if (performance.now() >= untilMs)
      throw new CommandError(`no node has confirmed a cluster; ${reasons.join('; ')}`)
    for (const reason of new Set(reasons).difference(told)) {
      say(`${prefixOf(shard)}waiting: ${reason}`)
      told.add(reason)
    }
  }
}

/** If one of the given nodes has a leader, no other is asked to found anything. */
async function toAsk(nodes: NodeClient[]): Promise<NodeClient[]> {
  const views = await Promise.all(nodes.map((node) => node.cluster().catch(() => null)))
  const led = nodes.filter((_, place) => views[place]?.leader)
  return led.length > 0 ? led : nodes
}

async function ask(node: NodeClient): Promise<Founding | { readonly reason: string }> {
  const answer = await node.request('POST', '/cluster').catch(failureText)
  if (typeof answer === 'string') return { reason: answer }
  const founding = foundingSchema.safeParse(answer.body)
  if (answer.status === 200 && founding.success) return founding.data
  const error = errorOf(answer.status, answer.body)
  // A balancer may have no node to ask yet.
  if (error === null) return { reason: `it answered ${answer.status}` }
  if (PASSING.includes(error.code)) return { reason: error.message }
  throw new CommandError(`${node.url}: ${error.message}`)
}

async function membersOf(node: NodeClient, { outcome }: Founding): Promise<string> {
  let line = `${node.url} does not list its members`
  const isHealthy = ({ members }: Cluster) => members.every(({ health }) => health === 'healthy')
  const look = async (): Promise<boolean> => {
    const cluster = await node.cluster().catch(() => null)
    if (cluster !== null) line = membersLine(cluster)
    return cluster !== null && isHealthy(cluster)
  }
  await holdsWithin(outcome === 'founded' ? HEALTHY_MS_MAX : 0, look, POLL_MS)
  return line
}
