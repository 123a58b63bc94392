// Answers that are more than a `c.json()`, and the headers that every answer has.

import { RESPONSE_ALREADY_SENT } from '@hono/node-server/utils/response'
import { HEADERS } from '../../../client/contract/api/headers.ts'
import { http } from '../../../raft/transport/node-http.ts'
import type { Node } from '../api.ts'

export const JSON_MEDIA_TYPE = 'application/json'

/** For routes that write to the connection themselves. */
export { RESPONSE_ALREADY_SENT }

type Headers = Readonly<Record<string, string>>

export interface Answer {
  readonly status?: number
  readonly headers?: Headers
  /** By default, this is JSON. */
  readonly body: string | Uint8Array
}

/** With plain headers, as here, an answer is several times faster than with `c.body()`. */
export function responseOf({ status = 200, headers, body }: Answer): Response {
  return new Response(body as string, { status, headers: { ...JSON_TYPE, ...headers } })
}

export const JSON_TYPE = { 'content-type': JSON_MEDIA_TYPE }

/** For JSON that is already text. */
export function answerJson(body: string | Uint8Array, headers?: Headers): Response {
  return responseOf({ body, ...(headers && { headers }) })
}

export function standingHeaders({
  backend,
  shard,
  isPublic,
}: Pick<Node, 'backend' | 'shard' | 'isPublic'>): Record<string, string> {
  if (isPublic) return {}
  const standing = backend.standing()
  return {
    [HEADERS.node]: standing.nodeId,
    [HEADERS.role]: standing.role,
    [HEADERS.term]: String(standing.term),
    [HEADERS.leader]: standing.leader?.node_id ?? '',
    [HEADERS.applied]: String(standing.appliedIndex),
    [HEADERS.position]: String(standing.lastPosition),
    ...(standing.history !== null && { [HEADERS.history]: standing.history }),
    ...(standing.identity !== null && { [HEADERS.identity]: standing.identity }),
    ...(shard !== null && { [HEADERS.shard]: `${shard.number}/${shard.of}` }),
  }
}

export function statusLine(status: number): string {
  return `HTTP/1.1 ${status} ${http.STATUS_CODES[status]}\r\n`
}

export function headerLines(headers: Headers): string {
  let text = ''
  for (const name in headers) text += `${name}: ${headers[name]}\r\n`
  return text
}
