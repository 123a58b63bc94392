// Asks the running `start` to kill or restart one of its nodes. control.ts does it.

import { z } from 'zod'
import { CommandError, UsageError } from '../commands/common/args.ts'
import { NodeClient } from '../commands/common/node-client.ts'
import { DATA_DEFAULT, IS_IT_RUNNING } from '../commands/common/nodes.ts'
import { clusterOn } from '../commands/common/running.ts'

/** A restart waits for the node to stop, and then to be ready. */
const ORDER_MS_MAX = 60_000

const answerSchema = z.object({
  node: z.string().optional(),
  for: z.number().optional(),
  error: z.string().optional(),
})

export interface Order {
  readonly action: 'kill' | 'restart'
  /** The id of a node, or `leader`. */
  readonly node: string | undefined
  /** The data directory of the cluster. */
  readonly data: string | undefined
  readonly query?: string
}

/** Returns the id of the node, and after a kill in how many seconds it starts again. */
export async function giveOrder(order: Order): Promise<{ node: string; for?: number | undefined }> {
  const { action, node: name, data = DATA_DEFAULT, query = '' } = order
  if (name === undefined) throw new UsageError(`which node? sekali ${action} leader`)
  const control = clusterOn(data)?.control ?? null
  if (control === null) {
    throw new CommandError(
      `\`start\` does not run on ${data}; --data names another folder. ${IS_IT_RUNNING}`,
    )
  }
  // Not fetch(), which would send this loopback call to the proxy of NODE_USE_ENV_PROXY.
  const client = new NodeClient(control, { timeoutMs: ORDER_MS_MAX })
  const path = `/nodes/${encodeURIComponent(name)}/${action}${query}`
  const { body } = await client.request('POST', path).finally(() => client.close())
  const answer = answerSchema.parse(body)
  const { node, error = 'it was not done' } = answer
  if (node === undefined) throw new CommandError(error)
  return { node, for: answer.for }
}
