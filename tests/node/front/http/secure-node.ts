// A node behind a real https server, on a clock that begins at the real time of day.

import { once } from 'node:events'
import type { IncomingMessage } from 'node:http'
import { type RequestOptions, request } from 'node:https'
import { onTestFinished } from 'vitest'
import type { TlsSettings } from '../../../../node/config/tls-files.ts'
import {
  type ApiServer,
  createApiServer,
  SERVER_TIMES,
} from '../../../../node/front/http/server.ts'
import { startNode, type TestNode } from '../../harness.ts'

interface SecureNode {
  readonly node: TestNode
  readonly server: ApiServer
  readonly url: string
  /** With a body, a POST. Without an `agent`, on a new connection. */
  send(path: string, options?: RequestOptions, body?: object): Promise<IncomingMessage>
}

export async function startSecureNode(tls: TlsSettings, ca: string): Promise<SecureNode> {
  const node = await startNode()
  node.clock.wallShiftMs = Date.now() - node.clock.wallMs()
  const server = createApiServer(node.api, node.app, 100, SERVER_TIMES, tls)
  const url = `https://127.0.0.1:${await server.listen('127.0.0.1', 0)}`
  onTestFinished(() => server.close(0))
  const send: SecureNode['send'] = async (path, options, body) => {
    const post = body && { method: 'POST', headers: { 'content-type': 'application/json' } }
    const sent = request(url + path, { ca, agent: false, ...post, ...options })
    const [response] = await once(sent.end(JSON.stringify(body)), 'response')
    return response
  }
  return { node, server, url, send }
}
