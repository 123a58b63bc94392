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
