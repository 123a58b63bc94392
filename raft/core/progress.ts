// What the leader knows about one follower, and how much it may send to that follower now. A
// follower is always in one of three states:
//
//   probe       The leader looks for the last entry that both logs have. It sends one message,
//               and waits for the answer.
//   replicate   The logs match. The leader sends new entries without waiting for each answer.
//   snapshot    The leader has already deleted entries that the follower needs. It sends no
//               entries until the follower has installed a snapshot.

import { invariant } from './invariant.ts'
import { Lag } from './lag.ts'
import type { Checkpoint, EntryId, Index, Session } from './types.ts'

interface InFlight {
  readonly last: Index
  readonly bytes: number
}

export interface Window {
  readonly messagesMax: number
  readonly bytesMax: number
}

export class Progress {
  state: 'probe' | 'replicate' | 'snapshot' = 'probe'
  readonly session: Session
  /** Behind the commit index. */
  readonly lag: Lag
  match: Index = 0
  next: Index
  offeredSnapshot: Checkpoint | null = null
  readingFromDisk = false
  sentCommit: Index = 0
  ticksSinceHeard = 0
  /** True if the follower's disk is nearly full. Null until the follower answers a heartbeat. */
  diskLow: boolean | null = null
  clientsWait = true
  ticksSinceCommitSent = Number.POSITIVE_INFINITY
  ticksSinceAdvance = 0
  /** True if it was in the majority that committed the last entry. */
  isNeeded = true
  ticksSinceEntriesSent = Number.POSITIVE_INFINITY
  #probeSent = false
  #window: Window
  #inFlight: InFlight[] = []
  #inFlightBytes = 0

  constructor(session: Session, next: Index, window: Window, commit: Index = 0) {
    this.lag = new Lag(commit)
    this.session = session
    this.next = next
    this.#window = window
  }

  get maySend(): boolean {
    if (this.readingFromDisk || this.state === 'snapshot') return false
    if (this.state === 'probe') return !this.#probeSent
    const { messagesMax, bytesMax } = this.#window
    return this.#inFlight.length < messagesMax && this.#inFlightBytes < bytesMax
  }

  get inFlightMessages(): number {
    return this.#inFlight.length
  }

  tick(): void {
    this.ticksSinceHeard++
    this.ticksSinceAdvance++
    this.ticksSinceCommitSent++
    this.ticksSinceEntriesSent++
  }

  heard(): void {
    this.ticksSinceHeard = 0
  }

  disconnected(): void {
    this.ticksSinceHeard = Number.POSITIVE_INFINITY
    this.becomeProbe()
  }

  sent(last: Index, bytes: number): void {
    if (this.state === 'probe') {
      this.#probeSent = true
      return
    }
    invariant(this.state === 'replicate', 'appends go to followers that are not taking a snapshot')
    this.next = last + 1
    this.ticksSinceEntriesSent = 0
    this.#inFlight.push({ last, bytes })
    this.#inFlightBytes += bytes
  }

  acknowledged(match: Index): boolean {
    while (this.#inFlight.length > 0 && this.#inFlight[0]!.last <= match)
      this.#inFlightBytes -= this.#inFlight.shift()!.bytes
    const news = match > this.match
    if (news) {
      this.match = match
      this.ticksSinceAdvance = 0
    }
    this.next = Math.max(this.next, this.match + 1)
    const reached =
      this.state !== 'snapshot' ||
      (this.offeredSnapshot !== null && match >= this.offeredSnapshot.index)
    if (this.state !== 'replicate' && reached) this.#become('replicate')
    return news
  }

  refused(prev: EntryId, agreesUpTo: Index): boolean {
    if (this.state === 'snapshot' || prev.index <= this.match) return false
    if (this.state === 'probe' && prev.index !== this.next - 1) return false
    this.next = Math.max(this.match + 1, Math.min(agreesUpTo + 1, prev.index))
    this.#become('probe')
    return true
  }

  /** Lets the leader send a new probe message, because the last one may have been lost. */
  resume(): void {
    this.#probeSent = false
  }

  becomeProbe(): void {
    this.next = this.match + 1
    this.#become('probe')
  }

  becomeSnapshot(): void {
    this.#become('snapshot')
  }

  #become(state: Progress['state']): void {
    this.state = state
    this.#probeSent = false
    this.offeredSnapshot = null
    this.#inFlight = []
    this.#inFlightBytes = 0
    if (state === 'replicate') this.next = this.match + 1
    invariant(this.match < this.next, 'match < next')
  }
}
