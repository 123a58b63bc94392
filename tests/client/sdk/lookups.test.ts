// Name lookups that take longer than the connect timeout.

import type { LookupAddress } from 'node:dns'
import { afterEach, beforeEach, expect, test, vi } from 'vitest'
import { FRESH_MS_MAX, Lookups } from '../../../client/sdk/platform/lookups.ts'

const OLD = [{ address: '127.0.0.1', family: 4 }]
const NEW = [{ address: '127.0.0.2', family: 4 }]

/** The lookups that were started. The test ends them. */
let asked: PromiseWithResolvers<LookupAddress[]>[]
let lookups: Lookups

beforeEach(() => {
  vi.useFakeTimers()
  asked = []
  lookups = new Lookups(() => {
    asked.push(Promise.withResolvers())
    return asked.at(-1)!.promise
  })
})

afterEach(() => {
  vi.useRealTimers()
})

function answered(addresses: LookupAddress[]): Promise<unknown> {
  const result = lookups.addresses('n1')
  asked.at(-1)!.resolve(addresses)
  return result
}

function unanswered(): Promise<unknown> {
  const result = Promise.race([
    lookups.addresses('n1'),
    new Promise((resolve) => setTimeout(resolve, FRESH_MS_MAX + 1, 'waits')),
  ])
  return vi.advanceTimersByTimeAsync(FRESH_MS_MAX + 1).then(() => result)
}

test('attempts share the pending lookup of a name', async () => {
  expect(await unanswered()).toBe('waits')
  expect(await answered(OLD)).toEqual(OLD)
  expect(asked).toHaveLength(1)
})

test('while lookups are quick, a new address counts at once', async () => {
  await answered(OLD)

  expect(await answered(NEW)).toEqual(NEW)
  await vi.advanceTimersByTimeAsync(0)
  expect(vi.getTimerCount()).toBe(0)
})

test('while they are slow, an attempt gets the result of the one before', async () => {
  await answered(OLD)

  expect(await unanswered()).toEqual(OLD)
  await answered(NEW)
  expect(await unanswered()).toEqual(NEW)
})

test('a name that is gone is an error, and its address is not used again', async () => {
  await answered(OLD)

  const result = lookups.addresses('n1')
  asked.at(-1)!.reject(new Error('ENOTFOUND'))

  await expect(result).rejects.toThrow('ENOTFOUND')
  expect(await unanswered()).toBe('waits')
})

test('a socket that asks for one address gets the first', async () => {
  const result = new Promise((resolve) => lookups.lookup('n1', {}, (...all) => resolve(all)))
  asked[0]!.resolve([...OLD, ...NEW])

  expect(await result).toEqual([null, '127.0.0.1', 4])
})

test('each connection begins with the next address of the preferred family, in whatever order they come', async () => {
  const v4 = (last: number) => ({ address: `127.0.0.${last}`, family: 4 })
  const v6 = { address: '::1', family: 6 }
  const firsts: string[] = []

  for (const found of [
    [2, 3, 1],
    [3, 1, 2],
    [1, 2, 3],
    [1, 2, 3],
  ]) {
    const all = new Promise<LookupAddress[]>((resolve) =>
      lookups.lookup('n1', { all: true }, (_, addresses) => resolve(addresses as LookupAddress[])),
    )
    asked.at(-1)!.resolve([...found.map(v4), v6])
    expect(await all).toHaveLength(4)
    firsts.push((await all)[0]!.address)
  }

  expect(firsts).toEqual([2, 3, 1, 2].map((last) => v4(last).address))
})
