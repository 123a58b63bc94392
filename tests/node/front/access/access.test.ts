// Who a request comes from, what that client may do, and what it has used of its limits.

import { describe, expect, test } from 'vitest'
import type { ErrorCode } from '../../../../client/contract/api/error-codes.ts'
import { readClients } from '../../../../client/contract/files/clients-file.ts'
import { SekaliError } from '../../../../client/errors.ts'
import { Access, hashToken } from '../../../../node/front/access/access.ts'

interface World {
  readonly access: Access
  readonly clock: { wallMs: number; monotonicMs: number }
  replace(clients: readonly object[]): void
}

function worldOf(clients: readonly object[] | null): World {
  const clock = { wallMs: Date.parse('2026-06-01T00:00:00Z'), monotonicMs: 5_000 }
  const access = new Access({
    wallMs: () => clock.wallMs,
    monotonicMs: () => clock.monotonicMs,
  })
  const replace = (next: readonly object[]) =>
    access.replace(readClients(JSON.stringify({ clients: next })))
  if (clients !== null) replace(clients)
  return { access, clock, replace }
}

const token = (text: string, until?: string) => ({ sha256: hashToken(text), until })
const bearer = (text: string) => ({ authorization: `Bearer ${text}`, certificate: null })
const basic = (pair: string) => ({
  authorization: `Basic ${Buffer.from(pair).toString('base64')}`,
  certificate: null,
})
const TILL = { nameAt: () => 'till-4' }
const NOTHING_SHOWN = { authorization: undefined, certificate: null }

function problemOf(work: () => unknown): SekaliError | null {
  try {
    work()
    return null
  } catch (error) {
    if (error instanceof SekaliError) return error
    throw error
  }
}
const codeOf = (work: () => unknown): ErrorCode | null => problemOf(work)?.code ?? null

describe('who it is', () => {
  const clients = [
    { name: 'billing', tokens: [token('t-1'), token('t-old', '2026-01-01T00:00:00Z')] },
    { name: 'page', tokens: [token('t-2', '2027-01-01T00:00:00+07:00')] },
    { name: 'till-4' },
  ]

  test.each([
    ['a Bearer token', bearer('t-1'), 'billing'],
    ['a name and its token, as browsers send them', basic('page:t-2'), 'page'],
    ['a certificate', { authorization: undefined, certificate: TILL }, 'till-4'],
    ['a token beside a certificate', { ...bearer('t-1'), certificate: TILL }, 'billing'],
  ])('%s', (_, credentials, name) => {
    expect(worldOf(clients).access.identify(credentials).name).toBe(name)
  })

  test('everything else gets one and the same refusal', () => {
    const { access } = worldOf(clients)
    const refused = [
      NOTHING_SHOWN,
      bearer('t-unknown'),
      bearer('t-old'),
      bearer(hashToken('t-1')),
      basic('billing:t-2'),
      basic('t-1'),
      { ...bearer('t-unknown'), certificate: TILL },
      { authorization: 'Bearer', certificate: null },
      { authorization: 'Digest t-1', certificate: null },
    ].map((credentials) => problemOf(() => access.identify(credentials)))

    expect(refused.map((error) => error?.code)).toEqual(refused.map(() => 'unauthenticated'))
    expect(new Set(refused.map((error) => error!.message)).size).toBe(1)
  })

  test('without CLIENTS_FILE everybody may do everything', () => {
    const { access } = worldOf(null)

    const caller = access.identify(NOTHING_SHOWN)

    for (const right of ['publish', 'read', 'work', 'lock', 'cache'] as const) {
      expect(caller.may(right, '/any.thing')).toBe(true)
    }
    caller.needSource('urn:x', 0)
    for (const need of ['observe', 'forget', 'operate', 'token', 'nothing'] as const) {
      caller.needRoute(need)
    }
  })
})

describe('what it may do', () => {
  const callerOf = (client: object) =>
    worldOf([{ name: 'a', tokens: [token('t')], ...client }]).access.identify(bearer('t'))

  test('a pattern must lie within one that is allowed', () => {
    const caller = callerOf({ read: ['billing.**', 'stock.*'], publish: ['billing.*'] })

    expect(caller.may('read', 'billing.**')).toBe(true)
    expect(caller.may('read', 'stock.berlin')).toBe(true)
    expect(caller.may('read', 'stock.**')).toBe(false)
    expect(caller.may('read', '**')).toBe(false)
    expect(caller.may('publish', 'billing.eu.paid')).toBe(false)
  })

  test('a refusal says what, and where in the batch', () => {
    const caller = callerOf({ publish: ['billing.*'] })

    const error = problemOf(() => caller.need('publish', 'orders', 'topic', 3))

    expect(error?.message).toBe('a may not publish to orders')
    expect(error).toMatchObject({ status: 403, facts: { index: 3, field: 'topic' } })
  })

  test('a source covers what lies below it', () => {
    const caller = callerOf({ sources: ['/billing', 'https://shop.example/'] })

    const allowed = ['/billing', '/billing/eu/1', 'https://shop.example/7']
    const refused = ['/billings', '/', '', 'https://shop.example', 'billing']
    for (const source of allowed) caller.needSource(source, 0)
    for (const source of refused) {
      expect(
        codeOf(() => caller.needSource(source, 0)),
        source,
      ).toBe('forbidden')
    }
  })

  test('a route asks for a role, or for a right over anything', () => {
    const caller = callerOf({ may: ['observe'], read: ['a'] })

    const refused = (['nothing', 'token', 'observe', 'operate', 'read', 'publish'] as const).filter(
      (need) => codeOf(() => caller.needRoute(need)) === 'forbidden',
    )

    expect(refused).toEqual(['operate', 'publish'])
  })

  test('names that no pattern can have are judged as names', () => {
    const caller = callerOf({ lock: ['jobs.**'] })

    expect(caller.may('lock', 'jobs..1')).toBe(true)
    expect(caller.may('lock', 'other..1')).toBe(false)
  })
})

describe('limits', () => {
  test('a second may be saved up, and what goes beyond is paid for by a pause', () => {
    const limits = { events_per_second: 10 }
    const { access, clock } = worldOf([{ name: 'a', tokens: [token('t')], limits }])
    const caller = access.identify(bearer('t'))

    caller.countEvents(10)
    caller.countEvents(5)
    const error = problemOf(() => caller.countEvents(1))

    expect(error).toMatchObject({
      code: 'client_limit',
      facts: { limit: { name: 'events_per_second', value: 10 }, retryAfterMs: 500 },
    })
    clock.monotonicMs += 500
    caller.countEvents(1)
    expect(codeOf(() => caller.countEvents(1))).toBe('client_limit')
  })

  test('no more than so many events go through, whatever their batches', () => {
    const limits = { events_per_second: 100 }
    const { access, clock } = worldOf([{ name: 'a', tokens: [token('t')], limits }])
    const caller = access.identify(bearer('t'))
    let taken = 0
    for (let step = 0; step < 10_000; step += 1) {
      const count = 1 + (step % 7)
      if (codeOf(() => caller.countEvents(count)) === null) taken += count
      clock.monotonicMs += 1
    }

    expect(taken).toBeGreaterThanOrEqual(1_000)
    expect(taken).toBeLessThanOrEqual(1_100 + 7)
  })

  test('streams are counted while they are open', () => {
    const { access } = worldOf([{ name: 'a', tokens: [token('t')], limits: { streams: 2 } }])
    const open = () => access.identify(bearer('t')).openStream()

    const close = open()
    open()
    expect(codeOf(open)).toBe('client_limit')
    close()
    open()
  })
})

describe('a new file', () => {
  test('what was used of a limit is remembered', () => {
    const client = { name: 'a', tokens: [token('t')], limits: { streams: 1 } }
    const { access, replace } = worldOf([client])
    access.identify(bearer('t')).openStream()

    replace([client, { name: 'b' }])

    expect(codeOf(() => access.identify(bearer('t')).openStream())).toBe('client_limit')
  })

  test('a stream may not go on without its token, its right, or after its time', () => {
    const reader = (more: object) => ({ name: 'a', tokens: [token('t')], read: ['x.**'], ...more })
    const { access, clock, replace } = worldOf([reader({})])
    const caller = access.identify(bearer('t'))
    const still = () => caller.stillMay('read', 'x.*')

    expect(still()).toBe(true)
    replace([reader({ read: ['x.y'] })])
    expect(still()).toBe(false)
    replace([reader({ tokens: [token('t', '2026-06-02T00:00:00Z')] })])
    expect(still()).toBe(true)
    clock.wallMs = Date.parse('2026-06-02T00:00:00Z')
    expect(still()).toBe(false)
    replace([reader({ tokens: [token('t-new')] })])
    expect(still()).toBe(false)
  })
})
