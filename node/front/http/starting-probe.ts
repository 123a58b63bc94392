// Answers on OPS_PORT until the node is up. A restore, a conversion or a check of all tables can take
// hours, and a supervisor that got no response to /livez would kill the node and make it begin again.

import { once } from 'node:events'
import { createServer } from 'node:http'
import { PROBLEM_MEDIA_TYPE } from '../../../client/contract/api/problem.ts'
import { SekaliError } from '../../../client/errors.ts'
import type { Config } from '../../config/settings.ts'
import { OPS_CONNECTIONS_MAX } from './connection-limit.ts'
import { problemOf } from './problems.ts'

export interface StartingProbe {
  /** Frees the port. May be called again. */
  close(): Promise<void>
}

export async function answerWhileStarting(ops: Config['ops']): Promise<StartingProbe> {
  if (ops === null) return { close: async () => {} }
  const server = createServer(({ url = '' }, response) => {
    const [path = ''] = url.split('?')
    const isLiveness = path === '/livez'
    const starting = new SekaliError('rebuilding', 'this node is starting')
    response.writeHead(isLiveness ? 200 : 503, {
      'content-type': isLiveness ? 'application/json' : PROBLEM_MEDIA_TYPE,
      connection: 'close',
    })
    response.end(JSON.stringify(isLiveness ? { status: 'alive' } : problemOf(starting, path, null)))
  })
  server.maxConnections = OPS_CONNECTIONS_MAX
  await once(server.listen(ops.port, ops.host), 'listening')
  return {
    close: () =>
      new Promise((resolve) => {
        server.close(() => resolve())
        server.closeAllConnections()
      }),
  }
}
