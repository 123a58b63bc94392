// Refuses and counts the requests that never reach the app: those that the HTTP parser or Hono's
// adapter cannot read.

import type { IncomingMessage } from 'node:http'
import { PROBLEM_MEDIA_TYPE } from '../../../client/contract/api/problem.ts'
import { SekaliError } from '../../../client/errors.ts'
import type { Node } from '../api.ts'
import { headerLines, responseOf, standingHeaders, statusLine } from './answer.ts'
import { pathOf } from './incoming.ts'
import { problemOf, refusal } from './problems.ts'

export const HEADER_BYTES_MAX = 16 * 1024
export const HEADERS_COUNT_MAX = 100
/** Enough for a method and the path of any route. */
const LINE_BYTES = 256

/** Such as a request with `/%2e%2e/`, or with a Host that no URL can have. */
export function refusedByAdapter(api: Node, cause: unknown, incoming: IncomingMessage): Response {
  const error = new SekaliError('malformed_request', (cause as Error).message)
  count(api, error, incoming)
  const { headers, ...answer } = refusal(api, error, '')
  return responseOf({ ...answer, headers: { ...standingHeaders(api), ...headers } })
}

/** `begun`: the request if its head was read, or else the first bytes of that head, if any. */
export function rawRefusal(api: Node, fault: ParserFault, begun: IncomingMessage | string): string {
  const error = parserError(fault)
  // A client that has hung up knows that it has no response.
  if (fault.code === 'HPE_INVALID_EOF_STATE') api.requests.problem(error.code)
  else count(api, error, begun || (fault.rawPacket?.toString('latin1', 0, LINE_BYTES) ?? ''))
  const standing = api.backend.standing()
  const body = JSON.stringify(problemOf(error, '', standing))
  const headers: Record<string, string> = {
    ...standingHeaders(api),
    'content-type': PROBLEM_MEDIA_TYPE,
    'content-length': String(Buffer.byteLength(body)),
    connection: 'close',
  }
  if (error.code === 'method_not_allowed') headers.allow = METHODS_OF_ALL_PATHS
  return `${statusLine(error.status)}${headerLines(headers)}\r\n${body}`
}

function count({ requests }: Node, error: SekaliError, request: IncomingMessage | string): void {
  const [method = '', url = ''] =
    typeof request === 'string' ? request.split(' ', 2) : [request.method, request.url]
  const headers = typeof request === 'string' ? {} : request.headers
  requests.refused({ method, path: pathOf(url), headers, status: error.status, error })
}

function parserError({ code, rawPacket, bytesParsed }: ParserFault): SekaliError {
  switch (code) {
    case 'ERR_HTTP_REQUEST_TIMEOUT':
      return new SekaliError('request_timeout', 'the request did not arrive in time')
    case 'HPE_PAUSED_H2_UPGRADE':
      return new SekaliError('malformed_request', 'this is HTTP/2 or gRPC; send HTTP/1.1')
    case 'HPE_HEADER_OVERFLOW': {
      const lines = rawPacket?.toString('latin1', 0, bytesParsed).split('\n').length ?? 0
      const limit =
        lines > HEADERS_COUNT_MAX
          ? { name: 'headersCountMax', value: HEADERS_COUNT_MAX }
          : { name: 'headerBytesMax', value: HEADER_BYTES_MAX }
      return new SekaliError('headers_too_large', 'the headers are too large', { limit })
    }
    case 'HPE_INVALID_METHOD':
      if (rawPacket !== undefined && LOOKS_LIKE_HTTP.test(rawPacket.toString('latin1', 0, 64))) {
        return new SekaliError('method_not_allowed', 'this method is not known')
      }
  }
  return new SekaliError('malformed_request', 'the bytes received are not HTTP/1.1')
}

const METHODS_OF_ALL_PATHS = 'GET, HEAD, POST, PUT, DELETE, OPTIONS'
const LOOKS_LIKE_HTTP = /^[A-Z-]{1,32} \//

export type ParserFault = NodeJS.ErrnoException & {
  readonly rawPacket?: Buffer
  readonly bytesParsed?: number
}
