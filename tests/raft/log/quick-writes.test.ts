// Which thread writes to the log.

import { constants } from 'node:fs'
import fs from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, onTestFinished, test, vi } from 'vitest'
import { QuickWrites } from '../../../raft/log/quick-writes.ts'

/** A log file, and a record of which thread wrote to it. A write takes `takesMs` of the clock. */
async function openLog() {
  const directory = await fs.mkdtemp(join(tmpdir(), 'sekali-quick-'))
  const handle = await fs.open(join(directory, 'log'), constants.O_RDWR | constants.O_CREAT)
  onTestFinished(async () => {
    await handle.close()
    await fs.rm(directory, { recursive: true })
  })
  const disk = { nowMs: 0, takesMs: 0.1 }
  const threads: string[] = []
  const written = (thread: string) => {
    disk.nowMs += disk.takesMs
    threads.push(thread)
  }
  const inPool = handle.write.bind(handle) as (...place: unknown[]) => Promise<object>
  vi.spyOn(handle, 'write').mockImplementation(((...place: unknown[]) => {
    written('other')
    return inPool(...place)
  }) as never)
  const quick = new QuickWrites(() => disk.nowMs)
  const watch = { begin: () => written('main'), end: () => {} }
  const file = quick.to(handle)
  const write = (text: string, at = 0) => file.write(Buffer.from(text), 0, text.length, at)
  return { quick, watch, disk, threads, handle, write }
}

test('writes small records on the main thread, as soon as somebody watches', async () => {
  const { quick, watch, threads, handle, write } = await openLog()

  await write('one')
  quick.start(watch, () => false)
  expect(await write('two', 3)).toEqual({ bytesWritten: 3 })
  await write('x'.repeat(40_000), 6)

  expect(threads).toEqual(['other', 'main', 'other'])
  expect((await handle.readFile('utf8')).slice(0, 7)).toBe('onetwox')
})

test('writes larger records on the main thread only while nobody needs the node', async () => {
  const { quick, watch, threads, write } = await openLog()
  let isInBackground = true
  quick.start(watch, () => isInBackground)

  for (const bytes of [65_536, 65_537]) await write('x'.repeat(bytes))
  isInBackground = false
  for (const bytes of [4_096, 4_097]) await write('x'.repeat(bytes))

  expect(threads).toEqual(['main', 'other', 'main', 'other'])
})

test('leaves a slow disk to the other threads until it is quick again', async () => {
  const { quick, watch, disk, threads, write } = await openLog()
  quick.start(watch, () => false)

  await write('1')
  disk.takesMs = 50
  await write('2')
  await write('3')
  disk.takesMs = 0.1
  while (threads.at(-1) === 'other') await write('4')

  expect(threads.slice(0, 4)).toEqual(['main', 'main', 'other', 'other'])
  expect(threads.length).toBeLessThan(60)
})

test('a few late writes change nothing; a disk that is always slow is tried only now and then', async () => {
  const { quick, watch, disk, threads, write } = await openLog()
  quick.start(watch, () => false)

  for (disk.takesMs of [9, 9, 9, 0.1, 9, 9, 9, 0.1]) await write('1')
  expect(threads.splice(0)).toEqual(Array(8).fill('main'))

  disk.takesMs = 3
  for (let count = 0; count < 70; count++) await write('2')
  const onMain = threads.flatMap((thread, place) => (thread === 'main' ? [place] : []))
  expect(onMain).toEqual([0, 1, 2, 3, 36, 69])
})

test('a disk that stalls in the other thread is never tried', async () => {
  const { quick, watch, disk, threads, write } = await openLog()
  quick.start(watch, () => false)
  disk.takesMs = 500

  for (let count = 0; count < 100; count++) await write('1')

  expect(threads.lastIndexOf('main')).toBe(0)
})

test('lets messages leave before it blocks the thread', async () => {
  const { quick, watch, threads, write } = await openLog()
  quick.start(watch, () => false)

  queueMicrotask(() => threads.push('message'))
  await write('1')

  expect(threads).toEqual(['message', 'main'])
})
