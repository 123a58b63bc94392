// `sekali compare`: checks that all nodes store the same events. It asks each node, and waits until
// they can be compared.
//
// Exit code 0: nothing differs. Exit code 1: a digest or a counter differs at the same applied
// index, a node has other clients or hooks, or a node does not answer in time. It only reads, so it
// can run while clients publish.
//
// Like `check`, it follows changes of members. It leaves out a node that waits to be added, and a silent URL if
// all members respond elsewhere.

import { performance } from 'node:perf_hooks'
import { decimalNumber, runCommand, UsageError, type ValuesOf } from './common/args.ts'
import { NodeClient } from './common/node-client.ts'
import { IS_IT_RUNNING } from './common/nodes.ts'
import { scopeOf } from './common/shards.ts'
import { linesOf, print } from './common/terminal.ts'
import { meet, type WatchedNode } from './compare/meeting.ts'
import { presentMembers } from './compare/members.ts'
import { type DigestLook, judge, NodeHistory, sideBySide } from './compare/verdict.ts'

const ANSWER_MS_MAX = 3_000

await runCommand('compare', main)

async function main(values: ValuesOf<'compare'>): Promise<number> {
  const waitS = decimalNumber('--wait', values.wait ?? '10', { min: 0, max: 3_600 })
  const { shards } = await scopeOf(values, { waitMs: 1_000 * waitS })
  let code = 0
  for (const { urls, name } of shards) {
    if (name !== null) print(name)
    const members = await presentMembers(urls, values.nodes !== undefined)
    code = Math.max(code, await compareNodes(members, waitS, values['allow-missing']))
  }
  return code
}

async function compareNodes(
  urls: readonly string[],
  waitS: number,
  allowMissing: boolean,
): Promise<number> {
  if (urls.length < 2) throw new UsageError('at least two nodes are needed for a comparison')
  const nodes = urls.map((url) => ({
    history: new NodeHistory(url),
    client: new NodeClient(url, { connections: 2, timeoutMs: ANSWER_MS_MAX }),
  }))
  try {
    const meeting = await meet(nodes, performance.now() + 1000 * waitS, allowMissing)
    const digests = meeting.index === null ? await latestDigests(nodes) : null
    const histories = nodes.map((node) => node.history)
    const verdict = judge(histories, meeting, digests, allowMissing)
    print(...linesOf(sideBySide(histories, meeting.index)), ...verdict.findings)
    const isAnyThere = histories.some(({ latest }) => latest !== null)
    if (!isAnyThere) print(IS_IT_RUNNING)
    return verdict.equal ? 0 : 1
  } finally {
    await Promise.all(nodes.map((node) => node.client.close()))
  }
}

/**
 * Asks all nodes for their digests at an index that all of them have reached. The nodes remember
 * the digests of earlier indexes. So this also works while clients publish fast.
 */
async function latestDigests(nodes: readonly WatchedNode[]): Promise<DigestLook | null> {
  const answering = nodes.filter(({ history }) => history.latest !== null)
  if (answering.length < 2) return null
  const index = Math.min(...answering.map(({ history }) => history.latest!.applied_index))
  const digests = answering.map(({ client }) =>
    client.digest(index).then(
      ({ digest, state_digest }) => `${digest} ${state_digest}`,
      () => null,
    ),
  )
  return { index, digests: await Promise.all(digests) }
}
