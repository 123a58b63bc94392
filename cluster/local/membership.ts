// Adds and removes the nodes of a running local cluster, by the routes that an operator uses.

import { setTimeout as sleep } from 'node:timers/promises'
import { votersFor } from '../../client/contract/api/members.ts'
import type { Cluster, Member } from '../../client/contract/api/state.ts'
import { CommandError } from '../commands/common/args.ts'
import { detailOf, NodeClient } from '../commands/common/node-client.ts'
import type { Links } from './links.ts'
import { PORTS_PER_CLUSTER, refuseBusyNodes } from './ports.ts'
import type { ClusterProcesses } from './processes.ts'

/** After an upgrade, a cluster admits new nodes only when it has switched its log format, in a minute. */
const CHANGE_MS_MAX = 120_000
const POLL_MS = 100

/**
 * Stores the wish that a started node be a member. Waits for it to connect, and for a leader. A refusal
 * is a CommandError whose `cause` is the error code.
 */
export function addMember(cluster: ClusterProcesses, id: string): Promise<void> {
  return change(cluster, 'PUT', id, 'not_connected')
}

/** Starts a new node on free ports, and stores the wish that it be a member. Resolves with its id. */
export async function startMember(cluster: ClusterProcesses, links: Links | null): Promise<string> {
  let ports = cluster.nextPorts()
  const isFree = (): Promise<boolean> =>
    refuseBusyNodes([ports]).then(
      () => true,
      () => false,
    )
  // Another program may have taken these ports since the start.
  for (let tries = 1; tries < PORTS_PER_CLUSTER && !(await isFree()); tries++) {
    ports = cluster.nextPorts([ports.id])
  }
  cluster.add(ports.id)
  await links?.add(ports)
  cluster.start(ports.id)
  await addMember(cluster, ports.id)
  return ports.id
}

/** Resolves when the wish is stored. The process ends later, and then `cluster` emits `removed`. */
export function removeMember(
  cluster: ClusterProcesses,
  id: string,
  { waitsForHealth = false } = {},
): Promise<void> {
  return change(cluster, 'DELETE', id, waitsForHealth ? 'would_lose_majority' : null)
}

/** The voters and learners, as the leader sees them. */
export async function membersOf(cluster: ClusterProcesses): Promise<Member[]> {
  const { members } = await askLeader(cluster, (client) => client.cluster())
  return members.filter(isAdded)
}

/** The same, with every change that has been acknowledged. Waits for a leader that can confirm that. */
export async function currentMembersOf(
  cluster: ClusterProcesses,
  timeoutMs = CHANGE_MS_MAX,
): Promise<Member[]> {
  for (const deadlineMs = performance.now() + timeoutMs; ; await sleep(POLL_MS)) {
    const state = await askLeader(cluster, currentState).catch(() => null)
    if (state !== null) return state.members.filter(isAdded)
    if (performance.now() < deadlineMs && !cluster.isOver) continue
    throw new CommandError('no leader has confirmed the members. Nothing was changed')
  }
}

const isAdded = ({ membership }: Member): boolean => membership !== 'waiting'

/** Resolves with the voters when no change is under way: nobody leaves, and no learner is due. */
export async function untilSettled(
  cluster: ClusterProcesses,
  timeoutMs = CHANGE_MS_MAX,
): Promise<string[]> {
  for (const deadlineMs = performance.now() + timeoutMs; ; await sleep(POLL_MS)) {
    const state = await askLeader(cluster, currentState).catch(() => null)
    const members = state?.members.filter(isAdded) ?? []
    const voters = members.filter(({ membership }) => membership === 'voter')
    const isSettled =
      voters.length > 0 &&
      voters.length === votersFor(members.length, state?.voters_min ?? 1) &&
      voters.every(({ counts }) => counts) &&
      members.every(({ membership }) => membership !== 'leaving')
    if (isSettled) return voters.map(({ node_id }) => node_id)
    if (performance.now() < deadlineMs && !cluster.isOver) continue
    const states = members.map(({ node_id, membership }) => `${node_id} ${membership}`)
    throw new CommandError(`the members have not settled: ${states.join(', ') || 'no leader'}`)
  }
}

/** `GET /cluster` is a local read, and a new leader may not have applied the last wish yet. */
async function currentState(client: NodeClient): Promise<Cluster | null> {
  const { status } = await client.request('GET', '/stats?consistency=linearizable')
  return status === 200 ? client.cluster() : null
}

/** `passing`: a refusal that is waited out. */
async function change(
  cluster: ClusterProcesses,
  method: 'PUT' | 'DELETE',
  id: string,
  passing: string | null,
) {
  for (const deadlineMs = performance.now() + CHANGE_MS_MAX; ; await sleep(POLL_MS)) {
    const response = await askLeader(cluster, (client) =>
      client.request(method, `/members/${id}`),
    ).catch((error: Error) => ({ status: 503, body: { detail: error.message } }))
    if (response.status === 200) return
    const { code } = response.body as { code?: string }
    const mayPass = response.status === 503 || code === passing
    const isGone = cluster.isOver || (method === 'PUT' && !cluster.ids.includes(id))
    if (mayPass && !isGone && performance.now() < deadlineMs) continue
    const verb = method === 'PUT' ? 'added' : 'removed'
    throw new CommandError(`${id} was not ${verb}${detailOf(response.body)}`, { cause: code })
  }
}

async function askLeader<Result>(
  cluster: ClusterProcesses,
  ask: (client: NodeClient) => Promise<Result>,
): Promise<Result> {
  const leader = await cluster.waitForLeader()
  // A leader that somebody else has started is known to its followers.
  const follower = async () =>
    [...(await cluster.stats())].find(([, stats]) => stats?.leader_id === leader)?.[0]
  const id = cluster.ids.includes(leader) ? leader : ((await follower()) ?? cluster.ids[0]!)
  const client = new NodeClient(cluster.url(id), { connections: 1 })
  return ask(client).finally(() => client.close())
}
