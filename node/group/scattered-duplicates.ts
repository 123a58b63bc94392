// Keeps a batch with duplicates from many old log requests from holding up the log.
//
// An id in a run has no fingerprint in the index (machine/ids/runs.ts), so each node unpacks the original
// within apply. Duplicates store nothing, so they can go in entries of their own, with those of other
// clients in between. The new events of the batch stay in one entry, together with its conditions.

import { SekaliError } from '../../client/errors.ts'
import { type EncodedEvents, EventCursor, joined } from '../machine/formats/command.ts'
import { idKeyOf } from '../machine/formats/read-set.ts'
import type { EntryOutcome } from '../machine/formats/results.ts'
import { spansMoreRuns } from '../machine/ids/runs.ts'
import type { EventReader } from '../machine/queries/types.ts'
import { OneAtATime } from '../util/one-at-a-time.ts'
import type { Done } from './request-queue.ts'
import type { Waiters } from './waiters.ts'

/** Each takes a node up to about 3 ms. */
const ENTRY_READS_MAX = 32
/** Originals that are so close to each other are mostly in one pack. */
const READ_POSITIONS = 256
const LOOKUPS_AT_ONCE = 500
/** Of the time that an entry took here. Without a pause, a slower node would fall further behind with each. */
const PAUSE_SHARE = 0.5
const PAUSE_MS_MAX = 500

interface Options {
  readonly events: Pick<EventReader, 'positionsInRuns'>
  readonly monotonicMs: () => number
}

interface Placed {
  readonly place: number
  readonly bytes: Uint8Array
  /** Of the stored event with its id. */
  readonly original: number | null
}

interface Proposers {
  /** For the entry with the new events. If it is refused, the request has had no effect. */
  readonly first: (events: EncodedEvents) => Promise<Done>
  readonly later: (events: EncodedEvents) => Promise<Done>
}

export const mayBeScattered = ({ bytes, count }: EncodedEvents): boolean =>
  count > ENTRY_READS_MAX && spansMoreRuns(new EventCursor(bytes, 0, count), ENTRY_READS_MAX)

export class ScatteredDuplicates {
  readonly #options: Options
  readonly #waiters: Waiters
  #restedMs = 0
  /** The parts of several batches would otherwise share an entry. */
  readonly #turns = new OneAtATime()

  constructor(options: Options, waiters: Waiters) {
    this.#options = options
    this.#waiters = waiters
  }

  async publish(batch: EncodedEvents, { first, later }: Proposers): Promise<Done> {
    const events = await this.#lookUp(batch)
    const [some = [], ...others] = inParts(events.filter(({ original }) => original !== null))
    if (others.length === 0) return first(batch)
    const { count } = batch
    const outcome = {
      count,
      positions: new Float64Array(count),
      flags: new Uint8Array(count),
      accepted: 0,
    }
    const note = (part: readonly Placed[], { positions, flags, accepted }: EntryOutcome): void => {
      for (const [at, { place }] of part.entries()) {
        outcome.positions[place] = positions[at]!
        outcome.flags[place] = flags[at]!
      }
      outcome.accepted += accepted
    }
    const head = [...events.filter(({ original }) => original === null), ...some]
    const done = await this.#inTurn(() => first(batchOf(head)))
    note(head, done.outcome!)
    for (const part of others)
      note(part, (await this.#inTurn(() => later(batchOf(part))).catch(asUnknown)).outcome!)
    return { answers: done.answers, outcome }
  }

  #inTurn(propose: () => Promise<Done>): Promise<Done> {
    const { monotonicMs } = this.#options
    return this.#turns.run(async () => {
      await this.#waiters.until(this.#restedMs, () => monotonicMs() >= this.#restedMs)
      const startMs = monotonicMs()
      const done = await propose()
      const endMs = monotonicMs()
      this.#restedMs = endMs + Math.min(PAUSE_SHARE * (endMs - startMs), PAUSE_MS_MAX)
      return done
    })
  }

  async #lookUp({ bytes, count }: EncodedEvents): Promise<Placed[]> {
    const events: Placed[] = []
    for (const cursor = new EventCursor(bytes, 0, count); events.length < count;) {
      const some: { key: Uint8Array; bytes: Uint8Array }[] = []
      while (some.length < LOOKUPS_AT_ONCE && cursor.next())
        some.push({ key: idKeyOf(cursor), bytes: bytes.subarray(cursor.start, cursor.end) })
      for (const [at, original] of (await this.#options.events.positionsInRuns(some)).entries())
        events.push({ place: events.length, bytes: some[at]!.bytes, original })
    }
    return events
  }
}

function inParts(duplicates: Placed[]): Placed[][] {
  const parts: Placed[][] = []
  let reads = 0
  let readTo = 0
  for (const event of duplicates.sort((one, other) => one.original! - other.original!)) {
    if (event.original! > readTo) {
      if (reads++ % ENTRY_READS_MAX === 0) parts.push([])
      readTo = event.original! + READ_POSITIONS
    }
    parts.at(-1)!.push(event)
  }
  return parts
}

const batchOf = (events: readonly Placed[]): EncodedEvents => ({
  count: events.length,
  bytes: joined(events.map(({ bytes }) => bytes)),
})

/** Any other code would tell the client that nothing is stored. */
function asUnknown(error: unknown): never {
  if (!(error instanceof SekaliError)) throw error
  throw new SekaliError('outcome_unknown', 'not all duplicates were compared; a retry is safe')
}
