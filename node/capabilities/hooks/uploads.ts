// The share of the node's memory for deliveries. A body is in memory before its signature can be
// checked, so stalled uploads give way when the share is full. Otherwise a few of them would make the
// node refuse every authentic delivery until their requests time out.

import { Memory, type RequestMemory } from '../../front/admission/memory.ts'
import type { Node } from '../../front/api.ts'
import { readSentBytes } from '../../front/http/body.ts'
import type { Env } from '../../front/http/env.ts'

/** Strangers must not starve /publish. */
const SHARE_OF_MEMORY = 1 / 4
/** Percent-encoding, as in GitHub's forms, can triple a payload. */
const BODY_BYTES_PER_EVENT_BYTE_MAX = 3
/** A younger upload is never evicted, so a burst gets 503s and no broken connections. */
const HOOK_STALL_MS_MAX = 1_000

export class Uploads extends Memory {
  readonly bodyBytesMax: number
  readonly #monotonicMs: Node['monotonicMs']
  /** The oldest first. */
  readonly #unfinished = new Map<Env['Bindings'], { startMs: number; held: RequestMemory }>()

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
    this.#unfinished.set(env, { startMs: this.#monotonicMs(), held })
    try {
      return await readSentBytes(env, held, this.bodyBytesMax)
    } finally {
      this.#unfinished.delete(env)
    }
  }

  override take(bytes: number): void {
    for (const [env, { startMs, held }] of this.#unfinished) {
      if (this.bytes + bytes <= this.bytesMax) break
      if (this.#monotonicMs() - startMs < HOOK_STALL_MS_MAX) break
      if (env.incoming.complete) continue
      this.#unfinished.delete(env)
      env.incoming.destroy()
      held.giveBack()
    }
    super.take(bytes)
  }
}
