// The time limit of a handler while no timer can fire.

import { expect, test } from 'vitest'
import { withTimeLimit } from '../../../../client/sdk/work/time-limit.ts'

test('a handler that computes beyond its limit has failed', async () => {
  let nowMs = 0
  const compute = () => {
    nowMs += 3_000
    return { topic: 'late' }
  }
  const limited = withTimeLimit(compute, 2, { monotonicMs: () => nowMs, after: () => () => {} })

  await expect(limited({}, new AbortController())).rejects.toThrow('not done after 2 s')
})

test('the signal of a limited handler also aborts when the message is lost', async () => {
  const lost = new AbortController()
  const wait = (_, { signal }) =>
    new Promise((resolve) => signal.addEventListener('abort', () => resolve(signal.reason)))
  const running = withTimeLimit(wait, 2, { monotonicMs: () => 0, after: () => () => {} })({}, lost)

  lost.abort('lost')

  expect(await running).toBe('lost')
})
