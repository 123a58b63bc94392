// Turns the messages of the queue into the JSON text that workers get. The node keeps each text in
// memory until a worker takes the message, so it need not read the event again.

import { type Memory, RequestMemory } from '../../../front/admission/memory.ts'
import type { Backend } from '../../../front/api.ts'
import { FewAtATime } from '../../../util/few-at-a-time.ts'
import { messageJson, PAGE_BYTES_MAX, type RenderEvent } from '../../events/index.ts'
import { positionOf } from '../replicated/bundle.ts'
import type { Group } from '../replicated/group.ts'
import type { Delivery, Nack, Taken } from '../replicated/ops.ts'
import { paddingOf } from './padding.ts'

/** Gives back what is not delivered now, and ends what can never be. */
interface Returning {
  nack(group: Group, nack: Omit<Nack, 'type' | 'group'>): Promise<unknown>
  drop(group: Group, positions: readonly number[], token: number): Promise<unknown>
}

const KEPT_BYTES_MAX = 16 * 1024 * 1024
/** Larger events would only push each other out, and are read when a worker takes them. */
const KEPT_EVENT_BYTES_MAX = 64 * 1024
/** After a miss. So many deliveries must follow before the next such read, because it may be in vain. */
const READ_AHEAD = { events: 1_000, deliveries: 250, scanMax: 5_000 }
/** A response grows beyond this size only while the node uses less than this share of its memory for requests. */
const SMALL_RESPONSE_BYTES = 1024 * 1024
const LARGE_RESPONSES_SHARE = 1 / 2
/** Of all groups together, because each read holds some events before it can count them. */
const READS_AT_ONCE = 8

function textOf(head: Uint8Array, [, count, isSuspect, replay]: Delivery): string | null {
  if (head.length === 0) return null
  let fields = isSuspect ? ',"suspect":true' : ''
  if (replay !== undefined) fields += `,"replay":${JSON.stringify(replay.name)}`
  if (replay?.hasNewResults) fields += ',"new_results":true'
  return `${head}${fields},"deliveries":${count}}`
}

export class Messages {
  readonly #events: Backend['events']
  readonly #memory: Memory
  readonly #heads = new Map<number, Uint8Array>()
  readonly #reads = new FewAtATime(READS_AT_ONCE)
  #isReadingAhead = false
  #bytes = 0
  #cutsVersion = 0
  readonly #deliveriesUntilReadAhead = new WeakMap<Group, number>()

  constructor({ events }: Backend, memory: Memory) {
    this.#memory = memory
    this.#events = events
  }

  readonly keep = (...found: Parameters<RenderEvent>): void => {
    const [{ size }, position] = found
    if (size > KEPT_EVENT_BYTES_MAX || this.#heads.has(position)) return
    const head = messageJson(...found)
    if (this.#bytes + head.length > KEPT_BYTES_MAX) this.#forgetAll()
    this.#heads.set(position, head)
    this.#bytes += head.length
  }

  #forgetAll(): void {
    this.#heads.clear()
    this.#bytes = 0
  }

  #takeHead(position: number): Uint8Array | undefined {
    const head = this.#heads.get(position)
    if (head !== undefined) this.#bytes -= head.length
    this.#heads.delete(position)
    return head
  }

  /**
   * Null for a message whose event is forgotten. If the messages together are larger than
   * PAGE_BYTES_MAX, or than the node has memory for, returns only the first ones, but at least one.
   */
  async texts(deliveries: readonly Delivery[]): Promise<(string | null)[]> {
    const held = new RequestMemory(this.#memory)
    try {
      const heads = await this.#headsOf(deliveries, held)
      if (heads.length === 0 && deliveries.length > 0) this.#memory.refuse()
      return heads.map((head, place) => textOf(head, deliveries[place]!))
    } finally {
      held.giveBack()
    }
  }

  /** Gives back to the group what does not fit into the response. Without memory, that is all of it. */
  async read(service: Returning, group: Group, { token, messages }: Taken): Promise<string[]> {
    if (group.readsAhead) this.#readAheadOnMiss(group, messages)
    const held = new RequestMemory(this.#memory)
    try {
      const heads = await this.#headsOf(messages, held)
      const positions = messages.slice(heads.length).map(positionOf)
      if (positions.length > 0) await service.nack(group, { token, positions, mode: 'release' })
      const forgotten = messages.filter((_, place) => heads[place]?.length === 0)
      if (forgotten.length > 0) await service.drop(group, forgotten.map(positionOf), token)
      return heads
        .map((head, place) => textOf(head, messages[place]!))
        .filter((text) => text !== null)
    } finally {
      // The caller responds without another wait, and the server counts what is not yet sent.
      held.giveBack()
    }
  }

  /** Those of the first deliveries. That of a forgotten event is empty. */
  async #headsOf(deliveries: readonly Delivery[], held: RequestMemory): Promise<Uint8Array[]> {
    const { version } = this.#events.cuts
    if (version !== this.#cutsVersion) this.#forgetAll()
    this.#cutsVersion = version
    const kept = deliveries.map(([position]) => this.#takeHead(position))
    const unknown = deliveries.filter((_, place) => kept[place] === undefined)
    const read = unknown.length === 0 ? null : await this.#readHeads(unknown.map(positionOf), held)
    const heads: Uint8Array[] = []
    let bytes = 0
    for (const [place, [position]] of deliveries.entries()) {
      const head = kept[place] ?? read!.get(position)
      bytes += head?.length ?? 0
      if (head === undefined || (bytes > PAGE_BYTES_MAX && heads.length > 0)) break
      held.owe(kept[place]?.length ?? 0)
      heads.push(head)
    }
    return heads
  }

  /** It has the first event, or none. Scheduled messages are not in the order of their positions. */
  async #readHeads(
    positions: readonly number[],
    held: RequestMemory,
  ): Promise<Map<number, Uint8Array>> {
    const ascending = positions.toSorted((one, other) => one - other)
    const found = await this.#reads.run(() =>
      this.#events.at(ascending, messageJson, (bytes) => this.#admits(bytes, held)),
    )
    const heads = new Map(found.map((head, place) => [ascending[place]!, head]))
    if (heads.size === 0 || heads.has(positions[0]!)) return heads
    held.giveBack()
    return this.#readHeads(positions.slice(0, found.length), held)
  }

  /** Counts an event towards the node's memory, before its text is built. */
  #admits(bytes: number, held: RequestMemory): boolean {
    const memory = this.#memory
    const isSmall = held.bytes === 0 || held.bytes + bytes <= SMALL_RESPONSE_BYTES
    const fits = isSmall
      ? !memory.full
      : memory.bytes + bytes <= LARGE_RESPONSES_SHARE * memory.bytesMax
    if (fits) held.owe(bytes)
    return fits
  }

  /** Such a group has loaded its backlog long ago. Its next messages are mostly the neighbours of the last. */
  #readAheadOnMiss(group: Group, deliveries: readonly Delivery[]): void {
    const left = (this.#deliveriesUntilReadAhead.get(group) ?? 0) - deliveries.length
    const missed = deliveries.findLast(([at, count]) => count === 1 && !this.#heads.has(at))
    const reads = left <= 0 && missed !== undefined && !this.#isReadingAhead
    this.#deliveriesUntilReadAhead.set(group, reads ? READ_AHEAD.deliveries : left)
    if (!reads) return
    const { cuts, generation } = this.#events
    const { version } = cuts
    const render: RenderEvent = (event, position) => {
      const isCurrent = version === cuts.version && generation === this.#events.generation
      const waits = group.messages.get(position)?.state === 'waiting' || group.parked.has(position)
      if (isCurrent && waits) this.keep(event, position)
      return paddingOf(event.size > KEPT_EVENT_BYTES_MAX ? event.size : 0)
    }
    const { events: limit, scanMax } = READ_AHEAD
    const query = { topic: group.record.topic, order: 'asc', limit, scanMax, render } as const
    const end = (): void => {
      this.#isReadingAhead = false
    }
    this.#isReadingAhead = true
    // A take reads what is missing, and reports a fault of the store.
    this.#events.page({ ...query, after: missed[0] }).then(end, end)
  }
}
