// Finds out which lines of a file the cluster has already.
//
// An event has the id of its first line, but may hold more lines, or fewer than the record has by now.
// So where a stored id is followed by an unknown one, the event is read and compared with the file.

import { SekaliError } from '../../client/errors.ts'
import type { Sekali } from '../../client/sekali.ts'
import { CommandError } from '../cli/args.ts'
import type { PayloadText } from '../cli/payload-text.ts'
import type { Line } from './outgoing.ts'

const FRESH = { consistency: 'linearizable' } as const

/** The lines of one topic in the cluster. */
export class LineStore {
  readonly #sekali: Pick<Sekali, 'seen' | 'get'>
  readonly #topic: string

  /** The client must give payloads as text. */
  constructor(sekali: Pick<Sekali, 'seen' | 'get'>, topic: string) {
    this.#sekali = sekali
    this.#topic = topic
  }

  async mayRead(): Promise<boolean> {
    try {
      await this.has([{ id: '0' }])
      return true
    } catch (error) {
      if (!(error instanceof SekaliError)) throw error
      if (error.code === 'forbidden') return false
      throw new CommandError(`nothing was published: ${error.code}: ${error.message}`)
    }
  }

  async has(lines: readonly Pick<Line, 'id'>[]): Promise<boolean[]> {
    const ids = lines.map(({ id }) => ({ topic: this.#topic, event_id: id }))
    return (await this.#sekali.seen(ids, FRESH)).map(({ position }) => position !== null)
  }

  /** The lines that the event of this line has after it. Null if its content is forgotten. */
  async restOf({ id }: Line): Promise<Rest | null> {
    const event = await this.#sekali.get(this.#topic, id, FRESH)
    if (event === null) return null
    const { line } = JSON.parse((event.payload as unknown as PayloadText).json)
    return new Rest(typeof line === 'string' ? line.split('\n').slice(1) : [])
  }
}

export class Rest {
  readonly #texts: string[]

  constructor(texts: readonly string[] = []) {
    this.#texts = texts.toReversed()
  }

  /** For the lines that follow in the file, in their order. The id vouches only for the first line. */
  takes({ text }: Line): boolean {
    if (this.#texts.pop() === text) return true
    this.#texts.length = 0
    return false
  }
}

/** Follows one file from its beginning to the first batch of which nothing is stored. */
export class StoredLines {
  readonly #counts: { forgotten: number }
  readonly #store: LineStore
  #rest: Rest | null = new Rest()
  #isPast = false

  constructor(store: LineStore, counts: { forgotten: number }) {
    this.#counts = counts
    this.#store = store
  }

  nextFile(): void {
    this.#rest = new Rest()
    this.#isPast = false
  }

  /** The file has been read to its end, so no earlier run has seen what follows. */
  caughtUp(): void {
    this.#rest ??= new Rest()
  }

  /** It only spares the cluster conflicts: a record that it misses is a duplicate when it is sent. */
  async among(lines: readonly Line[]): Promise<Set<Line>> {
    const rests = this.#isPast ? [] : await this.#restsOf(lines).catch(asUnknown)
    const stored = new Set<Line>()
    for (const [at, line] of lines.entries()) {
      const rest = rests[at]
      if (rest !== undefined) this.#rest = rest
      if (rest !== undefined || this.#isInRest(line)) stored.add(line)
    }
    this.#isPast ||= stored.size === 0 || rests.length === 0
    return stored
  }

  /** Undefined for a line whose id is not stored. */
  async #restsOf(lines: readonly Line[]): Promise<(Rest | null | undefined)[]> {
    const has = await this.#store.has(lines)
    const restOf = (line: Line, at: number) => (has[at + 1] ? new Rest() : this.#store.restOf(line))
    return Promise.all(lines.map((line, at) => (has[at] ? restOf(line, at) : undefined)))
  }

  #isInRest(line: Line): boolean {
    if (this.#rest !== null) return this.#rest.takes(line)
    // Sent again, a stack trace that was erased for its secret would come back.
    const isForgotten = line.parsed!.continues && !line.isNew
    if (isForgotten) this.#counts.forgotten += 1
    else this.#rest = new Rest()
    return isForgotten
  }
}

/** If the cluster does not say which lines it has, they are sent, which is safe. */
export function asUnknown(error: unknown): never[] {
  if (error instanceof SekaliError) return []
  throw error
}
