// Nodes in this process that a client or a command can reach.

import { onTestFinished } from 'vitest'
import { createApiServer } from '../../../node/front/http/server.ts'
import { type NodeOptions, startNode } from '../../node/harness.ts'

export async function servedNode(options: NodeOptions = {}) {
  const node = await startNode(options)
  const server = createApiServer(node.api, node.app, 100)
  onTestFinished(() => server.close(0))
  return { ...node, url: `http://127.0.0.1:${await server.listen('127.0.0.1', 0)}` }
}
