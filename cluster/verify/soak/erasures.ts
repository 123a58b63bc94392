// Publishes secrets and erases each of them later. No node may then show it, and each must show the younger ones.

import type { StoredEvent } from '../../../client/contract/api/event.ts'
import type { Sekali } from '../../../client/sekali.ts'
import type { NodeClient } from '../../commands/common/node-client.ts'
import { DEADLINE_MS, type Soak } from './context.ts'
import { markIn, markOf, topicOf } from './flows.ts'
import { eventsAt, hasEvent } from './stored.ts'

const SECRETS = topicOf('secrets')
/** The oldest is erased when there are more. By then it is packed, and has not expired. */
const SECRETS_KEPT = 5
const SECRETS_PER_RETENTION = 15

interface Secret {
  readonly number: number
  readonly sentMs: number
}

const idOf = ({ number }: Secret) => ({ topic: SECRETS, event_id: String(number) })

export class Erasures {
  readonly #soak: Soak
  readonly #sekali: Sekali
  readonly #kept: Secret[] = []
  #erased = 0

  constructor(soak: Soak) {
    this.#soak = soak
    this.#sekali = soak.client()
    soak.every(soak.retentionMs / SECRETS_PER_RETENTION, 'an erasure', () => this.#step())
  }

  checkNotErased(reader: string, event: StoredEvent): void {
    if (event.topic === SECRETS && markIn(event)[1] < this.#erased)
      throw new Error(`${reader} shows the erased event at position ${event.position}`)
  }

  async #step(): Promise<void> {
    const soak = this.#soak
    const secret = { number: this.#erased + this.#kept.length, sentMs: soak.now() }
    const payload = { mark: markOf('secrets', secret.number) }
    await this.#sekali.publish({ ...idOf(secret), payload })
    if (this.#kept.push(secret) <= SECRETS_KEPT) return
    const oldest = this.#kept.shift()!
    await this.#sekali.retention.forget({ ids: [idOf(oldest)] })
    this.#erased += 1
    const checks = [...soak.nodes].map(([id, node]) => this.#checkNode(id, node, oldest))
    // A stream is not linearizable, so it may come from any node only after all have applied the erasure.
    if ((await Promise.all(checks)).every(Boolean)) await this.#checkReplay()
    soak.count('erasures')
  }

  /** False if a fault kept the node from responding. */
  async #checkNode(id: string, node: NodeClient, erased: Secret): Promise<boolean> {
    const soak = this.#soak
    const contains = markOf('secrets', erased.number)
    const read = await soak.unlessHarmed(async () => ({
      listed: await Array.fromAsync(eventsAt(node, { topic: SECRETS })),
      found: await Array.fromAsync(eventsAt(node, { contains })),
      hasId: await hasEvent(node, idOf(erased)),
    }))
    if (read === null) return false
    if (read.hasId) throw new Error(`${id} shows the erased ${contains} by its id`)
    for (const event of [...read.listed, ...read.found]) this.checkNotErased(id, event)
    for (const { number, sentMs } of this.#kept) {
      const isListed = read.listed.some((event) => markIn(event)[1] === number)
      if (!isListed && soak.isYoungerThan(soak.retentionMs, sentMs))
        throw new Error(`${id} lacks secret ${number}, which was not erased`)
    }
    return true
  }

  async #checkReplay(): Promise<void> {
    // After a long fault, all secrets may have expired, and the stream would stay silent.
    if (!this.#soak.isYoungerThan(this.#soak.retentionMs / 2, this.#kept.at(-1)!.sentMs)) return
    const signal = AbortSignal.timeout(DEADLINE_MS)
    const replay = this.#sekali.follow({ topic: SECRETS, after: 0, onForgotten: () => {}, signal })
    for await (const oldest of replay) return this.checkNotErased('a new stream', oldest)
  }
}
