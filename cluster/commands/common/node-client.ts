// A client for one node. It sends each request once.
//
// The SDK repeats a request until any node answers. This client asks only its own node and returns
// every answer. So measurements and checks show what this node does.

import type { z } from 'zod'
import { HEADERS } from '../../../client/contract/api/headers.ts'
import {
  type Cluster,
  clusterSchema,
  type DigestAnswer,
  digestAnswerSchema,
  type Stats,
  statsSchema,
} from '../../../client/contract/api/state.ts'
import { HttpTransport } from '../../../client/sdk/platform/node.ts'
import type { HttpAnswer } from '../../../client/sdk/platform/transport.ts'
import { parseExactly } from './exact-json.ts'
import { tokenOf } from './nodes.ts'

export interface Answer {
  readonly status: number
  /** Parsed if it is JSON; otherwise the text. */
  readonly body: unknown
  /** The id of the node that answered, from its header. */
  readonly node: string | null
  /** The position of the last event that the node had stored, from the header of the answer. */
  readonly position: number | null
}

export interface NodeClientOptions {
  readonly connections?: number
  /** The time from sending to the last byte of the answer. */
  readonly timeoutMs?: number
}

const CONNECTIONS_DEFAULT = 16
/** A node gives up a request after 10 s. This is longer, so that its answer still arrives. */
const TIMEOUT_MS_DEFAULT = 15_000

export class NodeClient {
  readonly url: string
  readonly #transport: HttpTransport
  readonly #timeoutMs: number

  constructor(url: string, options: NodeClientOptions = {}) {
    this.url = url
    this.#timeoutMs = options.timeoutMs ?? TIMEOUT_MS_DEFAULT
    this.#transport = new HttpTransport({
      connectionsPerNode: options.connections ?? CONNECTIONS_DEFAULT,
      token: tokenOf(),
      waitsForLookup: true,
    })
  }

  /** Returns every answer, also an error. Rejects only if no answer came in time. */
  async request(
    method: 'GET' | 'POST' | 'PUT' | 'DELETE',
    path: string,
    body: string | null = null,
    timeoutMs: number = this.#timeoutMs,
  ): Promise<Answer> {
    const signal = AbortSignal.timeout(Math.ceil(timeoutMs))
    return answerOf(await this.#transport.request(this.url, { method, path, body, signal }))
  }

  /** `body` is JSON text in any form that POST /publish accepts. */
  publish(body: string, timeoutMs?: number): Promise<Answer> {
    return this.request('POST', '/publish', body, timeoutMs)
  }

  stats(timeoutMs?: number): Promise<Stats> {
    return this.#read('/stats', statsSchema, timeoutMs)
  }

  /**
   * A hash of everything that the node stored when it had applied this log entry. The node waits a
   * little for the entry. If the entry is too old, the node no longer knows the hash, and the
   * promise rejects.
   */
  digest(index: number): Promise<DigestAnswer> {
    return this.#read(`/digest?index=${index}`, digestAnswerSchema)
  }

  cluster(): Promise<Cluster> {
    return this.#read('/cluster', clusterSchema)
  }

  /** Closes all connections. Running requests end, too. */
  async close(): Promise<void> {
    this.#transport.close()
  }

  async #read<Value>(path: string, schema: z.ZodType<Value>, timeoutMs?: number): Promise<Value> {
    const answer = await this.request('GET', path, null, timeoutMs)
    const parsed = answer.status === 200 ? schema.safeParse(answer.body) : null
    if (parsed?.success) return parsed.data
    throw new Error(
      answer.status === 200
        ? `${this.url}${path} answered something else: is it a sekali node?`
        : `${this.url}${path} answered ${answer.status}${detailOf(answer.body)}`,
      { cause: answer.status },
    )
  }
}

export function answerOf({ status, text, header }: HttpAnswer): Answer {
  return {
    status,
    body: parsedOrText(text, header('content-type')),
    node: header(HEADERS.node),
    position: numberOf(header(HEADERS.position)),
  }
}

/** The text `: code, detail` from the body of an error. Empty if the body is something else. */
export function detailOf(body: unknown): string {
  if (typeof body !== 'object' || body === null) return ''
  const { code, detail } = body as { code?: unknown; detail?: unknown }
  const parts = [code, detail].filter((part) => typeof part === 'string')
  return parts.length === 0 ? '' : `: ${parts.join(', ')}`
}

function numberOf(header: string | null): number | null {
  return header !== null && /^\d+$/.test(header) ? Number(header) : null
}

function parsedOrText(text: string, contentType: string | null): unknown {
  if (contentType === null || !/[/+]json\b/.test(contentType)) return text
  try {
    return parseExactly(text)
  } catch {
    return text
  }
}
