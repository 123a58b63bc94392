// Joins the lines of a file into records, and each record into an event with the id of its first line.
//
// A record may be sent before its end is written, and its rest is then an event of its own. Invariant:
// an event begins with the first line of a record, or follows an event of its stream that is known to be
// stored. Only one event can have that id. So events never overlap, whoever else publishes the file.

import type { Event } from '../../../client/contract/api/event.ts'
import { timestampOf } from '../../../client/contract/logs/log-time.ts'
import { SekaliError } from '../../../client/errors.ts'
import type { OutgoingEvent, SourceItem } from '../outgoing.ts'
import type { Findings } from './findings.ts'
import type { Line } from './line.ts'
import { barePayload, type Origin, payloadOf } from './payload.ts'
import { type LineStore, Rest } from './stored-lines.ts'

/** Beyond these, the rest of a record is another event. */
export const RECORD_LINES_MAX = 1_000
const JOINED_BYTES_MAX = 128 * 1024
/** For the fragments of one line. Its event has it twice: as it is wrapped, and as text or fields. */
const FRAGMENTS_BYTES_MAX = 448 * 1024
/** A record waits for one pause of its input, but a fragment for so many. */
export const FRAGMENT_PAUSES_MAX = 20
/** So many records of other streams wait behind one that may still go on. */
const WAITING_RECORDS_MAX = 1_000

export interface RecordOptions {
  readonly topic: string
  readonly source: string
  readonly origin: Origin
  /** Stands before the number of a line in messages. */
  readonly label: string
  /** Otherwise each line is an event. */
  readonly joins: boolean
  /** Null if there is no cluster to ask. */
  readonly store: LineStore | null
  readonly findings: Findings
  /** With this reason, a conflict is an error. */
  readonly ifConflict?: string | undefined
}

interface Gathered {
  /** Those that are not sent yet. */
  lines: Line[]
  bytes: number
  /** Null until a part of it is sent. */
  chain: Chain | null
  isOpen: boolean
  /** Since its last line. */
  pauses: number
}

/** What the events of one record have learnt of each other. */
interface Chain {
  /** Lines that are yet to be sent, but which somebody else has stored. */
  rest: Rest
  /** An event may or may not be stored, so nobody knows where the next one begins. */
  isBroken: boolean
}

export class Records {
  /** The last event that is known to be stored. */
  stored: { readonly storedId: string; readonly position: number | undefined } | undefined
  readonly #options: RecordOptions
  /** The last record of each stream. */
  readonly #open = new Map<string, Gathered>()
  /** Those with lines to send, in the order of these. */
  readonly #waiting: Gathered[] = []
  /** Events that are on their way, or have failed. */
  #unsettled = 0

  constructor(options: RecordOptions) {
    this.#options = options
  }

  /** Only behind a barrier. */
  get hasFailed(): boolean {
    return this.#unsettled > 0
  }

  get firstUnsent(): Line | undefined {
    return this.#waiting[0]?.lines[0]
  }

  add(line: Line, items: SourceItem[]): void {
    const { stream, parsed, bytes } = line
    const { joins } = this.#options
    let record = this.#open.get(stream)
    if (!record?.isOpen || !parsed?.continues) {
      if (record !== undefined) record.isOpen = false
      record = { lines: [], bytes: 0, chain: null, isOpen: joins, pauses: 0 }
      this.#open.set(stream, record)
    } else if (
      record.lines.length === RECORD_LINES_MAX ||
      record.bytes + bytes.length > (parsed.isFragment ? FRAGMENTS_BYTES_MAX : JOINED_BYTES_MAX)
    ) {
      while (record.lines.length > 0) this.#sendFirst(items)
    }
    if (record.lines.push(line) === 1) this.#waiting.push(record)
    record.bytes += bytes.length + 1
    record.pauses = 0
    this.#sendDue(items)
  }

  close(stream: string, items: SourceItem[]): void {
    const record = this.#open.get(stream)
    if (record !== undefined) record.isOpen = false
    this.#open.delete(stream)
    this.#sendDue(items)
  }

  pause(): SourceItem[] {
    const items: SourceItem[] = []
    for (const record of this.#waiting) record.pauses += 1
    this.#sendDue(items)
    return items
  }

  /** Sends what the records have so far. */
  flush(items: SourceItem[] = []): SourceItem[] {
    while (this.#waiting.length > 0) this.#sendFirst(items)
    return items
  }

  #sendDue(items: SourceItem[]): void {
    const waiting = this.#waiting
    while (waiting.length > WAITING_RECORDS_MAX || (waiting.length > 0 && isDue(waiting[0]!)))
      this.#sendFirst(items)
  }

  #sendFirst(items: SourceItem[]): void {
    const record = this.#waiting.shift()!
    const { lines, chain } = record
    record.lines = []
    record.bytes = 0
    if (chain !== null) items.push({ type: 'barrier', next: () => this.#rest(chain, lines) })
    else {
      record.chain = { rest: NO_REST, isBroken: false }
      items.push(this.#event(record.chain, lines))
    }
  }

  #placeOf(lines: readonly Line[]): string {
    const [first, last] = [lines[0]!.number, lines.at(-1)!.number]
    return this.#options.label + (first === last ? `line ${first}` : `lines ${first} to ${last}`)
  }

  #rest(chain: Chain, lines: readonly Line[]): SourceItem[] {
    const left = lines.filter((line) => !chain.rest.takes(line))
    if (left.length === 0) return []
    if (!chain.isBroken) return [this.#event(chain, left)]
    return [
      {
        type: 'bad',
        place: this.#placeOf(left),
        reason: 'is the rest of a multi-line record whose beginning is not known to be stored',
      },
    ]
  }

  /** Sends the first `count` lines, and then the others. */
  #event(
    chain: Chain,
    lines: readonly Line[],
    count = lines.length,
    isBare = false,
  ): OutgoingEvent {
    const { topic, source, joins, store, origin, findings, ifConflict } = this.#options
    const first = lines[0]!
    const { timeNs = 0n } = first.parsed ?? {}
    const payload = isBare ? barePayload(first) : payloadOf(lines.slice(0, count), origin)
    const id = store?.idOf(first) ?? first.id
    const event: Event = { topic, event_id: id, payload }
    if (source !== '') event.source = source
    if (timeNs !== 0n) event.timestamp = timestampOf(timeNs)
    const place = this.#placeOf(lines)
    this.#unsettled += 1

    const next: OutgoingEvent['next'] = async (outcome) => {
      if (outcome instanceof SekaliError)
        return this.#afterError(outcome, chain, lines, count, isBare)
      if (isBare) findings.bare += 1
      // It stays so if the stored event cannot be read.
      chain.isBroken = true
      const rest = outcome.conflict && joins ? await store?.restOf(id) : null
      chain.isBroken = false
      this.#unsettled -= 1
      this.stored = { storedId: id, position: outcome.position }
      if (outcome.conflict && ifConflict) return [{ type: 'bad', place, reason: ifConflict }]
      if (rest) chain.rest = rest
      return this.#rest(chain, lines.slice(rest ? 1 : count))
    }
    return { type: 'event', event, place, next }
  }

  /** What a node refuses for its size or its fields is sent again in halves, and at last without fields. */
  #afterError(
    error: SekaliError,
    chain: Chain,
    lines: readonly Line[],
    count: number,
    isBare: boolean,
  ): SourceItem[] {
    if (error.code !== 'event_too_large' && error.code !== 'invalid_event') {
      chain.isBroken = true
      throw error
    }
    this.#unsettled -= 1
    const { parsed, isUtf8 } = lines[0]!
    const canShrink = parsed !== undefined || !isUtf8 || 'file' in this.#options.origin
    if (!isBare && canShrink) return [this.#event(chain, lines, Math.ceil(count / 2), count === 1)]
    const reason = `${error.code}: ${error.message}`
    return [
      { type: 'bad', place: this.#placeOf(lines.slice(0, 1)), reason },
      ...this.#rest(chain, lines.slice(1)),
    ]
  }
}

const NO_REST = new Rest()

const isDue = ({ isOpen, pauses, lines }: Gathered): boolean =>
  !isOpen || pauses > (lines.at(-1)!.parsed?.read.wrapper?.isPartial ? FRAGMENT_PAUSES_MAX : 1)
