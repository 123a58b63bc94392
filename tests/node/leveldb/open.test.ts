// Opening a directory: what is found there, and what is done about it.

import { appendFile, mkdtemp, readdir, readFile, rm, truncate, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { Level } from 'level'
import { afterEach, beforeEach, expect, test } from 'vitest'

import { FORMAT_MARK, FORMAT_WITH_SCHEDULE } from '../../../node/leveldb/marks.ts'
import { openLevel } from '../../../node/leveldb/open-level.ts'
import { lastOf, pairsOf } from '../../../node/leveldb/sorted-store.ts'
import {
  DamagedValueError,
  StoreDamagedError,
  StoreFormatError,
  StoreLockedError,
} from '../../../node/leveldb/store-errors.ts'

let parent: string
let directory: string

beforeEach(async () => {
  parent = await mkdtemp(path.join(tmpdir(), 'sekali-open-'))
  directory = path.join(parent, 'store')
})

afterEach(() => rm(parent, { recursive: true }))

const open = () => openLevel(directory)

async function create(): Promise<void> {
  const { store } = await open()
  await store.close()
}

async function file(pattern: RegExp): Promise<string> {
  const name = (await readdir(directory)).find((each) => pattern.test(each))
  return path.join(directory, name!)
}

test('a store is created only once', async () => {
  const key = Buffer.from('a key')
  const first = await open()
  const batch = first.store.batch()
  batch.put(key, Buffer.from('kept'))
  await batch.write()
  await first.store.close()

  const second = await open()
  const [value] = await second.store.getMany([key])
  await second.store.close()

  expect(Buffer.from(value!).toString()).toBe('kept')
})

test('a second opener is told that another one is there, and harms nothing', async () => {
  const { store, makeDurable } = await open()

  await expect(open()).rejects.toThrow(StoreLockedError)
  await makeDurable()
  await store.close()
})

test('what is made durable is in a table, and stays', async () => {
  const { store, makeDurable } = await open()
  const batch = store.batch()
  batch.put(Buffer.from('a'), Buffer.from('1'))
  await batch.write()
  await makeDurable()
  await store.close()
  // The log of LevelDB is lost: only tables count.
  await rm(await file(/\.log$/))

  const again = await open()
  expect(await again.store.getMany([Buffer.from('a')])).toEqual([Buffer.from('1')])
  await again.store.close()
})

test('the remains of a store without its CURRENT file are not taken for a new one', async () => {
  await create()
  await rm(path.join(directory, 'CURRENT'))

  await expect(open()).rejects.toThrow(StoreDamagedError)
})

test('a damaged store does not open, and is left as it is', async () => {
  await create()
  await truncate(await file(/^MANIFEST/), 10)

  await expect(open()).rejects.toThrow(StoreDamagedError)
})

test('files of others in the directory disturb nobody', async () => {
  await create()
  await appendFile(path.join(directory, 'README'), 'mine')

  const { store } = await open()
  await store.close()
})

test('a store of a newer format is refused', async () => {
  const { store } = await open()
  const batch = store.batch()
  batch.put(FORMAT_MARK, Buffer.of(FORMAT_WITH_SCHEDULE + 1))
  await batch.write()
  await store.close()

  await expect(open()).rejects.toThrow(StoreFormatError)
})

async function changeTables(from: string, to: string): Promise<void> {
  for (const name of await readdir(directory)) {
    if (!name.endsWith('.ldb')) continue
    const file = path.join(directory, name)
    const text = await readFile(file, 'latin1')
    await writeFile(file, text.replaceAll(from, to), 'latin1')
  }
}

test('no read returns a value that has changed in a table', async () => {
  const range = { gte: Buffer.from('ea'), lte: Buffer.from('ec') }
  const opened = await open()
  const batch = opened.store.batch()
  for (const key of ['ea', 'eb', 'ec']) batch.put(Buffer.from(key), Buffer.from(`AMOUNT-${key}`))
  // It ends the block, so that the marks are in another one.
  batch.put(Buffer.from('ez'), Buffer.alloc(5_000))
  await batch.write()
  await opened.makeDurable()
  await opened.store.close()
  await changeTables('AMOUNT-eb', 'AMOUNT-99')

  const { store } = await open()
  expect(await store.getMany([Buffer.from('ea')])).toEqual([Buffer.from('AMOUNT-ea')])
  await expect(store.getMany([Buffer.from('eb')])).rejects.toThrow(DamagedValueError)
  await expect(lastOf(store, { ...range, lte: Buffer.from('eb') })).rejects.toThrow('"eb"')
  const pairs = pairsOf(store, range)
  await pairs.next()
  await expect(pairs.next()).rejects.toThrow(DamagedValueError)
  const iterator = store.iterator(range)
  await expect(iterator.nextv(3)).rejects.toThrow(DamagedValueError)
  await iterator.close()
  await store.close()
})

test('a damaged mark of the format is damage, and not a newer release', async () => {
  await create()
  const raw = new Level<string, Uint8Array>(directory, { valueEncoding: 'view' })
  const mark = Uint8Array.from((await raw.get(FORMAT_MARK.toString()))!)
  mark[0] = FORMAT_WITH_SCHEDULE + 1
  await raw.put(FORMAT_MARK.toString(), mark)
  await raw.close()

  await expect(open()).rejects.toThrow(StoreDamagedError)
})
