// A call whose answer is a stream without an end. When the stream ends, breaks, or is silent for longer
// than a healthy node ever is, the call goes on at another node.

import { HEARTBEAT_HEADER } from '../../contract/api/headers.ts'
import { STREAM_HEARTBEAT_MS } from '../../contract/api/limits.ts'
import { START_EVENT } from '../../contract/api/subscribe.ts'
import type { ByteStream, HttpAnswer } from '../platform/transport.ts'
import type { Caller } from './caller.ts'
import { type StreamItem, streamItems } from './event-stream.ts'
import type { Span } from './span.ts'
import { Tries } from './tries.ts'

const HEARTBEATS_MISSED_MAX = 2.5

interface StreamCall<Item> {
  /** Called for each try. */
  readonly path: () => string
  readonly silenceMs: number | undefined
  /** An error counts as a failure of the node. */
  readonly parse: (item: StreamItem) => Item
}

/** Yields the items of one connection after the other. Leaving the inner loop connects again. */
export async function* streamsOf<Item>(
  caller: Caller,
  { path, silenceMs, parse }: StreamCall<Item>,
  span: Span,
): AsyncGenerator<AsyncIterable<Item>, never, undefined> {
  const tries = new Tries()
  const read = (_: unknown, { stream, header }: HttpAnswer) =>
    stream === undefined ? null : { stream, heartbeatMs: Number(header(HEARTBEAT_HEADER)) }

  async function* itemsOf(stream: ByteStream, ms: number): AsyncGenerator<Item, void, undefined> {
    try {
      for await (const item of streamItems(stream, span, ms)) {
        const parsed = parse(item)
        if (item.members) caller.discovery.told(item.members.list, item.members.appliedIndex)
        // A stale node sends these two as well, and then ends the stream.
        else if (item.name !== START_EVENT && tries.last !== null) {
          tries.attempts = []
          caller.outages.succeeded(tries, 'read')
        }
        yield parsed
      }
      throw new Error('the stream ended')
    } catch (error) {
      span.throwIfAborted()
      caller.broke(tries, error)
    }
  }

  try {
    for (;;) {
      const call = { method: 'GET', path, streams: true, read } as const
      const { stream, heartbeatMs } = await caller.call(call, span, tries)
      try {
        yield itemsOf(
          stream,
          silenceMs ?? HEARTBEATS_MISSED_MAX * (heartbeatMs || STREAM_HEARTBEAT_MS),
        )
      } finally {
        stream.close()
      }
    }
  } finally {
    caller.outages.ended(tries)
  }
}
