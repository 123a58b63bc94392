// The share of the node's memory for deliveries. A body is in memory before its signature can be
// checked, so stalled uploads give way when the share is full. Otherwise a few of them would make the
// node refuse every authentic delivery until their requests time out.
//
// No upload is paused to wait for room: it could not be told from a stalled one, so strangers could
// hold the share at no cost, and the buffers of its socket would not be counted.

import { SekaliError } from '../../../client/errors.ts'
import { Memory, type RequestMemory } from '../../front/admission/memory.ts'
import type { Node } from '../../front/api.ts'
import { readSentBytes } from '../../front/http/body.ts'
import type { Env } from '../../front/http/env.ts'

/** Strangers must not starve /publish. */
const SHARE_OF_MEMORY = 1 / 2
/** Percent-encoding, as in GitHub's forms, can triple a payload. */
const BODY_BYTES_PER_EVENT_BYTE_MAX = 3
/** An upload is stalled after so long without progress. No other is evicted. */
const HOOK_STALL_MS_MAX = 1_000
/** Less is no progress, or a trickle would keep megabytes. */
const HOOK_PROGRESS_BYTES_MIN = 256 * 1024

interface Upload {
  readonly held: RequestMemory
  progressAtMs: number
}

export class Uploads extends Memory {
  readonly bodyBytesMax: number
  readonly #monotonicMs: Node['monotonicMs']
  /** The oldest first. */
  readonly #unfinished = new Map<Env['Bindings'], Upload>()

  constructor({ limits, memory, monotonicMs }: Pick<Node, 'limits' | 'memory' | 'monotonicMs'>) {
    const bodyBytesMax = Math.min(
      limits.bodyBytesMax,
      BODY_BYTES_PER_EVENT_BYTE_MAX * limits.eventBytesMax,
    )
    super(Math.max(bodyBytesMax, Math.floor(SHARE_OF_MEMORY * memory.bytesMax)), memory)
    this.bodyBytesMax = bodyBytesMax
    this.#monotonicMs = monotonicMs
  }

  /** The body as it was sent: it holds no more than it has cost its sender. `held` is part of this share. */
  async read(env: Env['Bindings'], held: RequestMemory): Promise<Uint8Array> {
    const upload = { held, progressAtMs: this.#monotonicMs() }
    let freshBytes = 0
    const onData = ({ length }: Uint8Array): void => {
      freshBytes += length
      if (freshBytes < HOOK_PROGRESS_BYTES_MIN) return
      freshBytes = 0
      upload.progressAtMs = this.#monotonicMs()
    }
    this.#unfinished.set(env, upload)
    env.incoming.on('data', onData)
    try {
      return await readSentBytes(env, held, this.bodyBytesMax)
    } catch (error) {
      throw this.#unfinished.has(env) ? error : evicted()
    } finally {
      env.incoming.off('data', onData)
      this.#unfinished.delete(env)
    }
  }

  override take(bytes: number): void {
    for (const [env, { held, progressAtMs }] of this.#unfinished) {
      if (this.bytes + bytes <= this.bytesMax) break
      if (this.#monotonicMs() - progressAtMs < HOOK_STALL_MS_MAX) continue
      if (env.incoming.complete) continue
      this.#unfinished.delete(env)
      env.incoming.destroy()
      held.giveBack()
    }
    super.take(bytes)
  }
}

function evicted(): SekaliError {
  const detail = 'the memory for webhooks was full, so the node closed this stalled upload'
  return new SekaliError('overloaded', detail, {
    limit: { name: 'hookStallMsMax', value: HOOK_STALL_MS_MAX },
  })
}
