// Waits until all nodes were seen at the same place in the Raft log. Only there can their states be
// compared: a node that has applied more of the log stores more events.
//
// While clients publish, two nodes may never be at the same place at the same moment. So every
// answer is kept. It is enough if each node was seen at this place at some time.

import { performance } from 'node:perf_hooks'
import { setTimeout as sleep } from 'node:timers/promises'
import { failureText } from '../../../client/sdk/platform/transport.ts'
import type { NodeClient } from '../common/node-client.ts'
import { commonIndex, furthest, type Meeting, type NodeHistory } from './verdict.ts'

const POLL_MS = 50

export interface WatchedNode {
  readonly history: NodeHistory
  readonly client: NodeClient
}

/**
 * Asks the nodes until it finds such a place, or until the deadline. With `allowMissing`, two nodes
 * that answer are enough.
 */
export async function meet(
  nodes: readonly WatchedNode[],
  deadlineMs: number,
  allowMissing: boolean,
): Promise<Meeting> {
  let target: number | null = null
  for (;;) {
    await Promise.all(nodes.map(look))
    const answering = nodes.flatMap(({ history }) => (history.latest === null ? [] : [history]))
    target ??= furthest(answering)
    const enough = answering.length === nodes.length || (allowMissing && answering.length > 1)
    const index = enough ? commonIndex(answering) : null
    if (index !== null || performance.now() >= deadlineMs) return { index, target: target ?? 0 }
    await sleep(POLL_MS)
  }
}

async function look({ history, client }: WatchedNode): Promise<void> {
  try {
    history.add(await client.stats())
  } catch (error) {
    history.fail(failureText(error))
  }
}
