// Brings a list of node URLs up to date with the members that the cluster has now.
//
// GET /cluster does not name removed nodes, and a member may have several addresses. So a silent URL
// counts as a removed node only if every member responds elsewhere.

import type { Cluster } from '../../../client/contract/api/state.ts'
import { NodeClient } from '../common/node-client.ts'
import { say } from '../common/terminal.ts'

const RESPONSE_MS_MAX = 3_000

/** Null if the node does not respond. */
type Ask = (url: string) => Promise<Cluster | null>

/** `isSelection`: the user has picked these nodes, so others join them only in place of one that goes. */
export async function presentMembers(
  given: readonly string[],
  isSelection: boolean,
  ask: Ask = clusterAt,
  tell: (text: string) => void = say,
): Promise<readonly string[]> {
  const reports = await Promise.all(given.map(ask))
  const [newest] = reports
    .filter((report) => report !== null)
    .sort((one, other) => other.applied_index - one.applied_index)
  // Without a leader, a node may have missed changes.
  if (!newest?.leader) return given

  const waiting = newest.members.filter(({ membership }) => membership === 'waiting')
  const others = newest.members.filter(
    (member) =>
      !waiting.includes(member) && !reports.some((one) => one?.node_id === member.node_id),
  )
  const found = await Promise.all(
    others.map(async ({ node_id, url }) => {
      // The token must not travel in the clear if the user has given TLS addresses only.
      const isSafe = url !== null && given.some((one) => one.split(':')[0] === url.split(':')[0])
      return isSafe && !given.includes(url) && (await ask(url))?.node_id === node_id ? url : null
    }),
  )
  const kept = given.filter((url, place) => {
    const id = reports[place]?.node_id
    const isOut = id ? waiting.some(({ node_id }) => node_id === id) : !found.includes(null)
    if (isOut)
      tell(`${url} is left out: ${id ? `${id} waits to be added` : 'it is silent, and no member'}`)
    return !isOut
  })
  const added = isSelection && kept.length === given.length ? [] : found
  const unasked = others.filter((_, place) => !added[place]).map(({ node_id }) => node_id)
  if (unasked.length > 0 && !reports.includes(null)) tell(`members left out: ${unasked.join(', ')}`)
  return [...kept, ...added.filter((url) => url !== null)]
}

async function clusterAt(url: string): Promise<Cluster | null> {
  const node = new NodeClient(url, { connections: 1, timeoutMs: RESPONSE_MS_MAX })
  const cluster = await node.cluster().catch(() => null)
  await node.close()
  return cluster
}
