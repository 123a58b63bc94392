// Locks under any order of requests: every rule holds after each step, and each answer is right.

import { expect, test } from 'vitest'
import type { LockMode } from '../../../../client/contract/api/locks.ts'
import type { Acquire, LockOp } from '../../../../node/capabilities/locks/ops.ts'
import { Refusal } from '../../../../node/machine/records/contract.ts'
import fc from '../../../properties.ts'
import { brokenLockRules, type SeenPlace, waitsAmong } from './lock-rules.ts'
import { LockTrial } from './lock-trial.ts'

const client = fc.constantFrom('a', 'b', 'c', 'd')
const resource = fc.constantFrom('x', 'y', 'z')

const LONGEST_TTL_MS = 20_000
const LONGEST_WAIT_MS = 10_000
/** What is held may end so much later. */
const LATE_MS = 1_250
const LOOK_EVERY_MS = 1_000

/** Tokens and requests are named by how long ago they were given: 0 is the newest. */
const ago = fc.nat(4)

const step = fc.oneof(
  {
    weight: 6,
    arbitrary: fc.record({
      type: fc.constant('acquire' as const),
      client,
      resource,
      mode: fc.constantFrom<LockMode>('exclusive', 'shared'),
      ttlMs: fc.constantFrom(1_000, 5_000, LONGEST_TTL_MS),
      waitMs: fc.constantFrom(0, 3_000, LONGEST_WAIT_MS),
    }),
  },
  {
    weight: 3,
    arbitrary: fc.record({
      type: fc.constant('release' as const),
      client,
      resource,
      ago: fc.option(ago, { nil: undefined }),
    }),
  },
  { weight: 2, arbitrary: fc.record({ type: fc.constant('withdraw' as const), ago }) },
  { weight: 2, arbitrary: fc.record({ type: fc.constant('renew' as const), ago }) },
  { weight: 1, arbitrary: fc.record({ type: fc.constant('pass' as const), ms: fc.nat(7_000) }) },
)

test('after any requests, all rules of locks hold', async () => {
  await fc.assert(
    fc.property(fc.array(step, { minLength: 10, maxLength: 60 }), (steps) => {
      const story = new Story()
      for (const one of steps) story.go(one)
      story.end()
    }),
    { numRuns: 150 },
  )
})

test('a waiter that gets its lock while time passes keeps it for its whole lease', () => {
  const story = new Story()
  const wish = { type: 'acquire', resource: 'y', mode: 'exclusive' } as const
  story.go({ ...wish, client: 'a', ttlMs: 1_000, waitMs: 0 })
  story.go({ ...wish, client: 'c', ttlMs: 5_000, waitMs: 3_000 })
  story.go({ type: 'pass', ms: 5_570 })
  story.go({ type: 'pass', ms: 2_430 })
  story.end()
})

type Step = typeof step extends fc.Arbitrary<infer One> ? One : never

/** A request that was not withdrawn, and until when its client may rely on the lock. */
interface Asked {
  readonly op: Acquire
  /** Null while it waits. */
  until: number | null
}

class Story {
  readonly #locks = new LockTrial()
  readonly #tokens: number[] = []
  readonly #requests: Acquire[] = []
  readonly #open = new Map<string, Asked>()

  go(one: Step): void {
    if (one.type === 'pass' && one.ms > LOOK_EVERY_MS) {
      this.go({ type: 'pass', ms: LOOK_EVERY_MS })
      this.go({ type: 'pass', ms: one.ms - LOOK_EVERY_MS })
      return
    }
    const before = this.#places()
    const began = this.#locks.now.run
    if (one.type === 'pass') this.#locks.pass(one.ms)
    else {
      const op = this.#opOf(one)
      if (op === null) return
      const answer = this.#locks.ask(op)
      if (!(answer instanceof Refusal)) this.#note(op, before)
      else {
        expect(this.#places(), 'a refusal changes nothing').toEqual(before)
        if (op.type === 'acquire') checkRefusal(answer, op, before)
      }
    }
    const after = this.#places()
    expect(brokenLockRules(before, after)).toEqual([])
    this.#checkPromises(after, began)
    for (const place of after) {
      const isNew = place.state === 'holds' && !this.#tokens.includes(place.number)
      if (isNew) this.#tokens.push(place.number)
    }
  }

  /** Nobody renews, so all locks and waits end. */
  end(): void {
    this.go({ type: 'pass', ms: LONGEST_WAIT_MS + 2 * LATE_MS + LONGEST_TTL_MS })
    expect(this.#places()).toEqual([])
  }

  #places(): SeenPlace[] {
    const entries = this.#locks.store.of('it').entries()
    return entries.map(([key, value]) => ({ ...(value as SeenPlace), number: Number(key) }))
  }

  #opOf(one: Exclude<Step, { type: 'pass' }>): LockOp | null {
    switch (one.type) {
      case 'acquire': {
        const op = { ...one, request: `r${this.#requests.length}` }
        this.#requests.push(op)
        return op
      }
      case 'release':
        return { ...one, token: one.ago === undefined ? undefined : this.#tokens.at(-1 - one.ago) }
      case 'withdraw': {
        const asked = this.#requests.at(-1 - one.ago)
        return asked === undefined ? null : { ...asked, type: 'withdraw' }
      }
      case 'renew': {
        const token = this.#tokens.at(-1 - one.ago)
        return token === undefined ? null : { type: 'renew', tokens: [token] }
      }
    }
  }

  #note(op: LockOp, before: readonly SeenPlace[]): void {
    if (op.type === 'acquire') this.#open.set(op.request, { op, until: null })
    if (op.type === 'withdraw') this.#open.delete(op.request)
    for (const [request, asked] of this.#open) {
      const place = before.find((one) => one.state === 'holds' && isOf(one, asked.op))
      if (op.type === 'release' && isOf(op, asked.op) && (place ?? op.token === undefined)) {
        this.#open.delete(request)
      }
      if (op.type === 'renew' && place?.number === op.tokens[0] && asked.until !== null) {
        asked.until = this.#locks.now.run + asked.op.ttlMs
      }
    }
  }

  /** A waiter can get its lock at any time in a step, so its lease counts from when that began. */
  #checkPromises(places: readonly SeenPlace[], began: number): void {
    const { run } = this.#locks.now
    for (const [request, asked] of this.#open) {
      const own = places.filter((place) => isOf(place, asked.op))
      const isTold = own.some(
        ({ state, mode }) => state === 'holds' && [mode, 'shared'].includes(asked.op.mode),
      )
      if (isTold) asked.until ??= began + asked.op.ttlMs
      else if (asked.until !== null || own.length === 0) {
        expect(run, `request ${request} lost its lock`).toBeGreaterThanOrEqual(asked.until ?? 0)
        this.#open.delete(request)
      }
    }
  }
}

interface Whose {
  readonly client: string
  readonly resource: string
}

function isOf(one: Whose, other: Whose): boolean {
  return one.client === other.client && one.resource === other.resource
}

/** A deadlock is one: with this wait there would be a ring, and the answer shows it. */
function checkRefusal({ code, facts }: Refusal, op: Acquire, before: readonly SeenPlace[]): void {
  const own = before.find((place) => isOf(place, op))
  const state = own?.state === 'holds' ? 'upgrade' : 'waits'
  const wanted = { ...op, number: own?.number ?? Number.POSITIVE_INFINITY, state } as const
  const waits = waitsAmong([...before, wanted])
  expect(waits.get(op.client)?.size, 'somebody is in the way').toBeGreaterThan(0)
  if (code === 'locked') {
    expect(op.waitMs).toBe(0)
    return
  }
  expect(code).toBe('deadlock')
  const [ring = []] = facts.deadlocks ?? []
  expect(ring[0]).toBe(op.client)
  for (const [at, name] of ring.entries()) {
    const next = ring[(at + 1) % ring.length]
    expect([...(waits.get(name) ?? [])], ring.join(' → ')).toContain(next)
  }
}
