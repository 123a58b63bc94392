// The shards, and the network that leads to them. An attempt arrives even if its client has left it.

import { HEADERS } from '../../../../../client/contract/api/headers.ts'
import type { HttpAnswer, HttpRequest } from '../../../../../client/sdk/platform/transport.ts'
import { json, problem } from '../../world.ts'
import type { Process, Scene, SentEvent } from './ledger.ts'

export const TOKEN = 'right'
export const LOST_LOCK = 13
export const OUTAGES = ['down', 'silent', 'no_leader', 'unauthenticated', 'forbidden'] as const

/** It strikes whatever it does not narrow down. */
export interface Outage {
  readonly kind: (typeof OUTAGES)[number]
  readonly shard?: number | undefined
  readonly node?: number | undefined
  readonly topic?: string
  readonly untilMs: number
}

interface Attempt {
  readonly process: Process
  readonly shard: number
  readonly request: HttpRequest
  readonly events: readonly SentEvent[]
  readonly outages: readonly Outage[]
}

const failure = (code: string): Error => Object.assign(new Error(code), { code })

export class Cluster {
  isWell = false
  outages: Outage[] = []
  readonly urls: string[][]
  readonly #epochs = new Map<string, number>()
  readonly #scene: Scene

  constructor(scene: Scene) {
    const { shards, nodes } = scene.plan
    this.#scene = scene
    this.urls = Array.from({ length: shards }, (_, shard) =>
      Array.from({ length: nodes }, (_, node) => `http://s${shard}n${node}.test`),
    )
  }

  request(process: Process, url: string, request: HttpRequest): Promise<HttpAnswer> {
    const { time, dice, plan, ledger } = this.#scene
    const [shard, node] = url.match(/\d/g)!.map(Number) as [number, number]
    const outages = this.outages.filter(
      (one) =>
        time.nowMs < one.untilMs && (one.shard ?? shard) === shard && (one.node ?? node) === node,
    )
    const events: SentEvent[] = JSON.parse(request.body ?? '{}').events ?? []
    const isLate = !this.isWell && dice.chance(plan.shares.lateAttempts)
    const isLost = !this.isWell && dice.chance(plan.shares.lostResponses)
    const what = `${process.name} ${url}${request.path} [${events.map((one) => one.event_id)}]`
    const { promise, resolve, reject } = Promise.withResolvers<HttpAnswer>()
    const soon = (callback: () => void) => time.after(1 + dice.below(20), callback, process)
    const arrive = (): void => {
      const answer = this.#serve({ process, shard, request, events, outages })
      time.note(`${what}: ${answer.status} ${/"code":"(\w+)/.exec(answer.text)?.[1] ?? ''}`)
      const headers = { [HEADERS.identity]: `shard${shard}`, [HEADERS.node]: `n${node}` }
      const header = (name: string) => (headers as Record<string, string>)[name] ?? null
      if (!isLost) soon(() => resolve({ ...answer, header }))
      else if (dice.chance(0.3)) soon(() => resolve(problem({ code: 'outcome_unknown' })))
      else if (dice.chance(0.7)) soon(() => reject(failure('ECONNRESET')))
    }
    const send = (): void => {
      if (request.signal.aborted) return
      request.onSend?.()
      const delayMs = dice.below(isLate ? dice.pick(1_000, 10_000) : 20)
      if (!outages.some(({ kind }) => kind === 'silent')) time.after(delayMs, arrive)
      if (isLate && dice.chance(0.5)) soon(() => reject(failure('ECONNRESET')))
    }

    time.note(`${what} is sent`)
    request.signal.addEventListener('abort', () => reject(request.signal.reason), { once: true })
    if (outages.some(({ kind }) => kind === 'down')) soon(() => reject(failure('ECONNREFUSED')))
    else if (dice.chance(0.2))
      soon(send) // It needs a new connection.
    else send()
    return promise.finally(ledger.noteInFlight(process, events))
  }

  #serve(attempt: Attempt): HttpAnswer {
    const { process, shard, request, events, outages } = attempt
    const { plan, ledger } = this.#scene
    if (request.token !== TOKEN || outages.some(({ kind }) => kind === 'unauthenticated')) {
      return problem({ code: 'unauthenticated' })
    }
    if (request.path.startsWith('/cluster')) {
      const members = this.urls[shard]!.map((url, node) => ({ node_id: `n${node}`, url }))
      return json(200, { members, shard: { number: shard, of: plan.shards, places: plan.places } })
    }
    const refusal = this.#refusalOf(attempt)
    if (refusal !== null) return problem(refusal)
    const results = events.map((event) => ledger.store(event, shard, process))
    const accepted = results.filter(({ outcome }) => outcome === 'accepted').length
    const counts = { count: results.length, accepted, duplicates: results.length - accepted }
    return json(200, { status: 'committed', ...counts, results })
  }

  #refusalOf({ shard, request, events, outages }: Attempt): Parameters<typeof problem>[0] | null {
    const { plan, ledger } = this.#scene
    if (request.body!.length > plan.bodyBytesMax) return { code: 'body_too_large' }
    if (events.length > plan.batchEventsMax) return { code: 'batch_too_large' }
    for (const [index, { event_id, topic }] of events.entries()) {
      const { fault } = ledger.entryOf(event_id)
      if (fault === 'named') return { code: 'invalid_event', index }
      if (fault === 'unnamed') return { code: 'invalid_request' }
      if (outages.some((one) => one.kind === 'forbidden' && one.topic === topic)) {
        if (!plan.namesForbidden) return { code: 'forbidden' }
        ledger.noteForbidden(event_id)
        return { code: 'forbidden', index }
      }
    }
    if (outages.some(({ kind }) => kind === 'no_leader')) return { code: 'no_leader' }
    const query = new URLSearchParams(request.path.split('?')[1])
    const [id, , epoch] = query.get('session')?.split('.') ?? []
    if (id !== undefined) {
      const key = `${shard} ${id}`
      if (Number(epoch) < (this.#epochs.get(key) ?? 0)) return { code: 'behind', field: 'session' }
      this.#epochs.set(key, Number(epoch))
    }
    return query.get('if_held') === String(LOST_LOCK) ? { code: 'not_held' } : null
  }
}
