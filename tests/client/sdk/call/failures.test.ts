// What a failure means, by the cases that the Python client's tests read too, and when a refusal is final.

import { readFileSync } from 'node:fs'
import { describe, expect, test, vi } from 'vitest'
import { A, B, C, eventNumber, json, problem, type Request, World } from '../world.ts'

const CASES = JSON.parse(readFileSync(new URL('../../failure-cases.json', import.meta.url), 'utf8'))
const EVENT = eventNumber(1)
const REFUSED = { code: 'unauthenticated' } as const
const urlsOf = (world: World) => world.asked.map(({ url }) => url)

describe.each(CASES)('$name', ({ status, body, meaning, may_have_effect }) => {
  const respond = () => json(status, body)

  test(`from one node is ${meaning}`, async () => {
    const world = new World()
    world.script(A, respond)

    const [settled] = await world.drive(Promise.allSettled([world.client().publish(EVENT)]))

    expect(settled.status).toBe(meaning === 'wrong' ? 'rejected' : 'fulfilled')
  })

  test('from all nodes ends the call, and says whether it may have had an effect', async () => {
    const world = new World()
    for (const url of [A, B]) world.script(url, respond)

    const error = await world.failure(world.client({}, () => 0.5).publish(EVENT))

    expect(world.nowMs > 25_000).toBe(meaning === 'outage')
    expect((error as { code: string }).code === 'outcome_unknown').toBe(may_have_effect)
  })
})

describe('a refusal of the client', () => {
  test('is final when each node was asked once, and then for a second without a second opinion', async () => {
    const world = new World()
    for (const url of [A, B, C]) world.script(url, REFUSED)
    const sekali = world.client({ nodes: [A, B, C] })

    expect(await world.failure(sekali.publish(EVENT))).toMatchObject(REFUSED)
    expect(urlsOf(world)).toEqual([A, B, C])
    await world.failure(sekali.publish(EVENT))
    expect(world.asked).toHaveLength(4)
    await world.pass(1_000)
    await world.failure(sekali.publish(EVENT))
    expect(world.asked).toHaveLength(7)
  })

  test('is not final while a node that has let it in waits for a leader', async () => {
    const world = new World()
    for (const url of [A, B]) world.script(url, REFUSED)
    world.script(C, { code: 'no_leader' }, { code: 'no_leader' }, 'answers')

    const published = await world.drive(world.client({ nodes: [A, B, C] }).publish(EVENT))

    expect(published.outcome).toBe('accepted')
  })

  test('by a minority, while the others are down, is told at the deadline', async () => {
    const world = new World()
    world.script(A, REFUSED)
    for (const url of [B, C]) world.script(url, 'refusesConnection')

    const error = await world.failure(world.client({ nodes: [A, B, C] }, () => 0.5).publish(EVENT))

    expect(error).toMatchObject(REFUSED)
    expect(world.nowMs).toBeGreaterThan(25_000)
  })

  test.each([
    [11, 'fulfilled'],
    [12, 'rejected'],
  ])(
    'behind one address, %i times in a row: the call is %s within a second',
    async (count, end) => {
      const world = new World()
      world.script(A, ...Array(count).fill(REFUSED), 'answers')

      const call = world.client({ nodes: A }, () => 0.99).publish(EVENT)

      expect((await world.drive(Promise.allSettled([call])))[0].status).toBe(end)
      expect(world.nowMs).toBeLessThan(1_000)
    },
  )
})

describe('a function for the token', () => {
  const accepting = (world: World, valid: () => string) => {
    const check = (request: Request) =>
      request.token === valid() ? world.store(request) : problem(REFUSED)
    for (const url of [A, B]) world.script(url, check)
  }

  test('is asked once for all calls, and again after a refusal', async () => {
    const world = new World()
    let current = 'one'
    const token = vi.fn(async () => `${current}\n`)
    accepting(world, () => current)
    const sekali = world.client({ token })

    await world.drive(Promise.all([sekali.publish(EVENT), sekali.publish(eventNumber(2))]))
    await world.drive(sekali.publish(EVENT))
    expect(token).toHaveBeenCalledTimes(1)
    current = 'two'
    await world.drive(sekali.publish(EVENT))

    expect(token).toHaveBeenCalledTimes(2)
    expect(world.asked.map(({ token }) => token)).toEqual(['one', 'one', 'one', 'two'])
  })

  test.each([
    ['throws', () => Promise.reject(new Error('the vault is sealed'))],
    ['hangs', () => new Promise(() => {})],
  ])('that %s after a refusal leaves the earlier token in use', async (_, fault) => {
    const world = new World()
    const token = vi.fn<() => never>((() => 'one') as never)
    const sekali = world.client({ token }, () => 0.5)
    await world.drive(sekali.publish(EVENT))
    token.mockImplementation(fault as never)
    for (const url of [A, B]) world.script(url, { code: 'forbidden' })

    expect(await world.failure(sekali.publish(EVENT))).toMatchObject({ code: 'forbidden' })
    for (const url of [A, B]) world.script(url, 'answers')
    await world.drive(sekali.publish(EVENT))
    expect(world.asked.at(-1)!.token).toBe('one')

    token.mockImplementation((() => 'two') as never)
    await world.pass(1_000)
    for (const _ of [1, 2]) await world.drive(sekali.publish(EVENT))
    expect(world.asked.at(-1)!.token).toBe('two')
  })

  test('that fails for a while during a rotation delays the call', async () => {
    const world = new World()
    const token = () => {
      if (world.asked.length === 0) return 'one'
      if (world.nowMs < 5_000) throw new Error('the vault is sealed')
      return 'two'
    }
    accepting(world, () => 'two')

    const published = await world.drive(world.client({ token }, () => 0.5).publish(EVENT))

    expect(published.outcome).toBe('accepted')
  })

  test('whose tokens are all refused ends the call, even if each is new', async () => {
    const world = new World()
    let count = 0
    accepting(world, () => 'none')

    const error = await world.failure(world.client({ token: () => `t${count++}` }).publish(EVENT))

    expect(error).toMatchObject(REFUSED)
    expect(world.nowMs).toBe(0)
  })

  test.each([
    ['throws', () => Promise.reject(new Error('the vault is sealed')), /the vault is sealed/],
    ['returns nothing', () => undefined, /returned no token/],
    ['hangs', () => new Promise(() => {}), /no answer in time/],
  ])('that %s is an outage, and nothing is sent', async (_, fault, text) => {
    const world = new World()
    const token = vi.fn<() => never>(fault as never)
    accepting(world, () => 'good')
    const sekali = world.client({ token, deadlineMs: 5_000 }, () => 0.5)

    const error = await world.failure(sekali.publish(EVENT))
    expect(error).toMatchObject({ code: 'unreachable', message: expect.stringMatching(text) })
    expect(world.asked).toEqual([])
    token.mockImplementation((() => 'good') as never)

    expect((await world.drive(sekali.publish(EVENT))).outcome).toBe('accepted')
  })
})
