// Turns every error into an HTTP answer in the format problem+json (RFC 9457).

import type { Context } from 'hono'
import { ERROR_KINDS, type ErrorCode } from '../../../client/contract/api/error-codes.ts'
import { IF_IDENTITY, SESSION } from '../../../client/contract/api/preconditions.ts'
import {
  PROBLEM_MEDIA_TYPE,
  type Problem,
  problemType,
} from '../../../client/contract/api/problem.ts'
import { SekaliError } from '../../../client/errors.ts'
import { descriptorAdvice } from '../../util/descriptors.ts'
import { showInput } from '../../util/show-input.ts'
import { stackOf } from '../../util/stack.ts'
import { CertificateRefusal } from '../access/client-certificate.ts'
import type { Node, Standing } from '../api.ts'
import { type Answer, responseOf } from './answer.ts'
import { CODINGS } from './codings.ts'
import type { Env } from './env.ts'

type Headers = Readonly<Record<string, string>>

/** Another node may well take the request. Behind a TCP balancer, only a new connection reaches it. */
const ASK_ANOTHER: ReadonlySet<ErrorCode> = new Set([
  'no_leader',
  'behind',
  'stopping',
  'rebuilding',
  'outcome_unknown',
  'internal',
  'disk_full',
  'overloaded',
  'unauthenticated',
  'forbidden',
  'wrong_host',
])

function closesConnection({ code, field }: Problem): boolean {
  if (code === 'malformed_request' || field === IF_IDENTITY) return true
  return ASK_ANOTHER.has(code) && field !== SESSION
}

export function problem(c: Context<Env>, error: unknown, more?: Headers): Response {
  c.set('problem', { error })
  return responseOf(refusal(c.get('node'), error, c.req.path, more))
}

export function refusal(
  { log, backend, random, isPublic }: Pick<Node, 'backend' | 'log' | 'random' | 'isPublic'>,
  error: unknown,
  path: string,
  more?: Headers,
): Answer & { readonly status: number } {
  if (!(error instanceof SekaliError)) {
    const facts = { path: showInput(path), stack: stackOf(error) }
    const remedy = descriptorAdvice(error)
    if (remedy === undefined) log.error('a request failed because of a bug in this program', facts)
    else log.error('a request failed, because no file descriptor is left', { ...facts, remedy })
  }
  const problem = problemOf(error, path, backend.standing())
  const headers: Record<string, string> = { 'content-type': PROBLEM_MEDIA_TYPE, ...more }
  if (problem.status === 429 || problem.status === 503) {
    headers['retry-after'] = retryAfterSeconds(error, random)
  }
  if (closesConnection(problem)) headers.connection = 'close'
  if (error instanceof CertificateRefusal) {
    log.warn('a client certificate was refused', { reason: error.message })
    // Only a new handshake can present a renewed certificate, or meet a CA that was added.
    headers.connection = 'close'
  }
  // This header makes a browser ask for a password. The user can enter the token there.
  if (problem.status === 401) headers['www-authenticate'] = 'Basic realm="sekali", charset="UTF-8"'
  if (problem.field === 'content-encoding') headers['accept-encoding'] = CODINGS.join(', ')
  const shown = isPublic ? { ...problem, leader: undefined } : problem
  return { status: problem.status, headers, body: JSON.stringify(shown) }
}

export function problemOf(error: unknown, path: string, standing: Standing | null): Problem {
  const known = error instanceof SekaliError
  const code = known ? error.code : 'internal'
  const { title, status, retryable } = ERROR_KINDS[code]
  const { leader, retryAfterMs: _, ...facts } = known ? error.facts : {}
  const elsewhere = leader ?? (status === 503 ? otherLeader(standing) : undefined)
  return {
    type: problemType(code),
    title,
    status,
    detail: known ? error.message : 'the node failed to answer; its log says why',
    instance: path.replaceAll(NOT_IN_URI, encodeURIComponent),
    code,
    retryable,
    ...facts,
    ...(elsewhere !== undefined && { leader: elsewhere }),
  }
}

/** A client can send these in a path, but they may not stand in a URI reference. */
const NOT_IN_URI = /[^!-~]|["<>\\^`{|}]/gu

function retryAfterSeconds(error: unknown, random: () => number): string {
  const { retryAfterMs } = error instanceof SekaliError ? error.facts : {}
  if (retryAfterMs !== undefined) return String(Math.ceil(retryAfterMs / 1_000))
  // Refused clients must not all come back at the same moment.
  return random() < 0.5 ? '1' : '2'
}

function otherLeader(standing: Standing | null): Problem['leader'] {
  const leader = standing?.leader ?? null
  return leader === null || leader.node_id === standing!.nodeId ? undefined : leader
}
