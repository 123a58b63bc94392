// Finds out which lines of a file the cluster has already.
//
// An event has the id of its first line, but may hold more lines, or fewer than the record has by now.
// So where a stored id is followed by an unknown one, the event is read and compared with the file.

import { REQUEST_LIMITS } from '../../../client/contract/api/limits.ts'
import type { EventsPage } from '../../../client/contract/api/read.ts'
import { SekaliError } from '../../../client/errors.ts'
import type { SeenId } from '../../../client/sdk/client-options.ts'
import type { Sekali } from '../../../client/sekali.ts'
import { PayloadText } from '../../commands/common/payload-text.ts'
import { LARGE_REQUEST_MS, RequestSize } from '../request-size.ts'
import type { BothIds, Line } from './line.ts'
import { INTERRUPTION_LINES_MAX, type LineParser } from './line-parser.ts'

const FRESH = { consistency: 'linearizable' } as const

const LOOKUP_IDS_FIRST = 128

export type LineClient = Pick<Sekali, 'seen' | 'get' | 'publish' | 'eventsPages' | 'history'>
type Positions = (number | null)[]

/** The lines of one topic in the cluster. */
export class LineStore {
  readonly #sekali: LineClient
  readonly #topic: string
  readonly isShip: boolean
  readonly #size = new RequestSize(LOOKUP_IDS_FIRST)
  #gathered: { readonly ids: string[]; readonly has: Promise<SeenId[]> } | undefined

  /** The client must give payloads as text. */
  constructor(sekali: LineClient, topic: string, isShip: boolean) {
    this.isShip = isShip
    this.#sekali = sekali
    this.#topic = topic
  }

  async mayRead(): Promise<boolean> {
    try {
      await this.positionsOf(['0'])
      return true
    } catch (error) {
      if (error instanceof SekaliError && error.code === 'forbidden') return false
      throw error
    }
  }

  /** By the route of publishes, with an event that each node refuses for its depth. */
  reachesNode(): Promise<boolean> {
    const depth = REQUEST_LIMITS.jsonDepthMax + 1
    const payload = new PayloadText(`${'{"a":'.repeat(depth)}0${'}'.repeat(depth)}`) as never
    const isRefusal = (error: unknown): boolean =>
      error instanceof SekaliError && error.code === 'invalid_event'
    return this.#sekali
      .publish({ topic: this.#topic, event_id: '0', payload })
      .then(() => true, isRefusal)
  }

  /** `isOther`: the one that this command does not send. */
  idOf({ id, shipId }: BothIds, isOther = false): string {
    return this.isShip === isOther ? id : shipId
  }

  /** The lookups of one turn share a request. */
  async hasIds(lines: readonly BothIds[], { isOther = false } = {}): Promise<boolean[]> {
    this.#gathered ??= {
      ids: [],
      has: Promise.resolve().then(() => {
        const all = this.#gathered!.ids
        this.#gathered = undefined
        return this.#hasInParts(all)
      }),
    }
    const { ids: all, has } = this.#gathered
    const from = all.length
    for (const line of lines) all.push(this.idOf(line, isOther))
    const seen = await has
    for (const [at, line] of lines.entries()) {
      const { position, forgotten } = seen[from + at]!
      line.position ??= position ?? undefined
      if (forgotten) line.isForgotten = true
    }
    return lines.map((_, at) => seen[from + at]!.position !== null)
  }

  async #hasInParts(ids: readonly string[]): Promise<SeenId[]> {
    const parts: SeenId[][] = []
    for (let from = 0; from < ids.length;) {
      const part = ids.slice(from, from + this.#size.linesMax)
      const isLarge = part.length > LOOKUP_IDS_FIRST
      const startMs = performance.now()
      try {
        parts.push(await this.#seen(part, isLarge ? LARGE_REQUEST_MS : undefined))
        this.#size.noteResponse(part.length, performance.now() - startMs)
        from += part.length
      } catch (error) {
        if (!(isLarge && this.#size.shrinksAfter(error, part.length))) throw error
      }
    }
    return parts.flat()
  }

  async positionsOf(eventIds: readonly string[], deadlineMs?: number): Promise<Positions> {
    return (await this.#seen(eventIds, deadlineMs)).map(({ position }) => position)
  }

  async #seen(eventIds: readonly string[], deadlineMs?: number): Promise<SeenId[]> {
    const ids = eventIds.map((id) => ({ topic: this.#topic, event_id: id }))
    try {
      const options = deadlineMs === undefined ? FRESH : { ...FRESH, deadlineMs }
      const startMs = performance.now()
      const seen = await this.#sekali.seen(ids, options)
      this.#size.noteRoundTrip(performance.now() - startMs)
      return seen
    } catch (error) {
      const half = ids.length >> 1
      if (!(error instanceof SekaliError && error.code === 'body_too_large' && half > 0))
        throw error
      return [
        ...(await this.#seen(eventIds.slice(0, half))),
        ...(await this.#seen(eventIds.slice(half))),
      ]
    }
  }

  /** At most one event, and how far the topic is forgotten, which nodes say only behind a position. */
  async firstPage(
    limit: { deadlineMs?: number } = {},
  ): Promise<Pick<EventsPage, 'events' | 'forgotten_to'>> {
    const query = {
      ...FRESH,
      ...limit,
      topic: this.#topic,
      after: 1,
      pageSize: 1,
      onForgotten() {},
    }
    try {
      return (await this.#sekali.eventsPages(query).next()).value!
    } catch (error) {
      // An empty cluster has not assigned that position.
      if (error instanceof SekaliError && error.code === 'position_ahead') return { events: [] }
      throw error
    }
  }

  /** Null without such an event, and undefined if its content is forgotten. */
  async sourceOf(line: BothIds): Promise<string | null | undefined> {
    const ids = [line.id, line.shipId]
    const id = ids[(await this.positionsOf(ids)).findIndex(Boolean)]
    if (id === undefined) return null
    const event = await this.#sekali.get(this.#topic, id, FRESH)
    return event === null ? undefined : (event.source ?? '')
  }

  /** The lines that this event has after its first one. Null if its content is forgotten. */
  async restOf(id: string): Promise<Rest | null> {
    const event = await this.#sekali.get(this.#topic, id, FRESH)
    if (event === null) return null
    const { line } = JSON.parse((event.payload as unknown as PayloadText).json)
    return new Rest(typeof line === 'string' ? line.split('\n').slice(1) : [])
  }
}

export class Rest {
  readonly #texts: string[]

  constructor(texts: readonly string[] = []) {
    this.#texts = texts.map((text) => text.replace(/^\0+/, '')).reverse()
  }

  isNext({ text }: Line): boolean {
    return this.#texts.at(-1) === text
  }

  /** For the lines that follow in the file, in their order. The id vouches only for the first line. */
  takes({ text }: Line): boolean {
    if (this.#texts.pop() === text) return true
    this.#texts.length = 0
    return false
  }
}

/** Follows one file. Releases cut records differently, so only the cluster knows where an event ends. */
export class StoredLines {
  readonly #counts: { forgotten: number }
  readonly #store: LineStore
  /** Of the last stored event of each stream. Null if its content is forgotten. */
  readonly #rests = new Map<string, Rest | null>()
  /** That which has the line before. Some releases join the lines of all streams. */
  #last: Rest | null | undefined
  /** Behind a batch without a stored line, a sample shows whether stored ones follow, as they do behind expired ids. */
  #asking: 'all' | 'sample' | 'none' = 'all'

  /** For lines that come unparsed, although `ship` has joined them. */
  parser: LineParser | undefined

  constructor(store: LineStore, counts: { forgotten: number }) {
    this.#counts = counts
    this.#store = store
  }

  /** The file has been read to its end, so no earlier run has seen what follows. */
  caughtUp(isStream: boolean): void {
    this.#asking = 'none'
    // A pipe can pause in the middle of an erased record.
    if (isStream) return
    this.#last ??= undefined
    for (const [stream, rest] of this.#rests) if (rest === null) this.#rests.delete(stream)
  }

  async mayHaveOwnIds(lines: readonly Line[]): Promise<boolean> {
    if (this.#asking !== 'sample') return this.#asking === 'all'
    const firsts = lines.filter(({ parsed }) => !parsed?.mayContinue)
    const sample = firsts.filter((_, at) => at % SAMPLE_EVERY === 0 || at === firsts.length - 1)
    return sample.length > 0 && (await this.#store.hasIds(sample)).includes(true)
  }

  /** Each stored line is the first of an event, or in its rest. `hasOther`: from other-ids.ts. */
  async among(
    lines: readonly Line[],
    hasOther: readonly boolean[],
    mayHaveOwn: boolean,
  ): Promise<Map<Line, 'first' | 'rest'>> {
    const isAsked = mayHaveOwn || hasOther.includes(true)
    const rests = isAsked ? await this.#restsOf(lines, hasOther) : []
    const stored = new Map<Line, 'first' | 'rest'>()
    for (const [at, line] of isAsked || this.#rests.size > 0 ? lines.entries() : []) {
      const rest = rests[at]
      const parsed = line.parsed ?? this.parser?.parse(line.text, line.number)
      if (rest !== undefined) {
        this.#last = rest
        if (rest === EMPTY) this.#rests.delete(line.stream)
        else this.#rests.set(line.stream, rest)
        stored.set(line, 'first')
      } else if (this.#isInRest(line, parsed?.mayContinue === true)) stored.set(line, 'rest')
    }
    if (isAsked) this.#asking = stored.size === 0 ? 'sample' : 'all'
    return stored
  }

  /** Undefined for a line whose id is not stored. */
  async #restsOf(
    lines: readonly Line[],
    hasOther: readonly boolean[],
  ): Promise<(Rest | null | undefined)[]> {
    const has = (await this.#store.hasIds(lines)).map((own, at) => own || hasOther[at] === true)
    const hasNext = new Map<string, boolean>()
    const rests: (Rest | null | undefined)[] = lines.map(() => undefined)
    const toRead: number[] = []
    for (let at = lines.length - 1; at >= 0; at--) {
      const line = lines[at]!
      const isAlone =
        has[at + 1] && (hasNext.get(line.stream) ?? at + INTERRUPTION_LINES_MAX < lines.length)
      if (has[at] && isAlone) rests[at] = EMPTY
      else if (has[at]) toRead.push(at)
      hasNext.set(line.stream, has[at]!)
    }
    const read = async (at: number): Promise<void> => {
      rests[at] = await this.#store.restOf(this.#store.idOf(lines[at]!, hasOther[at]))
    }
    while (toRead.length > 0) await Promise.all(toRead.splice(-READS_AT_ONCE).map(read))
    return rests
  }

  #isInRest(line: Line, mayContinue: boolean): boolean {
    const own = this.#rests.get(line.stream)
    const rest =
      this.#last?.isNext(line) || (this.#last === null && !own?.isNext(line)) ? this.#last : own
    // Sent again, a stack trace that was erased for its secret would come back.
    const isIn = rest === null ? mayContinue && !line.isNew : rest?.takes(line) === true
    if (isIn && rest === null) this.#counts.forgotten += 1
    if (!isIn) this.#rests.delete(line.stream)
    this.#last = isIn ? rest : undefined
    return isIn
  }
}

const EMPTY = new Rest()
const SAMPLE_EVERY = 64
/** The deadline of a read also runs while it waits behind others. */
const READS_AT_ONCE = 256

/** If the cluster does not say which bare lines it has, they are sent, which is safe. */
export function asUnknown(error: unknown): never[] {
  if (error instanceof SekaliError) return []
  throw error
}
