// Tells clients the members while they change, in responses and streams. A client cannot ask
// afterwards: the only node that it knows may be the one that has just been removed.

import { MEMBER_NEWS_MS, memberListText } from '../../../client/contract/api/members.ts'
import type { Member } from '../../../client/contract/api/state.ts'

/** Far less than the catch-up, promotion and handover between adding a node and losing another. */
const LOOK_EVERY_MS = 20

interface Source {
  members(): readonly Pick<Member, 'node_id' | 'url' | 'membership'>[]
  /** The same object as long as no membership changes. */
  rollVersion(): object
  onMoved(listener: () => void): void
}

export class MemberNews {
  readonly #source: Source
  readonly #monotonicMs: () => number
  readonly #listeners = new Set<(text: string) => void>()
  #memberships: string
  #version: object | null = null
  #lookedMs = Number.NEGATIVE_INFINITY
  #changedMs = Number.NEGATIVE_INFINITY
  #text: string | null = null

  constructor(source: Source, monotonicMs: () => number) {
    this.#source = source
    this.#monotonicMs = monotonicMs
    this.#memberships = membershipsOf(source.members())
    source.onMoved(() => this.#look())
  }

  /** The value of the header. Null if nothing has changed for MEMBER_NEWS_MS. */
  get text(): string | null {
    return this.#text
  }

  /** Calls `listener` with each new text. Returns what cancels it. */
  listen(listener: (text: string) => void): () => void {
    this.#listeners.add(listener)
    return () => void this.#listeners.delete(listener)
  }

  #look(): void {
    const version = this.#source.rollVersion()
    if (this.#text === null && version === this.#version) return
    const nowMs = this.#monotonicMs()
    if (nowMs - this.#lookedMs < LOOK_EVERY_MS) return
    this.#lookedMs = nowMs
    this.#version = version
    const members = this.#source.members()
    const memberships = membershipsOf(members)
    if (memberships !== this.#memberships) this.#changedMs = nowMs
    this.#memberships = memberships
    const text = nowMs - this.#changedMs <= MEMBER_NEWS_MS ? memberListText(members) : null
    if (text === this.#text) return
    this.#text = text
    if (text !== null) for (const listener of this.#listeners) listener(text)
  }
}

const membershipsOf = (members: ReturnType<Source['members']>): string =>
  members.map(({ node_id, membership }) => `${node_id} ${membership}`).join()
