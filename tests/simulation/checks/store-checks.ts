// What state machines owe each other: the same decisions and the same counters, whoever applies an entry and how often.
// The invariants of raft/README.md that look at stores; equal-stores.ts compares them byte for byte at the end.

import {
  KEY_SPACE_AT,
  KEY_SPACE_SOURCE,
  openCommand,
} from '../../../node/machine/formats/command.ts'
import { openEntry } from '../../../node/machine/formats/entry.ts'
import type { Answered } from '../../../node/machine/formats/results.ts'
import {
  ACCEPTED,
  CONFLICT,
  DUPLICATE,
  type EntryOutcome,
  type EntryResult,
} from '../../../node/machine/formats/results.ts'
import { NO_EVENTS, Refusal } from '../../../node/machine/records/contract.ts'
import {
  ReplicatedRecords,
  type Tenants,
} from '../../../node/machine/records/replicated-records.ts'
import type { Entry, Index, NodeId } from '../../../raft/core/types.ts'
import { decodePins } from '../../../raft/core/voters.ts'
import { broken } from './broken.ts'
import type { Observed, Observer } from './observer.ts'

/** I12, I13: equal digests and counters at equal applied index; received is what was decided. */
export class EqualStates implements Observer {
  readonly #digests = new Map<Index, string>()
  readonly #counters = new Map<Index, string>()

  applied(node: Observed, entries: readonly Entry[]): void {
    if (node.isUnreliable) return
    for (const { index } of entries) this.#compareDigest(node, index)
    this.#compareCounters(node)
  }

  restored(node: Observed, index: Index): void {
    if (node.isUnreliable) return
    this.#compareDigest(node, index)
    this.#compareCounters(node)
  }

  #compareDigest(node: Observed, index: Index): void {
    const digest = node.digestAt(index)
    if (digest === null) return
    const known = this.#digests.get(index)
    if (known === undefined) this.#digests.set(index, digest)
    else if (known !== digest)
      broken(
        'I12',
        `at applied index ${index} ${node.id} has digest ${digest}, another had ${known}`,
      )
  }

  #compareCounters(node: Observed): void {
    const stats = node.stats()
    if (stats === null) return
    const { appliedIndex, received, unique, duplicates, conflicts, lastPosition, stateDigest } =
      stats
    if (received !== unique + duplicates || unique !== lastPosition)
      broken(
        'I13',
        `${node.id} counts ${received} received, ${unique} unique, ${duplicates} duplicates, position ${lastPosition}`,
      )
    const counters = `${received} ${unique} ${duplicates} ${conflicts} ${stateDigest} ${stats.topics.join()}`
    const known = this.#counters.get(appliedIndex)
    if (known === undefined) this.#counters.set(appliedIndex, counters)
    else if (known !== counters)
      broken(
        'I13',
        `at applied index ${appliedIndex} ${node.id} counts ${counters}, another counted ${known}`,
      )
  }
}

/** I11, I16: what apply decides is what a plain map over the whole history decides, whoever applies it and how often. */
export class DecidesAsTheModel implements Observer {
  readonly #stored = new Map<string, { topic: string; position: number; fingerprint: string }>()
  #events = 0
  /** What the log says is forgotten. Null if no run of this kind forgets ids. */
  readonly #records: ReplicatedRecords | null
  readonly #decided: (string | undefined)[] = []
  readonly #waiting = new Map<Index, Waiting>()
  #next: Index = 1

  constructor(tenants: Tenants | null = null) {
    this.#records =
      tenants && new ReplicatedRecords(tenants, (error) => broken('I11', String(error)))
  }

  applied(
    { id, isUnreliable }: Observed,
    entries: readonly Entry[],
    outcomes: readonly (EntryResult | null)[],
  ): void {
    if (isUnreliable) return
    for (const [i, entry] of entries.entries()) {
      const result = outcomes[i] ?? null
      const outcome = textOf(result)
      const known = this.#decided[entry.index] ?? this.#waiting.get(entry.index)?.outcome
      if (known !== undefined && known !== outcome)
        broken('I11', `${id} decides ${outcome} at index ${entry.index}, others decided ${known}`)
      if (known === undefined) this.#waiting.set(entry.index, { node: id, entry, result, outcome })
    }
    for (let due = this.#waiting.get(this.#next); due !== undefined;) {
      this.#waiting.delete(this.#next)
      const expected = textOf(this.#decide(due))
      if (expected !== due.outcome)
        broken(
          'I11',
          `${due.node} decides ${due.outcome} at index ${this.#next}; the history says ${expected}`,
        )
      this.#decided[this.#next++] = expected
      due = this.#waiting.get(this.#next)
    }
  }

  /** The answers of ops are taken as they are: what they must be, other checkers know. */
  #decide({ entry, result }: Waiting): EntryResult | null {
    if (entry.index === 1 && this.#records !== null) this.#records.firstEntryTerm = entry.term
    if (entry.type === 'config')
      this.#records?.configure(decodePins(entry.data).map(({ node }) => node))
    if (entry.type !== 'normal') return null
    const content = openEntry(entry.data)
    if (content.type === 'events') return this.#decideEvents(content.command)
    if (content.type === 'clock' && content.term === entry.term) this.#records?.passTime(content)
    if (content.type === 'raise' && content.term === entry.term)
      this.#records?.raise(content.format)
    if (content.type !== 'requests') return null
    const answered = result as readonly Answered<EntryOutcome>[]
    return content.requests.map(({ ops, command }, place) => {
      const one = answered[place]!
      if (one instanceof Refusal) return one
      this.#records?.carryOut(ops, NO_EVENTS)
      return { ...one, outcome: command === null ? null : this.#decideEvents(command) }
    })
  }

  #decideEvents(command: Uint8Array): EntryOutcome {
    const cursor = openCommand(command)
    const positions = new Float64Array(cursor.count)
    const flags = new Uint8Array(cursor.count)
    while (cursor.next()) {
      const { bytes, start, topicAt, eventIdAt, sourceAt, timestampAt, seen } = cursor
      const text = (from: number, to: number) => Buffer.from(bytes.subarray(from, to)).toString()
      const isCloudEvent = (bytes[start + KEY_SPACE_AT]! & KEY_SPACE_SOURCE) !== 0
      const scope = isCloudEvent ? text(sourceAt, timestampAt) : text(topicAt, eventIdAt)
      const key = JSON.stringify([isCloudEvent, scope, text(eventIdAt, sourceAt)])
      const fingerprint = Buffer.from(bytes.subarray(start + 5, start + 21)).toString('hex')
      const known = this.#stored.get(key)
      const isForgotten =
        known !== undefined && known.position <= (this.#records?.cuts.ids.upTo(known.topic) ?? 0)
      let stored = isForgotten ? undefined : known
      flags[seen - 1] =
        stored === undefined ? ACCEPTED : stored.fingerprint === fingerprint ? DUPLICATE : CONFLICT
      if (stored === undefined) {
        this.#events += 1
        stored = { topic: text(topicAt, eventIdAt), position: this.#events, fingerprint }
        this.#stored.set(key, stored)
      }
      positions[seen - 1] = stored.position
    }
    return { count: cursor.count, positions, flags, accepted: 0 }
  }
}

interface Waiting {
  readonly node: NodeId
  readonly entry: Entry
  readonly result: EntryResult | null
  readonly outcome: string
}

function textOf(result: EntryResult | null): string {
  if (result === null) return 'nothing'
  if ('count' in result) return textOfEvents(result)
  const texts = result.map((one) =>
    one instanceof Refusal
      ? `refused: ${one.code}`
      : `${JSON.stringify(one.answers)} ${one.outcome === null ? '' : textOfEvents(one.outcome)}`,
  )
  return texts.join('; ')
}

function textOfEvents({ positions, flags }: EntryOutcome): string {
  return Array.from(positions, (position, i) => `${position}:${flags[i]}`).join(' ')
}
