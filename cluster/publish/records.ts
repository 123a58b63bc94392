// Joins the lines of a file into records, and each record into an event with the id of its first line.
//
// A record may be sent before its end is written, and its rest is then an event of its own. Invariant:
// an event begins with the first line of a record, or right after an event that is known to be stored.
// Only one event can have that id. So events never overlap, whoever else publishes the file.

import { timestampOf } from '../../client/contract/log-time.ts'
import { SekaliError } from '../../client/errors.ts'
import { PayloadText } from '../cli/payload-text.ts'
import type { Line, OutgoingEvent, SourceItem } from './outgoing.ts'
import { type LineStore, Rest } from './stored-lines.ts'

/** Beyond these, the rest of a record is another event. */
export const RECORD_LINES_MAX = 1_000
const JOINED_BYTES_MAX = 128 * 1024

export interface RecordOptions {
  readonly topic: string
  readonly source: string
  /** Otherwise each line is an event. */
  readonly joins?: boolean
  readonly store?: Pick<LineStore, 'restOf'> | null
}

/** What the events of one record have learnt of each other. */
interface Chain {
  /** Lines that are yet to be sent, but which somebody else has stored. */
  rest: Rest
  /** An event may or may not be stored, so nobody knows where the next one begins. */
  isBroken: boolean
}

export class Records {
  readonly #counts: { bare: number }
  readonly #options: RecordOptions
  #lines: Line[] = []
  #bytes = 0
  /** Null until a part of the present record is sent. */
  #chain: Chain | null = null

  constructor(options: RecordOptions, counts = { bare: 0 }) {
    this.#counts = counts
    this.#options = options
  }

  add(line: Line, items: SourceItem[]): void {
    const { joins } = this.#options
    if (!line.parsed?.continues || !joins) this.end(items)
    else if (
      this.#lines.length === RECORD_LINES_MAX ||
      this.#bytes + line.bytes.length > JOINED_BYTES_MAX
    ) {
      this.flush(items)
    }
    this.#lines.push(line)
    this.#bytes += line.bytes.length + 1
    if (!joins) this.end(items)
  }

  /** Sends what the present record has so far. */
  flush(items: SourceItem[]): void {
    const lines = this.#lines
    if (lines.length === 0) return
    this.#lines = []
    this.#bytes = 0
    const chain = this.#chain
    if (chain !== null) items.push({ type: 'barrier', next: () => this.#rest(chain, lines) })
    else {
      this.#chain = { rest: NO_REST, isBroken: false }
      items.push(this.#event(this.#chain, lines))
    }
  }

  end(items: SourceItem[]): void {
    this.flush(items)
    this.#chain = null
  }

  #rest(chain: Chain, lines: readonly Line[]): SourceItem[] {
    const left = lines.filter((line) => !chain.rest.takes(line))
    if (left.length === 0) return []
    if (!chain.isBroken) return [this.#event(chain, left)]
    return [
      {
        type: 'bad',
        place: placeOf(left),
        reason: 'is the rest of a record that may not be stored',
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
    const { topic, source, joins, store } = this.#options
    const first = lines[0]!
    const { timeNs = 0n } = first.parsed ?? {}
    const event = {
      ...{ topic, event_id: first.id, ...(source !== '' && { source }) },
      ...(timeNs !== 0n && { timestamp: timestampOf(timeNs) }),
      payload: isBare ? barePayload(first) : payloadOf(lines.slice(0, count)),
    }
    const item = { type: 'event', event, place: placeOf(lines) } as const
    if (first.parsed === undefined && first.isUtf8) return item

    const next: OutgoingEvent['next'] = async (outcome) => {
      if (outcome instanceof SekaliError)
        return this.#afterError(outcome, chain, lines, count, isBare)
      if (isBare) this.#counts.bare += 1
      // It stays so if the stored event cannot be read.
      chain.isBroken = true
      const rest = outcome.conflict && joins ? await store?.restOf(first) : null
      chain.isBroken = false
      if (rest) chain.rest = rest
      return this.#rest(chain, lines.slice(rest ? 1 : count))
    }
    return { ...item, next }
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
    if (!isBare) return [this.#event(chain, lines, Math.ceil(count / 2), count === 1)]
    const reason = `${error.code}: ${error.message}`
    return [
      { type: 'bad', place: placeOf(lines.slice(0, 1)), reason },
      ...this.#rest(chain, lines.slice(1)),
    ]
  }
}

const NO_REST = new Rest()

const placeOf = (lines: readonly Line[]): string =>
  lines.length === 1
    ? `line ${lines[0]!.number}`
    : `lines ${lines[0]!.number} to ${lines.at(-1)!.number}`

const barePayload = ({ text, bytes, isUtf8 }: Line): Record<string, unknown> =>
  isUtf8 ? { line: text } : { line_base64: bytes.toString('base64') }

function payloadOf(lines: readonly Line[]): Record<string, unknown> {
  const line = lines.map(({ text }) => text).join('\n')
  const payload: Record<string, unknown> = lines.every(({ isUtf8 }) => isUtf8)
    ? { line }
    : { line_base64: bytesOf(lines).toString('base64'), line }
  const contents = lines.flatMap(({ parsed }) => parsed?.content ?? [])
  if (contents.length > 0) payload.log = contents.join('\n')
  const { fields = '' } = lines[0]!.parsed ?? {}
  // As text, the fields keep all their digits.
  return fields === ''
    ? payload
    : (new PayloadText(`${JSON.stringify(payload).slice(0, -1)},${fields}}`) as never)
}

const NEWLINE = Buffer.from('\n')

const bytesOf = (lines: readonly Line[]): Buffer =>
  Buffer.concat(lines.flatMap(({ bytes }) => [NEWLINE, bytes]).slice(1))
