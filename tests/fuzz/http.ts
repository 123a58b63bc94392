// Feeds raw bytes to the HTTP server of a node in this process: its fast path, headers, queries and routes.

import { once } from 'node:events'
import { connect } from 'node:net'
import { setTimeout as sleep } from 'node:timers/promises'
import { createApiServer } from '../../node/front/http/server.ts'
import { openNode } from '../node/harness.ts'
import { httpRequest } from './notations.ts'

/** The node's log is in memory, and never shrinks. */
const REQUESTS_PER_NODE = 300
/** An incomplete request gets no response. */
const SILENCE_MS = 10

export const PUBLISH =
  'POST /publish HTTP/1.1\r\nhost: node\r\ncontent-type: application/json; charset=utf-8\r\n' +
  'content-length: LENGTH\r\n\r\n{"topic":"a.b","event_id":"1","payload":{"status":504}}'

let current = null

async function start() {
  const node = await openNode()
  const server = createApiServer(node.api, node.app, 100)
  return { node, server, port: await server.listen('127.0.0.1', 0), requests: 0 }
}

/** Throws if the node has logged a bug. */
export async function serve(bytes: Buffer): Promise<void> {
  if (current?.requests === REQUESTS_PER_NODE) {
    await current.server.close(0)
    await current.node.close()
    current = null
  }
  current ??= await start()
  current.requests += 1
  const socket = connect({ port: current.port, host: '127.0.0.1', noDelay: true })
  // After this request, the fast path knows the head.
  socket.write(httpRequest(PUBLISH))
  await once(socket, 'data')
  socket.on('error', () => {}).write(bytes)
  await Promise.race([new Promise((resolve) => socket.once('data', resolve)), sleep(SILENCE_MS)])
  socket.resetAndDestroy()
  const [fault] = current.node.faults.splice(0)
  if (fault !== undefined) throw new Error(fault)
}
