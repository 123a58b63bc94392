// Sends events by the client library, OTLP, Loki's push API and a signed webhook. Every sender retries
// until it gets an acknowledgement, and repeats some requests even then.

import { createHmac } from 'node:crypto'
import { setTimeout as sleep } from 'node:timers/promises'
import type { Event } from '../../../client/contract/api/event.ts'
import { failureText } from '../../../client/sdk/platform/transport.ts'
import type { Sekali } from '../../../client/sekali.ts'
import { Latencies } from '../../commands/common/latencies.ts'
import { tokenOf } from '../../commands/common/nodes.ts'
import { Ledger } from '../ledger/ledger.ts'
import { DEADLINE_MS, type Soak } from './context.ts'
import { WEBHOOK_SECRET } from './credentials.ts'
import { type Acknowledged, type Flow, logLineOf, markOf, topicOf } from './flows.ts'

const TRY = { ms: 3_000, pauseMs: 100 }
/** In a row, at one route of one node, while there is no fault. Fewer may come from an election. */
const CALM_FAILURES_MAX = 20
/** A ledger remembers each event, so a new one takes over after so many. */
const LEDGER_EVENTS_MAX = 10_000
/** The readers wait half a minute for the last results. */
export const DELAY_SECONDS_MAX = 10

/** Prepares a request, and returns the function that sends it. */
type Prepare = (marks: readonly string[]) => () => Promise<void>

export class Senders {
  readonly #soak: Soak
  readonly #sekali: Sekali
  readonly #next = { orders: 0, otlp: 0, loki: 0, hooks: 0, kept: 0 }
  readonly #calmFailures = new Map<string, number>()
  #ledger = new Ledger({ exclusive: false })
  /** Of publishes. Who reads it may replace it. */
  latencies = new Latencies()

  constructor(soak: Soak) {
    this.#soak = soak
    this.#sekali = soak.client()
    const { rate } = soak.options
    this.#start('orders', 100, 0.2 * rate, (marks) => this.#publish('orders', marks))
    this.#start('otlp', 500, 0.3 * rate, (marks) => this.#post(...otlpRequest(marks)))
    this.#start('loki', 500, 0.3 * rate, (marks) => this.#post(...lokiRequest(marks)))
    this.#start('hooks', 500, 2, ([mark]) => this.#post(...hookRequest(mark!)))
    this.#start('kept', 5_000, 0.2, (marks) => this.#publish('kept', marks))
  }

  get acknowledged(): Omit<Acknowledged, 'ship'> {
    return { ...this.#next, results: this.#next.orders }
  }

  #start(
    flow: Exclude<Flow, 'results' | 'ship'>,
    everyMs: number,
    rate: number,
    prepare: Prepare,
  ): void {
    const soak = this.#soak
    const length = Math.ceil((rate * everyMs) / 1_000)
    soak.every(everyMs, `sending ${flow}`, async () => {
      const send = prepare(Array.from({ length }, (_, at) => markOf(flow, this.#next[flow] + at)))
      await send()
      this.#next[flow] += length
      soak.count('events acknowledged', length)
      if (soak.random() >= soak.options.duplicateShare) return
      await send()
      soak.count('events sent again', length)
    })
  }

  #publish(flow: Flow, marks: readonly string[]): () => Promise<void> {
    if (this.#ledger.publishes.accepted > LEDGER_EVENTS_MAX)
      this.#ledger = new Ledger({ exclusive: false })
    const [ledger, topic, { now, faults }] = [this.#ledger, topicOf(flow), this.#soak]
    const timestamp = new Date().toISOString()
    const events = marks.map((mark) => {
      const event = { topic, event_id: mark, timestamp, payload: { mark } }
      return flow === 'orders' ? this.#scheduleSome(event) : event
    })
    const sent = marks.map((eventId) => ({ topic, eventId, hash: eventId }))
    return async () => {
      const startMs = now()
      const call = ledger.call({ type: 'publish', events: sent }, startMs)
      const results = await this.#sekali.publish(events)
      this.latencies.add(now() - startMs)
      faults.acknowledged(startMs, now())
      const outcomes = results.map(({ outcome, position, conflict = false }) => {
        return { type: outcome, position, conflict }
      })
      const tries = results.some(({ maybeOwn }) => maybeOwn) ? 2 : 1
      ledger.return(call, { type: 'published', outcomes }, { node: 'a node', at: now(), tries })
      if (ledger.violations[0]) throw new Error(ledger.violations[0].sentence)
    }
  }

  /** The payload tells the worker when the job is due, so that it need not believe a node. */
  #scheduleSome(event: Event & { payload: object }): Event {
    const { random } = this.#soak
    if (random() < 0.5) return event
    const delay_sec = Math.ceil(random() * DELAY_SECONDS_MAX)
    const dueMs = Date.now() + 1_000 * delay_sec
    const time = random() < 0.5 ? { delay_sec } : { run_at: new Date(dueMs).toISOString() }
    return { ...event, ...time, payload: { ...event.payload, dueMs } }
  }

  #post(...[path, body, own]: Request): () => Promise<void> {
    const soak = this.#soak
    const headers = { 'content-type': 'application/json', ...own }
    const tryOnce = async (url: string): Promise<[status: number, text: string]> => {
      const request = { method: 'POST', body, headers, signal: AbortSignal.timeout(TRY.ms) }
      const response = await fetch(url, request)
      return [response.status, await response.text()]
    }
    return async () => {
      for (const endMs = soak.now() + DEADLINE_MS; ; await sleep(TRY.pauseMs)) {
        const [url, startMs] = [soak.anyNode()[1].url + path, soak.now()]
        const [status, text] = await tryOnce(url).catch(
          (error) => [503, failureText(error)] as const,
        )
        if (status < 300) return void this.#calmFailures.delete(url)
        // The retry reaches another node, and would hide one that always fails.
        if (soak.isCalmSince(startMs) && this.#countCalmFailure(url) >= CALM_FAILURES_MAX)
          throw new Error(`${url} keeps failing without a fault: status ${status}, ${text}`)
        if (status < 503 || soak.now() > endMs) throw new Error(`status ${status}, ${text}`)
        soak.count('requests retried')
      }
    }
  }

  #countCalmFailure(url: string): number {
    const count = (this.#calmFailures.get(url) ?? 0) + 1
    this.#calmFailures.set(url, count)
    return count
  }
}

type Request = [path: string, body: string, headers: Record<string, string>]

const bearer = (): Request[2] => ({ authorization: `Bearer ${tokenOf()}` })
const nowNs = (): string => `${Date.now()}000000`

function otlpRequest(marks: readonly string[]): Request {
  const logRecords = marks.map((mark) => {
    return { timeUnixNano: nowNs(), body: { stringValue: logLineOf(mark) } }
  })
  const body = JSON.stringify({ resourceLogs: [{ scopeLogs: [{ logRecords }] }] })
  return [`/v1/logs?topic=${topicOf('otlp')}`, body, bearer()]
}

function lokiRequest(marks: readonly string[]): Request {
  const values = marks.map((mark) => [nowNs(), logLineOf(mark)])
  const body = JSON.stringify({ streams: [{ stream: { job: 'soak' }, values }] })
  return [`/loki/api/v1/push?topic=${topicOf('loki')}`, body, bearer()]
}

function hookRequest(mark: string): Request {
  const body = JSON.stringify({ mark })
  const signature = createHmac('sha256', WEBHOOK_SECRET).update(body).digest('hex')
  const headers = { 'x-github-delivery': mark, 'x-github-event': 'push' }
  return ['/hooks/soak', body, { ...headers, 'x-hub-signature-256': `sha256=${signature}` }]
}
