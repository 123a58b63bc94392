// The responses of OTLP/HTTP, in the encoding of the request. The other protocols have them in JSON.

import { BinaryWriter, WireType } from '@bufbuild/protobuf/wire'
import type { MiddlewareHandler } from 'hono'
import { SekaliError } from '../../../client/errors.ts'
import { JSON_MEDIA_TYPE, responseOf } from '../../front/http/answer.ts'
import type { Env } from '../../front/http/env.ts'
import { problemOf } from '../../front/http/problems.ts'
import type { Rejected } from './read-logs.ts'

export const PROTOBUF_MEDIA_TYPE = 'application/x-protobuf'

const { Varint, LengthDelimited } = WireType
const INVALID_ARGUMENT = 3
/** google.rpc.Code, by HTTP status. */
const RPC_CODES: Readonly<Record<number, number>> = { 401: 16, 403: 7, 421: 9, 503: 14 }
/** Some exporters drop their batch after these, though a retry could succeed. */
const PASSING_STATUSES: readonly number[] = [408, 429, 500]

/** An ExportLogsServiceResponse. */
export function exported(encoding: 'protobuf' | 'json', { count, reason }: Rejected): Response {
  if (encoding === 'json') {
    const partialSuccess = { rejectedLogRecords: String(count), errorMessage: reason }
    return responseOf({ body: JSON.stringify(count === 0 ? {} : { partialSuccess }) })
  }
  const headers = { 'content-type': PROTOBUF_MEDIA_TYPE }
  if (count === 0) return responseOf({ headers, body: '' })
  const writer = new BinaryWriter().tag(1, LengthDelimited).bytes(numberAndText(count, reason))
  return responseOf({ headers, body: writer.finish() })
}

/** Rewrites the problem that any later handler of the route has caused as a google.rpc.Status. */
export const errorsAsStatus: MiddlewareHandler<Env> = async (c, next) => {
  await next()
  if (c.error === undefined) return
  const problem = problemOf(c.error, '', null)
  const status = PASSING_STATUSES.includes(problem.status) ? 503 : problem.status
  const code = RPC_CODES[status] ?? INVALID_ARGUMENT
  const message = `${problem.code}: ${problem.detail}`
  const isProtobuf =
    c.req.path === '/v1/logs' && /protobuf/i.test(c.env.incoming.headers['content-type'] ?? '')

  const headers = Object.fromEntries(c.res.headers)
  headers['content-type'] = isProtobuf ? PROTOBUF_MEDIA_TYPE : JSON_MEDIA_TYPE
  const hasOwnWait = c.error instanceof SekaliError && c.error.facts.retryAfterMs !== undefined
  if (status === 503 && !hasOwnWait) headers['retry-after'] = '1'
  // The rest of the body may never come.
  if (problem.code === 'request_timeout') headers.connection = 'close'
  const body = isProtobuf ? numberAndText(code, message) : JSON.stringify({ code, message })
  // Otherwise, Hono would copy the headers of the old response over those of the new one.
  c.res = undefined
  c.res = responseOf({ status, headers, body })
}

/** google.rpc.Status and ExportLogsPartialSuccess both have these as their fields 1 and 2. */
function numberAndText(number: number, text: string): Uint8Array {
  return new BinaryWriter()
    .tag(1, Varint)
    .uint32(number)
    .tag(2, LengthDelimited)
    .string(text)
    .finish()
}
