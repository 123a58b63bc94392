// Tells the other members how far this node's files are free of erased content, so that any node can answer for all.

import { z } from 'zod'
import type { PurgeAnswer } from '../../../client/contract/api/purge.ts'
import type { Node } from '../../front/api.ts'
import type { Annex } from '../../peers/annex.ts'

/** A question is passed on for so long. Clients repeat it sooner. */
const ASKED_FOR_MS = 5_000
/** A peer whose last report is older counts as down. */
const HEARD_FOR_MS = 5_000
/** A report has little room, and one name is enough for a failure. */
const COPIES_MAX = 4

const messageSchema = z.object({
  /** Its files have nothing that was erased up to this log index. */
  clean: z.int(),
  /** A client of that node waits for this log index. */
  asks: z.int().optional(),
  /** Only while somebody asks. */
  copies: z.array(z.string()).optional(),
})

type Message = z.infer<typeof messageSchema>
type Progress = Omit<PurgeAnswer['members'][number], 'node_id'>

export class PurgeReports implements Annex {
  readonly #node: Pick<Node, 'backend' | 'purge' | 'monotonicMs'>
  /** The message is null if the peer's release has no such annex. */
  readonly #heard = new Map<string, { readonly message: Message | null; readonly atMs: number }>()
  #asked = { index: 0, untilMs: 0 }
  #answersUntilMs = 0

  constructor(node: Pick<Node, 'backend' | 'purge' | 'monotonicMs'>) {
    this.#node = node
  }

  /** Hurries all members, and returns how far they are with the erasures up to this log index. */
  ask(index: number): PurgeAnswer {
    const { backend, purge, monotonicMs } = this.#node
    const nowMs = monotonicMs()
    const others = nowMs < this.#asked.untilMs ? this.#asked.index : 0
    this.#asked = { index: Math.max(index, others), untilMs: nowMs + ASKED_FOR_MS }
    this.#answersUntilMs = this.#asked.untilMs
    purge.hurry(index)
    this.#heard.set(backend.standing().nodeId, { message: this.own(), atMs: nowMs })
    const progressOf = (id: string): Progress => {
      const heard = this.#heard.get(id)
      const isDown = heard === undefined || nowMs - heard.atMs > HEARD_FOR_MS
      return isDown ? { state: 'down', copies: [] } : progressIn(heard.message, index)
    }
    const members = backend.members().map(({ node_id }) => ({ node_id, ...progressOf(node_id) }))
    return { index, members }
  }

  own(): Message {
    const { purge, monotonicMs } = this.#node
    const nowMs = monotonicMs()
    return {
      clean: purge.cleanIndex(),
      ...(nowMs < this.#asked.untilMs && { asks: this.#asked.index }),
      ...(nowMs < this.#answersUntilMs && { copies: purge.copies().slice(0, COPIES_MAX) }),
    }
  }

  heard(peer: string, given: unknown): void {
    const { purge, monotonicMs } = this.#node
    const [message, atMs] = [messageSchema.safeParse(given).data ?? null, monotonicMs()]
    this.#heard.set(peer, { message, atMs })
    if (message?.asks === undefined) return
    this.#answersUntilMs = atMs + ASKED_FOR_MS
    purge.hurry(message.asks)
  }
}

function progressIn(message: Message | null, index: number): Progress {
  if (message === null) return { state: 'outdated', copies: [] }
  const { clean, copies } = message
  return {
    state: clean >= index && copies !== undefined ? 'done' : 'working',
    copies: copies ?? [],
  }
}
