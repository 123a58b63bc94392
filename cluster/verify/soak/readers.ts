// Workers, a pusher, a stream, pages and searches. Each must get what was acknowledged, before it expires.

import { createHmac, randomUUID } from 'node:crypto'
import { once } from 'node:events'
import { createServer, type IncomingHttpHeaders } from 'node:http'
import type { AddressInfo } from 'node:net'
import { text } from 'node:stream/consumers'
import type { Sekali } from '../../../client/sekali.ts'
import { holdsWithin } from '../../commands/common/poll.ts'
import { LOOPBACK } from '../../local/ports.ts'
import { DEADLINE_MS, type Soak } from './context.ts'
import { WEBHOOK_SECRET } from './credentials.ts'
import { type Acknowledged, markIn, markOf, Tally, topicOf } from './flows.ts'
import { DELAY_SECONDS_MAX } from './senders.ts'
import { eventsAt } from './stored.ts'

const EVERY_MS = 2_000
/** Of the first deliveries. */
const FAILURE_SHARE = 0.02
/** The promise is one second. The rest is for the job's publish, and for a machine whose cores are all busy. */
const LATE_MS_MAX = 5_000
/** After a fault, a client may still wait for a response that will not come. */
const RECOVERY_MS = 10_000
/** Failures are planned, and the tallies show if a message gets lost. */
const WORK = { concurrency: 16, retrySeconds: [1], timeoutSeconds: 10, onError: () => {} }

export class Readers {
  readonly #soak: Soak
  readonly #acknowledged: () => Acknowledged
  readonly #tallies = { stream: new Tally(), pages: new Tally(), pusher: new Tally(['hooks']) }
  /** What was acknowledged when, for as long as events are kept. */
  readonly #past: { readonly atMs: number; readonly acknowledged: Acknowledged }[] = []
  #pagesAfter = 0

  constructor(soak: Soak, acknowledged: () => Acknowledged) {
    this.#soak = soak
    this.#acknowledged = acknowledged
    const [one, other] = [soak.client(), soak.client()]
    for (const sekali of [one, other]) void soak.watch('a worker', this.#work(sekali))
    void soak.watch('the pusher', this.#push(one))
    void soak.watch('the stream', this.#follow(other))
    soak.every(EVERY_MS, 'lost', () => this.#checkDue())
    // By then the events are packed, and have lived through a fault.
    soak.every(EVERY_MS, 'the pages', () => this.#readPages(Date.now() - soak.retentionMs / 3))
    soak.every(EVERY_MS, 'a search', () => this.#search(one))
  }

  /** Events and results that the stream or the pusher's endpoint has not got yet. */
  get backlog(): number {
    const { stream, pusher } = this.#tallies
    return stream.backlog(this.#acknowledged()) + pusher.backlog(this.#acknowledged())
  }

  /** Call this after the load. Throws if something has not arrived. */
  async finish(): Promise<void> {
    const hasAll = async (): Promise<boolean> => {
      const isStored = this.backlog === 0
      await this.#readPages(Number.POSITIVE_INFINITY)
      return isStored
    }
    await holdsWithin(DEADLINE_MS / 2, hasAll, 500)
    this.#expect(this.#acknowledged())
  }

  #checkDue(): void {
    const { now, retentionMs } = this.#soak
    this.#past.push({ atMs: now(), acknowledged: this.#acknowledged() })
    while (this.#past[0]!.atMs < now() - retentionMs) this.#expect(this.#past.shift()!.acknowledged)
  }

  #expect(acknowledged: Acknowledged): void {
    for (const [reader, tally] of Object.entries(this.#tallies)) {
      const missing = tally.lacks(acknowledged)
      if (missing !== null) throw new Error(`${missing} has not reached the ${reader}`)
    }
  }

  /** Each try draws a new id, so that deduplication cannot hide a second result. */
  #work(sekali: Sekali): Promise<void> {
    return sekali.work(topicOf('orders'), WORK, (message) => {
      this.#checkTime(message.payload, message.deliveries)
      if (message.deliveries === 1 && this.#soak.random() < FAILURE_SHARE)
        throw new Error('planned')
      this.#soak.count('messages worked on')
      const payload = { mark: markOf('results', markIn(message)[1]) }
      return { topic: topicOf('results'), event_id: randomUUID(), payload }
    }).ended
  }

  #checkTime(payload: unknown, deliveries: number): void {
    const { mark, dueMs } = payload as { mark: string; dueMs?: number }
    if (dueMs === undefined) return
    const soak = this.#soak
    const lateMs = Date.now() - dueMs
    if (lateMs < 0) soak.fail(`the job ${mark} was delivered ${-lateMs} ms early`)
    soak.count('scheduled jobs delivered')

    const dueAtMs = soak.now() - lateMs
    const earliestPublishMs = dueAtMs - 1_000 * DELAY_SECONDS_MAX
    const isCalm = soak.isCalmSince(earliestPublishMs - RECOVERY_MS, dueAtMs + LATE_MS_MAX)
    if (deliveries > 1 || !isCalm) return
    if (lateMs > LATE_MS_MAX) soak.fail(`the job ${mark} was delivered ${lateMs} ms late`)
    soak.count("checks of a job's delay")
  }

  async #push(sekali: Sekali): Promise<void> {
    await using endpoint = createServer((request, response) => {
      const receive = async (): Promise<void> => {
        const body = await text(request)
        if (request.headers['webhook-signature'] !== signatureOf(request.headers, body))
          throw new Error('a webhook has a wrong signature')
        const mark = markIn({ payload: JSON.parse(body) })
        const fails = this.#soak.random() < FAILURE_SHARE
        if (!fails && this.#tallies.pusher.add(...mark)) this.#soak.count('webhooks pushed')
        response.writeHead(fails ? 500 : 204).end()
      }
      void this.#soak.watch('the endpoint', receive())
    })
    await once(endpoint.listen(0, LOOPBACK), 'listening')
    const url = `http://${LOOPBACK}:${(endpoint.address() as AddressInfo).port}`
    const options = { ...WORK, group: 'endpoint', url, secret: WEBHOOK_SECRET }
    await sekali.push(`${topicOf('hooks')}.*`, options).ended
  }

  async #follow(sekali: Sekali): Promise<void> {
    let last = 0
    for await (const event of sekali.follow({ after: 0, onForgotten: () => {} })) {
      if (event.position <= last) throw new Error(`position ${event.position} came after ${last}`)
      last = event.position
      this.#tallies.stream.addOnce(event)
      this.#soak.count('events streamed')
    }
  }

  async #readPages(untilWallMs: number): Promise<void> {
    const soak = this.#soak
    const events = eventsAt(soak.anyNode()[1], { after: this.#pagesAfter })
    for (;;) {
      const event = (await soak.unlessHarmed(() => events.next()))?.value
      if (!event || Date.parse(event.received_at) > untilWallMs) return
      this.#tallies.pages.addOnce(event)
      this.#pagesAfter = event.position
      soak.count('events read in pages')
    }
  }

  async #search(sekali: Sekali): Promise<void> {
    const soak = this.#soak
    const { acknowledged } = this.#past.at(
      -1 - Math.floor((soak.random() * this.#past.length) / 2),
    )!
    const flow = (['otlp', 'loki', 'kept'] as const)[Math.floor(3 * soak.random())]!
    const newest = acknowledged[flow] - 1
    if (newest < 0) return
    const contains = markOf(flow, flow === 'kept' ? Math.floor(soak.random() * newest) : newest)
    const query = { contains, consistency: 'linearizable', onForgotten: () => {} } as const
    const { length } = await Array.fromAsync(sekali.events(query))
    if (length !== 1) throw new Error(`${contains} was found ${length} times`)
    const errors = { q: 'level:error', since: new Date(Date.now() - 10_000) }
    await (flow === 'loki' ? sekali.fields(errors) : sekali.histogram({ ...errors, stepMs: 1_000 }))
    soak.count('searches')
  }
}

/** As Standard Webhooks defines it. */
function signatureOf(headers: IncomingHttpHeaders, body: string): string {
  const key = Buffer.from(WEBHOOK_SECRET.slice('whsec_'.length), 'base64')
  const signed = `${headers['webhook-id']}.${headers['webhook-timestamp']}.${body}`
  return `v1,${createHmac('sha256', key).update(signed).digest('base64')}`
}
