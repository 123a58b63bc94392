// Handles a request with logs, in any protocol: reads the body, decodes it, and stores its batches one after the other.

import type { Context } from 'hono'
import {
  LOGS_BODY_BYTES_DEFAULT,
  LOGS_UNFOLDED_BYTES_MAX,
} from '../../../client/contract/api/logs.ts'
import { SekaliError } from '../../../client/errors.ts'
import { free, RequestMemory } from '../../front/admission/memory.ts'
import { READ_HERE_BYTES_MAX } from '../../front/admission/reading.ts'
import type { Node } from '../../front/api.ts'
import { bodyTooLarge, readBody, TIMED_BY_ROUTE } from '../../front/http/body.ts'
import type { Env } from '../../front/http/env.ts'
import { Deadline } from '../../front/ingest/deadline.ts'
import { ingest } from '../../front/ingest/ingest.ts'
import type { EncodedEvents } from '../../machine/formats/command.ts'
import type { Protocol } from './protocols.ts'
import { type Format, LOGS_READER, type ReadLogs, type Settings } from './read-logs.ts'
import { unpackedBytesOf } from './snappy.ts'
import type { Tally } from './tally.ts'

/**
 * How long a request may wait for the next bytes of its body, or for the commit of a batch.
 * OpenTelemetry's SDKs give all tries of a batch 10 s together, so a try must fail early.
 */
const LOGS_STALL_MS_MAX = 2_500
/** A retry of a large body is no faster, so the limit is a rate. With the size, it bounds the time. */
const LOGS_BYTES_PER_SECOND_MIN = 32 * 1024
/** How far a body may fall behind that rate. */
const LOGS_BEHIND_MS_MAX = 15_000
/** About 10 ms of work. A small body that unfolds further is decoded in the other thread, too. */
const UNFOLD_HERE_BYTES_MAX = 512 * 1024

interface Body {
  readonly bytes: Uint8Array
  readonly unpackedBytes: number
}

export class Receiver {
  readonly #node: Node
  readonly #tally: Tally

  constructor(node: Node, tally: Tally) {
    this.#tally = tally
    this.#node = node
  }

  async receive(c: Context<Env>, protocol: Protocol, settings: Settings): Promise<Response> {
    const node = this.#node
    const format = protocol.formatOf(c.env.incoming.headers)
    const commitMs = Math.min(LOGS_STALL_MS_MAX, node.publishDeadlineMs)
    const deadline = new Deadline(node, () => node.monotonicMs() + commitMs)
    // The events count until their proposals have ended, also if the response has left before.
    const held = new RequestMemory(node.memory)
    let logs: ReadLogs | undefined

    const storing = ingest(node, c.get('caller'), {
      read: async () => {
        logs = await this.#decode(await this.#body(c.env, format, deadline), format, settings)
        node.memory.of(c.env.outgoing).giveBack()
        held.take(logs.bytes.length)
        return batchesOf(logs)
      },
      deadline,
    }).finally(() => {
      held.giveBack()
      if (logs !== undefined) free(logs.bytes)
    })

    const batches = await deadline.guard(storing)
    this.#tally.acknowledged(batches, logs!.rejected)
    return protocol.respond(format, logs!.rejected)
  }

  async #body(env: Env['Bindings'], format: Format, deadline: Deadline): Promise<Body> {
    const { memory, limits, monotonicMs } = this.#node
    let dueMs = Number.POSITIVE_INFINITY
    const advanced = ({ length }: { length: number }): void => {
      const nowMs = monotonicMs()
      const earnedMs = (1_000 * length) / LOGS_BYTES_PER_SECOND_MIN
      // A fast start earns no time, or a trickle could hold its megabytes for minutes.
      dueMs = Math.min(dueMs + earnedMs, nowMs + LOGS_BEHIND_MS_MAX)
      deadline.move(Math.min(nowMs + LOGS_STALL_MS_MAX, dueMs), slowBody)
    }
    advanced({ length: 0 })
    TIMED_BY_ROUTE.add(env.incoming)
    env.incoming.on('data', advanced).once('end', () => deadline.lift())
    // A body is held packed and unpacked. One that can never fit would be retried for ever.
    const bodyBytesMax = Math.min(limits.logsBodyBytesMax, Math.floor(memory.bytesMax / 2))
    const isSnappy = format === 'loki-snappy'
    // Some senders name snappy as the coding, and some do not. The reader unpacks it.
    const coding = env.incoming.headers['content-encoding']?.replace(
      isSnappy ? /^snappy$/i : '',
      '',
    )
    const bytes = await readBody({ memory, limits: { ...limits, bodyBytesMax } }, env, coding)
    if (!isSnappy) return { bytes, unpackedBytes: bytes.length }
    const unpackedBytes = unpackedBytesOf(bytes)
    if (unpackedBytes > bodyBytesMax) throw bodyTooLarge(bodyBytesMax)
    return { bytes, unpackedBytes }
  }

  async #decode(
    { bytes: body, unpackedBytes }: Body,
    format: Format,
    settings: Settings,
  ): Promise<ReadLogs> {
    const { reading, memory, wallMs } = this.#node
    const limits = { ...this.#node.limits, eventBytesMax: this.#node.limits.logRecordBytesMax }
    const options = { ...settings, format, limits, receivedAtMs: wallMs() }
    if (unpackedBytes <= READ_HERE_BYTES_MAX) {
      try {
        const trial = { ...options, unfoldedBytesMax: UNFOLD_HERE_BYTES_MAX, isTrial: true }
        return await reading.read(LOGS_READER, body, trial)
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

function batchesOf({ bytes, batches }: ReadLogs): EncodedEvents[] {
  let end = 0
  return batches.map(({ count, size }) => {
    end += size
    return { count, bytes: bytes.subarray(end - size, end) }
  })
}

const slowBody = (): SekaliError =>
  new SekaliError(
    'request_timeout',
    `the body has stalled, or arrives at less than ${LOGS_BYTES_PER_SECOND_MIN} bytes a second`,
  )
