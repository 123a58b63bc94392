// What a route says about itself. document.ts turns this into the OpenAPI document.

import type { z } from 'zod'
import type { ErrorCode } from '../../../../client/contract/api/error-codes.ts'
import type { Need } from '../../access/caller.ts'

/** A test sends the examples of all routes to a node, in the order of the routes. */
export interface Shown<Schema extends z.ZodType = z.ZodType> {
  readonly schema: Schema
  readonly example?: unknown
}

/** By media type. */
export type Content = Readonly<Record<string, Shown>>

export interface Answer {
  readonly description: string
  readonly content?: Content
  readonly headers?: Readonly<Record<string, string>>
}

export interface Operation {
  /** A name such as `acquireLock`. Tools that generate a client use it as the function name. */
  readonly id: string
  readonly tag?: string
  readonly needs: Need
  /** The route also works at OPS_PORT, a port for monitoring programs. */
  readonly isForOps?: true
  /** The route verifies a signature of its own, and is all that HOOKS_PORT serves. */
  readonly isForHooks?: true
  /** The route takes the parameter `session`, and puts `guard` before its ops. */
  readonly isFenced?: true
  readonly summary: string
  readonly description?: string
  readonly path?: Shown<z.ZodObject>
  readonly query?: Shown<z.ZodObject>
  readonly headers?: Shown<z.ZodObject>
  readonly body?: Content
  readonly answers: Readonly<Record<number, Answer>>
  readonly problems: readonly ErrorCode[]
  /** The route follows another protocol, whose errors are no problem details. `answers` has them. */
  readonly hasOwnErrors?: true
  /**
   * Other formats that the same route takes. They are in a document of their own, because programs
   * that generate clients often fail if one operation has many formats.
   */
  readonly formats?: Partial<Operation>
}

/** By method and path, such as `POST /locks/acquire`. */
export type Operations = Readonly<Record<string, Operation>>

export const READS_JSON: readonly ErrorCode[] = [
  ...(['malformed_json', 'malformed_body', 'request_timeout', 'body_too_large'] as const),
  'unsupported_media_type',
]

export function jsonOf<Schema extends z.ZodType>(
  schema: Schema,
  example?: z.input<Schema>,
): Content {
  return { 'application/json': example === undefined ? { schema } : { schema, example } }
}

/** The errors of every route that writes to the log. */
export const WRITES: readonly ErrorCode[] = [
  ...(['no_leader', 'behind', 'upgrading', 'stopping', 'rebuilding', 'outcome_unknown'] as const),
]
