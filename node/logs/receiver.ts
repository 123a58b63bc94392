// Handles POST /v1/logs: reads the body, decodes it, and stores its batches one after the other.

import type { Context } from 'hono'
import { LOGS_BODY_BYTES_DEFAULT, LOGS_UNFOLDED_BYTES_MAX } from '../../client/contract/logs.ts'
import { SekaliError } from '../../client/errors.ts'
import { free, RequestMemory } from '../admission/memory.ts'
import { READ_HERE_BYTES_MAX } from '../admission/reading.ts'
import type { Node } from '../api.ts'
import { type EncodedEvents, ingest } from '../events/index.ts'
import { JSON_MEDIA_TYPE } from '../http/answer.ts'
import { mediaType, readBody } from '../http/body.ts'
import type { Env } from '../http/env.ts'
import { type Encoding, LOGS_READER, type LogsOptions, type ReadLogs } from './read-logs.ts'
import { exported, PROTOBUF_MEDIA_TYPE } from './responses.ts'
import type { Tally } from './tally.ts'
import { type Watch, Watchdog } from './watchdog.ts'

/** How long a request may wait for the next bytes of its body, or for the commit of a batch. */
const LOGS_STALL_MS_MAX = 2_500
/** Below the timeout of the HTTP server, whose 408 would make the sender drop the batch. */
const LOGS_BODY_MS_MAX = 15_000
/** The proposal's own error comes first, because it knows whether the batch can have been stored. */
const GRACE_MS = 100
/** About 10 ms of work. A small body that unfolds further is decoded in the other thread, too. */
const UNFOLD_HERE_BYTES_MAX = 512 * 1024

type Settings = Pick<LogsOptions, 'encoding' | 'topic' | 'deduplicates'>

export class Receiver {
  readonly #node: Node
  readonly #tally: Tally
  readonly #watchdog: Watchdog

  constructor(node: Node, tally: Tally) {
    this.#tally = tally
    this.#node = node
    this.#watchdog = new Watchdog(node)
  }

  async receive(c: Context<Env>, settings: Omit<Settings, 'encoding'>): Promise<Response> {
    const node = this.#node
    const encoding = encodingOf(c.env.incoming.headers['content-type'])
    const watch: Watch = { deadlineMs: Number.POSITIVE_INFINITY, fault: slowBody }
    // The events count until their proposals have ended, also if the response has left before.
    const held = new RequestMemory(node.memory)
    let logs: ReadLogs | undefined

    const storing = ingest(node, c.get('caller'), {
      read: async () => {
        const body = await this.#body(c.env, watch)
        logs = await this.#decode(body, { ...settings, encoding })
        node.memory.of(c.env.outgoing).giveBack()
        held.take(logs.bytes.length)
        return batchesOf(logs)
      },
      nextDeadlineMs: () => {
        const deadlineMs = node.monotonicMs() + Math.min(LOGS_STALL_MS_MAX, node.publishDeadlineMs)
        watch.deadlineMs = deadlineMs + GRACE_MS
        watch.fault = slowCommit
        return deadlineMs
      },
    }).finally(() => {
      held.giveBack()
      if (logs !== undefined) free(logs.bytes)
    })

    const batches = await this.#watchdog.guard(watch, storing)
    this.#tally.acknowledged(batches, logs!.rejected)
    return exported(encoding, logs!.rejected)
  }

  #body(env: Env['Bindings'], watch: Watch): Promise<Uint8Array> {
    const { memory, limits, monotonicMs } = this.#node
    const lastMs = monotonicMs() + LOGS_BODY_MS_MAX
    const advanced = (): void => {
      watch.deadlineMs = Math.min(monotonicMs() + LOGS_STALL_MS_MAX, lastMs)
    }
    advanced()
    env.incoming.on('data', advanced).once('end', () => {
      watch.deadlineMs = Number.POSITIVE_INFINITY
    })
    // A body is held packed and unpacked. One that can never fit would be retried for ever.
    const bodyBytesMax = Math.min(limits.logsBodyBytesMax, Math.floor(memory.bytesMax / 2))
    return readBody({ memory, limits: { ...limits, bodyBytesMax } }, env)
  }

  async #decode(body: Uint8Array, settings: Settings): Promise<ReadLogs> {
    const { reading, limits, memory, wallMs } = this.#node
    const options = { ...settings, limits, receivedAtMs: wallMs() }
    if (body.length <= READ_HERE_BYTES_MAX) {
      try {
        const unfoldedBytesMax = UNFOLD_HERE_BYTES_MAX
        return await reading.read(LOGS_READER, body, { ...options, unfoldedBytesMax })
      } catch (error) {
        if (!(error instanceof SekaliError && error.code === 'batch_too_large')) throw error
      }
    }
    // What can never fit into the memory must not get a 503, after which it would come again.
    const scale = Math.max(1, limits.logsBodyBytesMax / LOGS_BODY_BYTES_DEFAULT)
    const unfoldedBytesMax = Math.min(Math.floor(scale * LOGS_UNFOLDED_BYTES_MAX), memory.bytesMax)
    return reading.readElsewhere(LOGS_READER, body, { ...options, unfoldedBytesMax })
  }
}

function encodingOf(contentType: string | undefined): Encoding {
  // Protobuf has no charset, but some HTTP libraries add their default to every type.
  if (/^application\/(?:x-)?protobuf *(?:;|$)/i.test(contentType ?? '')) return 'protobuf'
  if (mediaType(contentType) === JSON_MEDIA_TYPE) return 'json'
  throw new SekaliError(
    'unsupported_media_type',
    `/v1/logs takes OTLP/HTTP with the content-type ${PROTOBUF_MEDIA_TYPE} or ${JSON_MEDIA_TYPE}`,
    { field: 'content-type' },
  )
}

function batchesOf({ bytes, batches }: ReadLogs): EncodedEvents[] {
  let end = 0
  return batches.map(({ count, size }) => {
    end += size
    return { count, bytes: bytes.subarray(end - size, end) }
  })
}

const slowBody = (): SekaliError =>
  new SekaliError('request_timeout', 'the body arrives too slowly')

const slowCommit = (): SekaliError =>
  new SekaliError(
    'outcome_unknown',
    'the records may or may not be stored; send the same request again',
  )
