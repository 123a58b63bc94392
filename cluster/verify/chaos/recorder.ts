// The clients of a chaos run tell the recorder what they send and which answers they get. The
// recorder passes this on to the ledger, which judges it, and counts it for the screen. It also
// writes it to a file if the user has asked for one.

import type { Engine } from '../../local/engine.ts'
import type { Answer, Answered, Request, Taken } from '../ledger/history.ts'
import { Ledger } from '../ledger/ledger.ts'
import type { LedgerFile } from '../ledger/ledger-file.ts'
import { formatCall, formatReturn, formatTaken } from '../ledger/lines.ts'
import type { Faults } from './faults.ts'
import { Meter } from './meter.ts'

/** Clients that publish with the SDK or over HTTP, clients that read, and workers of the queue. */
export type Client = 'sdk' | 'http' | 'read' | 'work'

/** Errors instead of answers, counted by kind, such as "connection refused" or "503 no_leader". */
export interface ErrorReport {
  readonly all: Record<string, number>
  /** Only the errors from nodes to which chaos had done nothing. There should be none. */
  readonly surviving: Record<string, number>
}

/** A request that has no answer yet. */
export interface OpenCall {
  readonly number: number
  readonly client: Client
  readonly request: Request
  readonly atMs: number
  /** How often each node had been started when the client sent the request. */
  readonly lives: ReadonlyMap<string, number | null>
}

/** What a client got for its request. `node` is '' if no node has answered. */
export interface Returned extends Omit<Answered, 'life'> {
  readonly answer: Answer
  /** The kind of error, or null if there was none. */
  readonly error: string | null
  /** The node to which the request was sent. Null if the SDK chose the node. */
  readonly sentTo: string | null
}

export interface RecorderPorts {
  readonly engine: Engine
  readonly faults: Faults
  /** Null if the user wants no file. */
  readonly file: LedgerFile | null
  /** True if nobody else has ever published to this store. */
  readonly exclusive: boolean
  /** The time since the start of the load. */
  now(): number
}

export class Recorder {
  readonly ledger: Ledger
  readonly meter = new Meter()
  readonly #ports: RecorderPorts
  readonly #fileBase: number
  readonly calls = {
    reads: 0,
    sdkCalls: 0,
    /** How often the SDK tried again after a try that may have stored the events. */
    sdkRetries: 0,
  }
  readonly errors: Readonly<Record<Client, ErrorReport>> = {
    sdk: { all: {}, surviving: {} },
    http: { all: {}, surviving: {} },
    read: { all: {}, surviving: {} },
    work: { all: {}, surviving: {} },
  }

  constructor(ports: RecorderPorts) {
    this.ledger = new Ledger({ exclusive: ports.exclusive })
    this.#ports = ports
    this.#fileBase = ports.file?.callBase ?? 0
  }

  /** A client calls this before it sends a request, and gives the result to `return`. */
  call(client: Client, request: Request): OpenCall {
    const { engine, file, now } = this.#ports
    const atMs = now()
    const number = this.ledger.call(request, atMs)
    file?.write(formatCall(this.#fileBase + number, request, atMs))
    const lives = new Map(engine.ids.map((id) => [id, engine.life(id)]))
    return { number, client, request, atMs, lives }
  }

  /** A worker calls this when a node has given it messages of the queue. */
  taken(taken: Taken): void {
    this.#ports.file?.write(formatTaken(taken, this.#ports.now()))
    this.ledger.taken(taken)
  }

  return(call: OpenCall, { answer: told, error, sentTo, ...answered }: Returned): void {
    const { client, request, number, atMs } = call
    const { engine, faults, file, now } = this.#ports
    const { node, tries = 1 } = answered
    const at = now()
    const life = call.lives.get(node) ?? 0
    // The node was restarted while the client waited. Nobody knows whether it has answered before
    // or after that, so the ledger cannot judge what it has shown.
    const straddles = request.type !== 'publish' && life !== (engine.life(node) ?? 0)
    const answer: Answer = straddles ? { type: 'unknown' } : told
    const context = { ...answered, at, life, ...(straddles && { lastPosition: undefined }) }
    file?.write(formatReturn(this.#fileBase + number, answer, context))
    this.ledger.return(number, answer, context)

    if (client === 'read') this.calls.reads += 1
    if (client === 'sdk') {
      this.calls.sdkCalls += 1
      this.calls.sdkRetries += tries - 1
    }
    if (answer.type === 'published') {
      this.meter.acknowledged(answer.outcomes.length, at)
      faults.acknowledged(atMs, at)
    }
    if (error === null) return
    add(this.errors[client].all, error)
    // Somebody else may have stopped this node. Then it had a good reason for the error.
    if (sentTo === null || engine.life(sentTo) === null) return
    if (faults.survivedSince(sentTo, atMs)) {
      add(this.errors[client].surviving, `${error} from ${sentTo}`)
    }
  }
}

function add(counts: Record<string, number>, kind: string): void {
  counts[kind] = (counts[kind] ?? 0) + 1
}
