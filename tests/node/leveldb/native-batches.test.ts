// Batches that are used again: none may see the writes of another.

import { mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { Level } from 'level'
import { expect, onTestFinished, test, vi } from 'vitest'
import { nativeBatchesOf } from '../../../node/leveldb/native-batches.ts'

const bytes = (text) => Buffer.from(text)

async function open() {
  const directory = await mkdtemp(path.join(tmpdir(), 'sekali-batches-'))
  const store = new Level(directory, { keyEncoding: 'view', valueEncoding: 'view' })
  await store.open()
  onTestFinished(() => store.close().then(() => rm(directory, { recursive: true })))
  const newBatch = nativeBatchesOf(store)
  const withPut = (key, value = '1') => {
    const batch = newBatch()
    batch.put(bytes(key), bytes(value))
    return batch
  }
  const keys = async () => (await store.keys().all()).map((key) => Buffer.from(key).toString())
  return { store, newBatch, withPut, keys }
}

test('a batch that is used again is empty', async () => {
  const { store, newBatch, withPut, keys } = await open()
  const created = vi.spyOn(store, 'batch')

  await withPut('a').write()
  await store.del(bytes('a'))
  await withPut('b').write({ sync: true })
  await newBatch().write()

  expect(await keys()).toEqual(['b'])
  expect(created).toHaveBeenCalledOnce()
})

test('batches at the same time stay apart, and one that is never written has no effect', async () => {
  const { withPut, keys } = await open()
  await withPut('a').write()

  const writing = withPut('b').write()
  withPut('abandoned')
  const deleting = withPut('c')
  deleting.del(bytes('a'))
  await Promise.all([writing, deleting.write(), withPut('d').write(), withPut('e').write()])
  await withPut('f').write()

  expect(await keys()).toEqual([...'bcdef'])
})

test('a written batch takes nothing more', async () => {
  const { withPut, keys } = await open()
  const batch = withPut('a')
  await batch.write()
  const next = withPut('b')

  expect(() => batch.put(bytes('late'), bytes('1'))).toThrow('has been written')
  await expect(batch.write()).rejects.toThrow('has been written')
  await next.write()
  expect(await keys()).toEqual(['a', 'b'])
})

test('a large batch is not kept', async () => {
  const { store, withPut } = await open()
  const created = vi.spyOn(store, 'batch')

  await withPut('a', 'x'.repeat(5_000_000)).write()
  await withPut('b').write()

  expect(created).toHaveBeenCalledTimes(2)
})

test('a close lets a running write finish, and refuses later ones', async () => {
  const { store, newBatch, withPut, keys } = await open()
  const late = withPut('late')
  const running = withPut('a').write()

  const closed = store.close()
  await expect(late.write()).rejects.toThrow('not open')
  await Promise.all([running, closed])

  expect(newBatch).toThrow('not open')
  await store.open()
  expect(await keys()).toEqual(['a'])
})
