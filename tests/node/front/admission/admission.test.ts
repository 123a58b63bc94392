// How many publishes may wait for their outcome.

import { expect, test } from 'vitest'
import { Admission } from '../../../../node/front/admission/admission.ts'
import { Memory } from '../../../../node/front/admission/memory.ts'

test('publishes are counted while they wait, and refused above the limit', async () => {
  const admission = new Admission(1, new Memory(100))
  const { promise, resolve } = Promise.withResolvers<string>()

  const running = admission.run(() => promise)

  const refusal = { code: 'overloaded', facts: { limit: { name: 'pendingRequestsMax', value: 1 } } }
  expect(() => admission.admit()).toThrow(expect.objectContaining(refusal))
  await expect(admission.run(() => promise)).rejects.toMatchObject(refusal)
  expect(admission.pending).toBe(1)
  resolve('stored')
  expect(await running).toBe('stored')
  expect(() => admission.admit()).not.toThrow()
})

test('a publish is refused before its body is read if the memory for bodies is full', async () => {
  const memory = new Memory(100)
  const admission = new Admission(1, memory)

  memory.take(100)

  const refusal = { code: 'overloaded', facts: { limit: { name: 'pendingBytesMax', value: 100 } } }
  expect(() => admission.admit()).toThrow(expect.objectContaining(refusal))
  expect(await admission.run(async () => 'was in memory already')).toContain('already')
})
