// Small bodies are read at once, large ones on another thread: the same results, and the same refusals.

import { threadId } from 'node:worker_threads'
import { expect, onTestFinished, test } from 'vitest'
import { READ_HERE_BYTES_MAX, Reading } from '../../../../node/front/admission/reading.ts'
import { Turns } from '../../../../node/front/admission/turns.ts'
import { READER } from './reader.ts'

const SMALL = READ_HERE_BYTES_MAX
const LARGE = READ_HERE_BYTES_MAX + 1

function reading(): Reading {
  const reading = new Reading(new Turns(() => 0))
  onTestFinished(() => reading.close())
  return reading
}

test('a large body is read on another thread, a small one is not', async () => {
  const { read } = bound(reading())

  const small = await read(SMALL, 'read')
  const large = await read(LARGE, 'read')

  expect(small.thread).toBe(threadId)
  expect(large.thread).not.toBe(threadId)
  expect(Buffer.from(large.text).toString()).toBe(`${LARGE} bytes`)
})

test.each([SMALL, LARGE])('%i bytes are refused with the same facts', async (size) => {
  const { read } = bound(reading())

  await expect(read(size, 'refuse')).rejects.toMatchObject({
    name: 'SekaliError',
    code: 'invalid_event',
    message: 'no',
    facts: { index: 3, field: 'topic' },
  })
  await expect(read(size, 'fail')).rejects.toThrow(new TypeError('a fault of ours'))
})

test('a body that shares its memory with others leaves them as they are', async () => {
  const shared = Buffer.alloc(2 * LARGE, 'x')

  await reading().read(READER, shared.subarray(1, 1 + LARGE), 'read')

  expect(shared.toString()).toBe('x'.repeat(2 * LARGE))
})

test('if the thread dies, what it was given fails, and the next body has a new one', async () => {
  const { read } = bound(reading())

  const first = read(LARGE, 'die')
  const second = read(LARGE, 'read')
  await expect(first).rejects.toThrow('has ended')
  await expect(second).rejects.toThrow('has ended')

  expect((await read(LARGE, 'read')).thread).not.toBe(threadId)
})

const bound = (reading: Reading) => ({
  read: (size: number, word: Parameters<typeof READER.read>[1]) =>
    reading.read(READER, new Uint8Array(size), word),
})
