// Nodes pack a burst after it. Without this wait, a measurement would pay for the events of the one before.

import { CommandError } from '../../commands/common/args.ts'
import { NodeClient } from '../../commands/common/node-client.ts'
import { holdsWithin } from '../../commands/common/poll.ts'
import type { Bench } from './types.ts'

const PACKED_MS_MAX = 1_800_000
const LOOK_EVERY_MS = 250
const PENDING = /^sekali_(?:search_blocks\{summary="pending"\}|pack_pending_blocks) [1-9]/m

export async function untilPacked({ cluster, tell }: Bench): Promise<void> {
  tell('waiting until the nodes have indexed and packed all blocks')
  for (const url of cluster.urls) {
    const node = new NodeClient(url)
    const isDone = async () => !PENDING.test(String((await node.request('GET', '/metrics')).body))
    if (!(await holdsWithin(PACKED_MS_MAX, isDone, LOOK_EVERY_MS).finally(() => node.close())))
      throw new CommandError(`${url} has not packed its blocks in time`)
  }
}
