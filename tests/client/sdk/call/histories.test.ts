// Whole histories of calls, which the Python client's tests read too.

import { readFileSync } from 'node:fs'
import { promisify } from 'node:util'
import { expect, test } from 'vitest'
import { Caller } from '../../../../client/sdk/call/caller.ts'
import type { Ports } from '../../../../client/sdk/call/ports.ts'
import { Roster } from '../../../../client/sdk/call/roster.ts'
import { Span } from '../../../../client/sdk/call/span.ts'
import { Lookups } from '../../../../client/sdk/platform/lookups.ts'
import type { HttpAnswer, HttpRequest } from '../../../../client/sdk/platform/transport.ts'
import { hang, json, World } from '../world.ts'

interface History {
  readonly name: string
  readonly nodes: readonly string[]
  readonly steps: readonly string[]
  readonly route?: string
  readonly deadline_ms?: number | null
  readonly wait_ms?: number
  readonly body_bytes?: number
  readonly member_count?: number
  readonly tokens?: readonly string[]
  readonly addresses?: readonly string[]
}

const { responses, histories } = JSON.parse(
  readFileSync(new URL('../../retry-histories.json', import.meta.url), 'utf8'),
)
const ERRORS: Record<string, string> = { down: 'ECONNREFUSED', reset: 'ECONNRESET' }

test.each<History>(histories)('$name', async (history) => {
  const steps = history.steps.flatMap((line) => {
    const [step, times = 1] = line.split(' *')
    return Array<string>(Number(times)).fill(step!)
  })
  const stage = new Stage(history, steps)

  await stage.call({ name: 'the first call', nodes: [], steps: [] })
  stage.seen = []
  for (const _ of steps.filter((step) => step.startsWith('='))) await stage.call(history)

  expect(stage.seen).toEqual(steps)
})

/** Responds as the steps say, and writes down in their form what the client does. */
class Stage {
  seen: string[] | null = null
  readonly #world = new World()
  readonly #history: History
  readonly #steps: readonly string[]
  readonly #ports: Ports
  readonly #caller: Caller
  readonly #lookups: Lookups
  /** The address of the open connection. */
  #connected: string | undefined
  #idleSinceMs = 0
  #latestTimerMs = 0

  constructor(history: History, steps: readonly string[]) {
    const { nodes, tokens, addresses = [] } = history
    const ports = this.#world.ports(() => 0.5)
    const after = (ms: number, callback: () => void) => {
      this.#latestTimerMs = ms
      return ports.after(ms, callback)
    }
    const request = (url: string, sent: HttpRequest) => this.#respond(url, sent)
    const unused = [...(tokens ?? [])]
    this.#history = history
    this.#steps = steps
    this.#ports = { ...ports, after, transport: { request, close() {} } }
    this.#lookups = new Lookups(async () => addresses.map((address) => ({ address, family: 4 })))
    this.#caller = new Caller(
      new Roster(
        nodes.map((node) => `http://${node}`),
        () => 0,
      ),
      this.#ports,
      {
        tryMs: 3_000,
        token: tokens && (() => unused.shift() ?? tokens.at(-1)!),
        warn() {},
        closing: new AbortController().signal,
      },
    )
  }

  async call(history: History): Promise<void> {
    const { route = 'POST /publish', deadline_ms = 30_000, body_bytes = 2 } = history
    const [method, path] = route.split(' ') as [HttpRequest['method'], string]
    const writes = method !== 'GET'
    const body = writes ? 'x'.repeat(body_bytes) : null
    const call = { method, path, body, writes, isFenced: true, waitMs: history.wait_ms }
    const span = new Span(this.#ports, deadline_ms ?? Number.POSITIVE_INFINITY)
    this.#idleSinceMs = this.#world.nowMs
    const ended = this.#caller.call({ ...call, read: () => 'ok' }, span)
    const end = await this.#world.drive(ended.catch(({ code }) => code))
    this.seen?.push(`= ${end}`)
  }

  async #respond(url: string, { path, signal, onSend }: HttpRequest): Promise<HttpAnswer> {
    const { member_count, addresses } = this.#history
    if (path.startsWith('/cluster')) {
      if (member_count === undefined) return json(403, 'forbidden')
      const members = Array.from({ length: member_count }, () => ({ node_id: 'n', url: null }))
      return json(200, { members })
    }
    const timing = `+${this.#world.nowMs - this.#idleSinceMs} ${this.#latestTimerMs}`
    const { hostname } = new URL(url)
    if (addresses) this.#connected ??= await promisify(this.#lookups.lookup)(hostname, {})
    const end =
      this.seen === null ? 'ok' : (this.#steps[this.seen.length]?.split(' ')[3] ?? 'invalid')
    this.seen?.push(`${this.#connected ?? hostname} ${timing} ${end}`)
    if (end !== 'ok') this.#connected = undefined
    onSend?.()
    try {
      if (end === 'timeout') return await hang(signal)
      if (end in ERRORS) throw Object.assign(new Error(end), { code: ERRORS[end] })
      const { status, body, headers } = responses[end]
      return json(status, body, headers)
    } finally {
      this.#idleSinceMs = this.#world.nowMs
    }
  }
}
