// The queue under any order of requests: every rule holds after each step, and each answer is right.

import { expect, test } from 'vitest'
import type {
  BundleRecord,
  DeadRecord,
} from '../../../../../node/capabilities/queue/replicated/bundle.ts'
import type {
  Match,
  QueueOp,
  Taken,
} from '../../../../../node/capabilities/queue/replicated/ops.ts'
import { Refusal } from '../../../../../node/machine/records/contract.ts'
import fc from '../../../../properties.ts'
import { brokenQueueRules, isBegun, type SeenGroup, type SeenMessage } from './queue-rules.ts'
import { QueueTrial, TIME_IS_OVER_MS } from './queue-trial.ts'

const TTL_MS = 10_000
const LONGEST_RETRY_MS = 5_000

/** Tokens and takes are named by how long ago they were given: 0 is the newest. */
const ago = fc.nat(3)
/** Some of the messages that a token was given; none: all, without a name. */
const places = fc.array(fc.nat(3), { maxLength: 2 })

const step = fc.oneof(
  {
    weight: 3,
    arbitrary: fc.record({
      type: fc.constant('publish' as const),
      /** Null: an event that the group does not want. */
      keys: fc.array(fc.constantFrom('a', 'a', 'b', undefined, null), {
        minLength: 1,
        maxLength: 5,
      }),
    }),
  },
  {
    weight: 3,
    arbitrary: fc.record({
      type: fc.constant('stock' as const),
      /** A node may know an older frontier, or go on from ops that are lost. */
      fromFrontier: fc.integer({ min: -3, max: 1 }),
      unseen: fc.nat(2),
    }),
  },
  {
    weight: 6,
    arbitrary: fc.record({
      type: fc.constant('take' as const),
      max: fc.integer({ min: 1, max: 4 }),
      attempt: fc.constantFrom(undefined, undefined, 'x', 'y'),
    }),
  },
  {
    weight: 6,
    arbitrary: fc.record({
      type: fc.constant('ack' as const),
      ago,
      places,
      hasToken: fc.boolean(),
      results: fc.boolean(),
    }),
  },
  {
    weight: 4,
    arbitrary: fc.record({
      type: fc.constant('nack' as const),
      ago,
      places,
      mode: fc.constantFrom('retry', 'release', 'dead'),
      delayMs: fc.constantFrom(undefined, 1_000),
    }),
  },
  { weight: 1, arbitrary: fc.record({ type: fc.constant('extend' as const), ago }) },
  { weight: 2, arbitrary: fc.record({ type: fc.constant('withdraw' as const), ago }) },
  { weight: 1, arbitrary: fc.record({ type: fc.constant('redrive' as const) }) },
  {
    weight: 1,
    arbitrary: fc.record({
      type: fc.constant('setUp' as const),
      perKey: fc.integer({ min: 1, max: 3 }),
    }),
  },
  {
    weight: 3,
    arbitrary: fc.record({
      type: fc.constant('pass' as const),
      ms: fc.constantFrom(250, 2_000, TTL_MS, TIME_IS_OVER_MS),
    }),
  },
)

type Step = typeof step extends fc.Arbitrary<infer One> ? One : never
type StepOf<Type> = Extract<Step, { type: Type }>

const group = fc.record({
  order: fc.constantFrom('none', 'source'),
  perKey: fc.integer({ min: 1, max: 2 }),
  maxDeliveries: fc.integer({ min: 1, max: 4 }),
})

test.each([1, 2])(
  'after any requests, all rules of the queue hold (log format %i)',
  async (format) => {
    await fc.assert(
      fc.property(group, fc.array(step, { minLength: 10, maxLength: 60 }), (settings, steps) => {
        const story = new Story(settings, format)
        story.go({ type: 'publish', keys: ['a', null, 'b', 'a', undefined, 'a'] })
        story.go({ type: 'stock', fromFrontier: 0, unseen: 0 })
        for (const one of steps) story.go(one)
        story.end()
      }),
      { numRuns: 100 },
    )
  },
)

interface Given {
  readonly token: number
  readonly attempt: string
  readonly request: string
  /** Without those that its worker gave back. */
  readonly positions: Set<number>
}

class Story {
  readonly #settings: { order: 'none' | 'source'; maxDeliveries: number }
  readonly #queue: QueueTrial
  /** Each event with its key; null: it is not for this group. */
  readonly #events: (string | undefined | null)[] = []
  readonly #given: Given[] = []
  /** Messages that a worker may rely on, and until when. */
  readonly #promises = new Map<number, { readonly token: number; readonly untilMs: number }>()
  /** Requests whose clients went away. */
  readonly #withdrawn = new Set<string>()
  readonly #done = new Set<number>()
  /** Messages whose results are stored. */
  readonly #results = new Set<number>()
  #takes = 0

  constructor(
    settings: { order: 'none' | 'source'; perKey: number; maxDeliveries: number },
    format: number,
  ) {
    this.#settings = settings
    const retrySeconds = [1, LONGEST_RETRY_MS / 1_000]
    this.#queue = new QueueTrial({ ...settings, retrySeconds }, format)
  }

  go(one: Step): void {
    const before = this.#look()
    this.#do(one, before)
    const after = this.#look()
    expect(brokenQueueRules(before, after)).toEqual([])
    this.#checkPlaces(after)
    this.#checkPromises(after)
    checkCounts(one, before, after, this.#settings.maxDeliveries)
    expect(this.#queue.group.ready.count, 'messages that are ready').toBe(countReady(after))
  }

  /** Workers that do their work end all messages, also those that were dead. */
  end(): void {
    this.go({ type: 'pass', ms: TIME_IS_OVER_MS + TTL_MS + LONGEST_RETRY_MS })
    for (const round of [1, 2]) {
      this.go({ type: 'stock', fromFrontier: 0, unseen: 0 })
      while (this.#queue.group.ready.count > 0) {
        this.go({ type: 'take', max: 4, attempt: undefined })
        this.go({ type: 'ack', ago: 0, places: [], hasToken: true, results: round === 2 })
      }
      this.go({ type: 'redrive' })
    }
    expect(this.#look().messages).toEqual([])
    expect(this.#queue.store.count, 'records beside the group').toBe(1)
  }

  #look(): SeenGroup {
    const { frontier, perKey } = this.#queue.group.record
    const messages = [...this.#queue.store.of('it').entries()].flatMap(([key, record]) => {
      if (key.startsWith('g')) return []
      if (key.startsWith('d')) return deadIn(record as DeadRecord)
      const { state, token, messages } = record as BundleRecord
      return messages.map(([position, failures, key_]) => {
        return { position, failures, key: key_ ?? undefined, state, token, bundle: Number(key) }
      })
    })
    return { frontier, perKey, messages }
  }

  #do(one: Step, before: SeenGroup): void {
    const group = this.#queue.number
    switch (one.type) {
      case 'publish':
        this.#events.push(...one.keys)
        return
      case 'pass':
        return this.#queue.pass(one.ms)
      case 'stock':
        return this.#stock(one, before.frontier)
      case 'take':
        return this.#take(one, before)
      case 'ack':
        return this.#ack(one, before)
      case 'nack':
        return this.#nack(one, before)
      case 'extend': {
        const given = this.#given.at(-1 - one.ago)
        if (given === undefined) return
        const answer = this.#queue.ask({ type: 'extend', token: given.token, ttlMs: TTL_MS })
        const holds = before.messages.some((message) => isHeldBy(message, given.token))
        expect(answer instanceof Refusal).toBe(!holds)
        const held = before.messages.filter((message) => isHeldBy(message, given.token))
        this.#promise(
          given.token,
          held.map(({ position }) => position),
        )
        return
      }
      case 'withdraw': {
        const given = this.#given.at(-1 - one.ago)
        if (given === undefined) return
        const { attempt, request, token } = given
        this.#queue.ask({ type: 'withdraw', group, attempt, request })
        this.#withdrawn.add(request)
        const asked = this.#given.filter((other) => other.token === token)
        const isAnyLeft = asked.some((other) => !this.#withdrawn.has(other.request))
        if (!isAnyLeft) this.#giveBack([...given.positions], token)
        return
      }
      case 'redrive':
        this.#queue.ask({ type: 'redrive', group })
        return
      case 'setUp':
        this.#queue.setUp({ settings: { perKey: one.perKey } })
    }
  }

  #stock({ fromFrontier, unseen }: StepOf<'stock'>, frontier: number): void {
    const after = Math.max(0, frontier + fromFrontier)
    const to = this.#events.length - unseen
    if (to <= after) return
    const matches = this.#events.slice(after, to).flatMap((key, place): Match[] => {
      if (key === null) return []
      const position = after + place + 1
      return key === undefined || this.#settings.order === 'none' ? [[position]] : [[position, key]]
    })
    this.#queue.ask({ type: 'stock', group: this.#queue.number, after, to, matches })
  }

  #take({ max, attempt: name }: StepOf<'take'>, before: SeenGroup): void {
    this.#takes += 1
    const request = `r${this.#takes}`
    const attempt = name ?? request
    const op = { type: 'take', group: this.#queue.number, attempt, request, max, ttlMs: TTL_MS }
    const { token, messages } = this.#queue.ask(op as QueueOp) as Taken
    const positions = messages.map(([position]) => position)
    const deliveries = new Map(before.messages.map((one) => [one.position, one.failures + 1]))
    expect(messages).toEqual(positions.map((position) => [position, deliveries.get(position)]))
    if (token === 0) return expect(firstReady(before), 'a message was ready').toBeUndefined()
    const hadIt = before.messages.filter((message) => isHeldBy(message, token))
    if (hadIt.length > 0) {
      expect(positions).toEqual(hadIt.map(({ position }) => position))
    } else {
      expect(positions[0]).toBe(firstReady(before))
      expect(positions.length).toBeLessThanOrEqual(max)
      const failed = messages.filter(([, count]) => count > 2)
      expect(failed.length === 0 || messages.length === 1, 'it travels alone').toBe(true)
    }
    this.#given.push({ token, attempt, request, positions: new Set(positions) })
    this.#promise(token, positions)
  }

  #ack({ ago, places, hasToken, results }: StepOf<'ack'>, before: SeenGroup): void {
    const given = this.#given.at(-1 - ago)
    if (given === undefined || given.positions.size === 0) return
    const isNamed = places.length > 0 || !hasToken
    const named = isNamed ? some(given, places) : [...given.positions]
    const token = hasToken ? given.token : undefined
    const publishes = results && hasToken
    const known = named.filter((position) => this.#results.has(position)).length
    const events = publishes ? { count: named.length, known } : { count: 0, known: 0 }
    const how = isNamed ? { positions: named, token } : { token }
    const answer = this.#queue.ack(how, events)
    const hasNew = events.known < events.count
    const refused = named.filter((position) => {
      const message = before.messages.find((one) => one.position === position)
      return message === undefined ? hasNew : !mayEnd(message, token, hasNew)
    })
    if (isNamed) expect(answer === 'not_held', `ack of ${named}`).toBe(refused.length > 0)
    if (answer === 'not_held') return
    const acked = answer as readonly number[]
    for (const position of acked) {
      expect(this.#done.has(position), `${position} ended twice`).toBe(false)
      this.#done.add(position)
      this.#promises.delete(position)
    }
    if (!hasNew) return
    for (const position of named) {
      expect(this.#done.has(position), `results of ${position}, which is not done`).toBe(true)
      this.#results.add(position)
    }
  }

  #nack({ ago, places, mode, delayMs }: StepOf<'nack'>, before: SeenGroup): void {
    const given = this.#given.at(-1 - ago)
    if (given === undefined || given.positions.size === 0) return
    const { token } = given
    const positions = places.length === 0 ? undefined : some(given, places)
    const answer = this.#queue.nack({ token, positions, mode, delayMs })
    const isForeign = (one: SeenMessage) =>
      positions?.includes(one.position) === true && ![token, FORGOTTEN].includes(one.token)
    expect(answer === 'not_held').toBe(before.messages.some(isForeign))
    if (answer === 'not_held') return
    const { returned, dead } = answer as { returned: readonly number[]; dead: readonly number[] }
    const held = before.messages.filter((message) => isHeldBy(message, token))
    const asked = held.filter(({ position }) => positions?.includes(position) ?? true)
    const ended = [...returned, ...dead].sort(byNumber)
    expect(ended).toEqual(asked.map(({ position }) => position).sort(byNumber))
    this.#giveBack(ended, token)
  }

  #promise(token: number, positions: readonly number[]): void {
    const untilMs = this.#queue.now.run + TTL_MS
    for (const position of positions) this.#promises.set(position, { token, untilMs })
  }

  #giveBack(positions: Iterable<number>, token: number): void {
    for (const position of positions) {
      if (this.#promises.get(position)?.token === token) this.#promises.delete(position)
    }
    for (const given of this.#given.filter((one) => one.token === token)) {
      for (const position of positions) given.positions.delete(position)
    }
  }

  /** Each event of the group is exactly one of: after the frontier, in one record, done. */
  #checkPlaces({ frontier, messages }: SeenGroup): void {
    const expected = this.#events.flatMap((key, place) => {
      const position = place + 1
      return key === null || position > frontier || this.#done.has(position) ? [] : [position]
    })
    expect(messages.map(({ position }) => position).sort(byNumber)).toEqual(expected)
  }

  /** Until its time is over, a worker keeps all that it did not give back. */
  #checkPromises({ messages }: SeenGroup): void {
    for (const [position, { token, untilMs }] of this.#promises) {
      const message = messages.find((one) => one.position === position)
      if (message !== undefined && isHeldBy(message, token)) continue
      expect(this.#queue.now.run, `token ${token} lost ${position}`).toBeGreaterThanOrEqual(untilMs)
      this.#promises.delete(position)
    }
  }
}

/** The records of dead messages do not say who had them last. */
const FORGOTTEN = -1

/** The events of these stories all fit into one record. */
function deadIn({ dead }: DeadRecord): SeenMessage[] {
  return dead.flatMap(({ failures, key, runs }) =>
    runs.flatMap((first, at) => {
      if (at % 2 === 1) return []
      return Array.from({ length: runs[at + 1]! }, (_, place): SeenMessage => {
        const position = first + place
        return { position, failures, key, state: 'dead', token: FORGOTTEN, bundle: 0 }
      })
    }),
  )
}

const byNumber = (one: number, other: number): number => one - other

function some({ positions }: Given, places: readonly number[]): number[] {
  const chosen = places.length === 0 ? [0] : places
  return [...new Set(chosen.map((place) => [...positions][place % positions.size]!))]
}

function isHeldBy({ state, token }: SeenMessage, by: number): boolean {
  return state === 'held' && token === by
}

/** Results need a message that nobody else has had since. */
function mayEnd(message: SeenMessage, token: number | undefined, hasNew: boolean): boolean {
  if (message.token === 0) return false
  if (token === undefined || token === message.token) return true
  return message.state !== 'held' && !hasNew
}

function countReady({ perKey, messages }: SeenGroup): number {
  const back = messages.filter(({ state }) => state === 'back').length
  const waiting = messages.filter(({ state }) => state === 'waiting')
  const keys = new Set(waiting.map(({ key }) => key))
  return [...keys].reduce((sum, key) => {
    const own = waiting.filter((one) => one.key === key).length
    if (key === undefined) return sum + own
    const begun = messages.filter((one) => one.key === key && isBegun(one)).length
    return sum + Math.max(0, Math.min(own, perKey - begun))
  }, back)
}

function firstReady(group: SeenGroup): number | undefined {
  const { perKey, messages } = group
  const isReady = ({ state, key }: SeenMessage) => {
    if (state !== 'waiting' || key === undefined) return state === 'back' || state === 'waiting'
    return messages.filter((one) => one.key === key && isBegun(one)).length < perKey
  }
  const ready = messages.filter(isReady).map(({ position }) => position)
  return ready.length === 0 ? undefined : Math.min(...ready)
}

/** Only failures count, and a message is dead when there were too many, or a worker said so. */
function checkCounts(one: Step, before: SeenGroup, after: SeenGroup, max: number): void {
  const isDropped = one.type === 'ack' || one.type === 'redrive'
  for (const earlier of before.messages) {
    const { position, state, failures } = earlier
    const message = after.messages.find((other) => other.position === position)
    if (state === 'dead') expect(message?.state === 'dead' || isDropped).toBe(true)
    if (message === undefined) continue
    const hasFailed =
      state === 'held' &&
      message.state !== 'held' &&
      (one.type === 'pass' || (one.type === 'nack' && one.mode !== 'release'))
    const isAgain = state === 'dead' && message.state === 'waiting'
    const expected = isAgain ? 0 : failures + (hasFailed ? 1 : 0)
    expect(message.failures, `failures of ${position}`).toBe(expected)
    if (!hasFailed) continue
    const isDead = expected >= max || (one.type === 'nack' && one.mode === 'dead')
    expect(message.state === 'dead', `message ${position} is dead`).toBe(isDead)
  }
}
