// Collects the writes of many clients and puts them into few log entries. This is much faster than
// one entry for each request.

import { SekaliError } from '../../client/errors.ts'
import type { Proposal } from '../../raft/replica.ts'
import { OutcomeUnknownError } from '../../raft/waiting-calls.ts'
import { setKeyRule } from '../front/ingest/key-rules.ts'
import {
  COMMAND_HEAD_BYTES,
  type EncodedEvents,
  encodeCommand,
  KEY_FROM_ALL,
} from '../machine/formats/command.ts'
import { encodeRequests } from '../machine/formats/entry.ts'
import type { Answered, EntryOutcome, EntryResult } from '../machine/formats/results.ts'
import type { AddressedOp } from '../machine/records/contract.ts'
import { Refusal } from '../machine/records/contract.ts'
import type { QuorumClock } from './quorum-clock.ts'
import type { Waiters } from './waiters.ts'

/**
 * New requests wait until the current log entry is finished. When this many bytes are waiting,
 * the node starts the next entry earlier: with one entry at a time, batches are slower. To wait
 * longer, for more requests, does not help: an entry costs little compared with its requests.
 */
const ENTRY_BYTES_WORTH_SENDING = 64 * 1024
const ENTRIES_IN_FLIGHT_MAX = 4
/** Large entries go one at a time: each is copied for the log, the store and every follower. */
const BYTES_IN_FLIGHT_MAX = 4 * 1024 * 1024
/**
 * While disks need seconds for a write, waiting for the last entry would double the time of a
 * request. So after this long, the next entry follows anyway.
 */
const SLOW = { entryMs: 250, entriesInFlightMax: 32 }
/** What an entry adds to each request at most: two lengths, and the head of its events. */
const REQUEST_OVERHEAD_BYTES = 8 + COMMAND_HEAD_BYTES
/** What a frame adds to its only entry at most, with the names of the nodes. */
const FRAME_OVERHEAD_BYTES = 1_024

export type Done = Exclude<Answered<EntryOutcome>, Refusal>

const NO_OPS = '[]'

interface Request {
  /** JSON. */
  readonly ops: string
  readonly events: EncodedEvents | null
  readonly bytes: number
  readonly deadlineMs: number
  resolve(done: Done): void
  reject(error: Error): void
}

interface Proposer {
  /** Makes the replica call gather() soon. */
  wake(): void
  propose(data: Uint8Array): Proposal<EntryResult>
  /** Stops waiting for the entry. Returns true if no leader has the entry, so it had no effect. */
  abandon(id: Proposal<EntryResult>['id']): boolean
}

export interface RequestQueueOptions {
  readonly proposer: Proposer
  readonly waiters: Waiters
  readonly entryBytesTarget: number
  /**
   * So many entries of any size may be in flight, by default one. The next one goes when it has as many
   * requests as those before it. So the disks sync one while the node responds to another.
   */
  readonly smallEntriesMax?: number
  /** An entry that exceeds a frame reaches no follower, and so no later entry is committed. */
  readonly frameBytesMax: number
  readonly clock: Pick<QuorumClock, 'isKnown' | 'nowMs'>
  readonly drawSalt: () => Uint8Array
  /** Until the cluster has a log format in which nodes serve, requests wait. */
  readonly isServed: () => boolean
  /** While a node of the last release may still run, or return, all keys follow the one rule that it knows. */
  readonly hasOldKeys?: () => boolean
  /** Why a request has waited until its deadline, if not for a leader. */
  readonly obstacle: () => SekaliError | null
}

export class RequestQueue {
  readonly #options: RequestQueueOptions
  readonly #queue: Request[] = []
  #queuedBytes = 0
  #entriesInFlight = 0
  #bytesInFlight = 0
  #requestsInFlight = 0
  /** By the last tick. */
  #nowMs = 0
  #proposedMs = 0

  constructor(options: RequestQueueOptions) {
    this.#options = options
  }

  get pending(): number {
    return this.#requestsInFlight + this.#queue.length
  }

  request(
    addressed: readonly AddressedOp[],
    events: EncodedEvents | null,
    deadlineMs: number,
  ): Promise<Done> {
    return new Promise((resolve, reject) => {
      const ops = addressed.length === 0 ? NO_OPS : JSON.stringify(addressed)
      const bytes = Buffer.byteLength(ops) + (events?.bytes.length ?? 0)
      if (!this.#fitsFrame(bytes, 1)) return reject(tooLarge(bytes, this.#options.frameBytesMax))
      this.#queue.push({ ops, events, bytes, deadlineMs, resolve, reject })
      this.#queuedBytes += bytes
      this.#gatherSoon()
    })
  }

  /** Rejects requests that have waited too long. They are not in the log, so they had no effect. */
  tick(nowMs: number): void {
    this.#nowMs = nowMs
    while (this.#queue.length > 0 && nowMs >= this.#queue[0]!.deadlineMs) {
      const request = this.#queue.shift()!
      this.#queuedBytes -= request.bytes
      request.reject(this.#options.obstacle() ?? noLeader(request))
    }
  }

  get #mayPropose(): boolean {
    const inFlight = this.#entriesInFlight
    if (this.#queue.length === 0) return false
    if (inFlight === 0) return true
    if (this.#bytesInFlight >= BYTES_IN_FLIGHT_MAX) return false
    if (this.#nowMs - this.#proposedMs >= SLOW.entryMs) return inFlight < SLOW.entriesInFlightMax
    const isEvenShare = this.#queue.length * inFlight >= this.#requestsInFlight
    if (isEvenShare && inFlight < (this.#options.smallEntriesMax ?? 1)) return true
    return inFlight < ENTRIES_IN_FLIGHT_MAX && this.#queuedBytes >= ENTRY_BYTES_WORTH_SENDING
  }

  #gatherSoon(): void {
    if (this.#mayPropose) this.#options.proposer.wake()
  }

  /** Proposes what has arrived since the last turn of the replica. Returns whether there was anything. */
  gather(): boolean {
    const before = this.#entriesInFlight
    while (this.#mayPropose && this.#options.clock.isKnown && this.#options.isServed()) {
      const requests = this.#takeTogether()
      if (this.#options.hasOldKeys?.())
        for (const { events } of requests) if (events !== null) setKeyRule(events, KEY_FROM_ALL)
      const bytes = requests.reduce((sum, request) => sum + request.bytes, 0)
      this.#proposedMs = this.#nowMs
      this.#entriesInFlight++
      this.#bytesInFlight += bytes
      this.#requestsInFlight += requests.length
      this.#propose(requests).finally(() => {
        this.#entriesInFlight--
        this.#bytesInFlight -= bytes
        this.#requestsInFlight -= requests.length
        this.#gatherSoon()
      })
    }
    return this.#entriesInFlight > before
  }

  #fitsFrame(bytes: number, requests: number): boolean {
    const overhead = requests * REQUEST_OVERHEAD_BYTES + FRAME_OVERHEAD_BYTES
    return bytes + overhead <= this.#options.frameBytesMax
  }

  #takeTogether(): readonly Request[] {
    let bytes = 0
    let end = 0
    while (end < this.#queue.length) {
      bytes += this.#queue[end]!.bytes
      const fits = bytes <= this.#options.entryBytesTarget && this.#fitsFrame(bytes, end + 1)
      if (end > 0 && !fits) break
      end++
    }
    for (let i = 0; i < end; i++) this.#queuedBytes -= this.#queue[i]!.bytes
    return this.#queue.splice(0, end)
  }

  async #propose(requests: readonly Request[]): Promise<void> {
    const { proposer, waiters, clock, drawSalt } = this.#options
    // The deadlines of these requests are almost the same, so one timer is enough.
    const deadlineMs = Math.max(...requests.map((request) => request.deadlineMs))
    const { promise: expired, resolve } = Promise.withResolvers<null>()
    const cancel = waiters.at(deadlineMs, () => resolve(null))
    try {
      const proposal = proposer.propose(entryOf(requests, clock.nowMs, drawSalt))
      const ended = await Promise.race([proposal.done, expired])
      if (ended !== null) return answer(requests, ended.result)
      const errorOf = proposer.abandon(proposal.id) ? noLeader : unknown
      for (const request of requests) request.reject(errorOf(request))
    } catch (error) {
      const isUnknown = error instanceof OutcomeUnknownError
      for (const request of requests)
        request.reject(isUnknown ? unknown(request) : (error as Error))
    } finally {
      cancel()
    }
  }
}

function entryOf(
  requests: readonly Request[],
  wallMs: number,
  drawSalt: () => Uint8Array,
): Uint8Array {
  const batches = requests.flatMap(({ ops, events }) =>
    ops === NO_OPS && events !== null ? [events] : [],
  )
  if (batches.length === requests.length) return encodeCommand(batches, wallMs, drawSalt())
  return encodeRequests(
    requests.map(({ ops, events }) => ({
      ops,
      command: events === null ? null : encodeCommand([events], wallMs, drawSalt()),
    })),
  )
}

function answer(requests: readonly Request[], result: EntryResult): void {
  if (isByRequest(result)) {
    for (const [place, request] of requests.entries()) {
      const answered = result[place]!
      if (!(answered instanceof Refusal)) request.resolve(answered)
      else request.reject(new SekaliError(answered.code, answered.detail, answered.facts))
    }
    return
  }
  if (requests.length === 1) return requests[0]!.resolve({ answers: [], outcome: result })
  let start = 0
  for (const { events, resolve } of requests) {
    const { count } = events!
    const end = start + count
    const flags = result.flags.subarray(start, end)
    let accepted = 0
    for (const flag of flags) if (flag === 0) accepted++
    const positions = result.positions.subarray(start, end)
    resolve({ answers: [], outcome: { count, positions, flags, accepted } })
    start = end
  }
}

const isByRequest = (result: EntryResult): result is readonly Answered<EntryOutcome>[] =>
  Array.isArray(result)

const tooLarge = (bytes: number, value: number) =>
  new SekaliError(
    'body_too_large',
    `this request takes ${bytes} bytes in the log, too many for FRAME_BYTES_MAX; it had no effect`,
    { limit: { name: 'frameBytesMax', value } },
  )

const noLeader = ({ events }: Request) =>
  new SekaliError(
    'no_leader',
    events === null
      ? 'no leader took the request in time; it had no effect'
      : 'no leader took the publish in time; it is certainly not stored',
  )

const unknown = ({ events }: Request) =>
  new SekaliError(
    'outcome_unknown',
    events === null
      ? 'the request may or may not have been carried out'
      : 'the publish may or may not be stored; sending it again with the same ids is safe',
  )
