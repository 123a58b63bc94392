// The bound on bodies that are unpacked at once.

import { expect, test } from 'vitest'
import {
  UNPACKING_WAITING_MAX,
  UnpackingSlots,
} from '../../../../node/front/http/unpacking-slots.ts'

test('four bodies are unpacked at once, others wait up to a limit, and a failure frees its slot', async () => {
  const slots = new UnpackingSlots()
  const { promise, reject } = Promise.withResolvers()
  let started = 0
  const unpack = () => {
    started += 1
    return promise
  }
  const all = Array.from({ length: 4 + UNPACKING_WAITING_MAX }, () => slots.run(unpack))

  await expect(slots.run(unpack)).rejects.toMatchObject({ code: 'overloaded' })
  expect(started).toBe(4)
  reject(new Error('too large'))
  await Promise.allSettled(all)

  expect(started).toBe(all.length)
  expect(await slots.run(async () => 'next')).toBe('next')
})
