// google/leveldb#320 on the real LevelDB: a compaction ends a table between two versions of a key, and
// the next one takes only the table with the newer version.

import { existsSync, readFileSync, statSync, writeFileSync } from 'node:fs'
import path from 'node:path'
import { Level } from 'level'
import { describe, expect, onTestFinished, vi } from 'vitest'
import { openStore } from '../../../node/data-dir/open-store.ts'
import { withChecksum, withoutChecksum } from '../../../node/leveldb/checksums.ts'
import type { NativeLevel } from '../../../node/leveldb/gated-level.ts'
import { versionIn } from '../../../node/leveldb/manifest.ts'
import { openLevel } from '../../../node/leveldb/open-level.ts'
import { lastOf } from '../../../node/leveldb/sorted-store.ts'
import { TableFile } from '../../../node/leveldb/table-file.ts'
import { test } from '../../fixture.ts'

const TABLE_BYTES = 2 * 1024 * 1024
/** With the filler, a table is almost full. Any version of the key then completes a block, and so the table. */
const FILLER = { key: Buffer.from('n'), value: Buffer.alloc(TABLE_BYTES - 2_000) }
const KEY = Buffer.alloc(5_000, 'p')
const ONLY_KEY = { gte: KEY, lte: KEY }
const BEFORE_KEY = { gte: Buffer.from('m'), lte: FILLER.key }
const [OLD, NEW] = [Buffer.from('old'), Buffer.from('new')]

interface Reader {
  close(): Promise<void>
}

interface Store {
  /** Null deletes. */
  write(key: Buffer, value: Buffer | null): Promise<void>
  flush(): Promise<void>
  openReader(): Promise<Reader>
  compactBeforeKey(): Promise<void>
  read(): Promise<{ lookup: string | undefined; iterator: string | undefined }>
  close(): Promise<void>
}

describe.for([
  { change: 'overwritten', value: NEW, right: { lookup: 'new', iterator: 'new' } },
  { change: 'deleted', value: null, right: { lookup: undefined, iterator: undefined } },
])('a key that is $change while a reader is open', ({ value, right }) => {
  test('comes back in LevelDB alone', async ({ directory }) => {
    await create(directory)
    const store = await openUngated(directory)

    await (await changeBesideReader(store, directory, value)).close()
    await store.compactBeforeKey()

    expect(await store.read()).toEqual({ lookup: 'old', iterator: value === null ? 'old' : 'new' })
    await store.close()
  })

  test('does not come back in the store', async ({ directory }) => {
    await create(directory)
    const store = await openGated(directory)

    await (await changeBesideReader(store, directory, value)).close()
    await store.compactBeforeKey()

    expect(await store.read()).toEqual(right)
    await store.close()
  })

  test.for(['beside', 'below'])(
    'is mended if an older release has left its newest version %s the old one',
    async (place, { directory }) => {
      await leaveMisplaced(directory, value, place === 'below')

      const store = await openGated(directory)
      const first = await store.read()
      await store.compactBeforeKey()

      expect([first, await store.read()]).toEqual([right, right])
      await store.close()
    },
  )

  test('keeps a later value that is only in the write-ahead log', async ({ directory }) => {
    await leaveMisplaced(directory, value, true)
    const older = await openUngated(directory)
    await older.write(KEY, Buffer.from('later'))
    await older.close()

    const store = await openGated(directory)

    expect(await store.read()).toEqual({ lookup: 'later', iterator: 'later' })
    await store.close()
  })
})

test('a store is searched for misplaced keys only after an older release', async ({
  directory,
}) => {
  await leaveMisplaced(directory, NEW, true)
  const reads = vi.spyOn(TableFile.prototype, 'readBlock')
  onTestFinished(() => reads.mockRestore())
  const isSearched = async (): Promise<boolean> => {
    reads.mockClear()
    await (await openGated(directory)).close()
    return reads.mock.calls.length > 0
  }

  const searched = [await isSearched(), await isSearched()]
  await (await openUngated(directory)).close()

  expect([...searched, await isSearched()]).toEqual([true, false, true])
})

test('a search logs its progress, and the start counts only after it', async ({ directory }) => {
  const state = path.join(directory, 'state')
  const isCounted = () => existsSync(path.join(state, 'starts.json'))
  const linesOfStart = async (): Promise<unknown[]> => {
    const lines: unknown[] = []
    const info = (_: string, facts?: object) => lines.push({ ...facts, isCounted: isCounted() })
    await (await openStore(directory, 0, { log: { info } })).store.close()
    return lines
  }
  await leaveMisplaced(state, NEW, true)

  const lines = await linesOfStart()

  expect([lines[0], lines.at(-1)]).toMatchObject([
    { percent: 0, isCounted: false },
    { percent: 100, isCounted: false },
  ])
  expect(isCounted()).toBe(true)
  expect(await linesOfStart()).toEqual([])
})

test('a store without overlapping tables logs no search', async ({ directory }) => {
  await create(directory)
  await (await openUngated(directory)).close()
  const info = vi.fn()

  await (await openLevel(directory, { log: { info } })).store.close()

  expect(info).not.toHaveBeenCalled()
})

test('a damaged block neither stops the open nor counts as searched', async ({ directory }) => {
  await leaveMisplaced(directory, NEW, true)
  const tables = [...versionIn(directory).tables.keys()].map((name) => path.join(directory, name))
  const table = tables.find((file) => readFileSync(file).includes(withChecksum(KEY, OLD)))!
  const bytes = readFileSync(table)
  writeFileSync(table, bytes.fill(0, bytes.indexOf(KEY) + 100, bytes.indexOf(KEY) + 200))
  const markedMs = () => statSync(path.join(directory, 'keys-in-order')).mtimeMs
  const before = markedMs()

  await (await openGated(directory)).close()

  expect(markedMs()).toBe(before)
})

/** Returns the reader when a compaction into level 1 has met both versions. */
async function changeBesideReader(
  store: Store,
  directory: string,
  value: Buffer | null,
): Promise<Reader> {
  const tablesOfLevel0 = () =>
    [...versionIn(directory).tables.values()].filter(({ level }) => level === 0).length
  // After a flush, each table has the mark `munused`. So all stay in level 0, until four begin a compaction.
  await store.flush()
  await store.write(KEY, OLD)
  await store.write(Buffer.from('t'), OLD)
  await store.flush()
  const reader = await store.openReader()
  await store.write(FILLER.key, FILLER.value)
  await store.write(KEY, value)
  do await store.flush()
  while (tablesOfLevel0() % 4 !== 0)
  await expect.poll(tablesOfLevel0, { timeout: 60_000 }).toBe(0)
  return reader
}

async function leaveMisplaced(
  directory: string,
  value: Buffer | null,
  isBelow: boolean,
): Promise<void> {
  await create(directory)
  const store = await openUngated(directory)
  const reader = await changeBesideReader(store, directory, value)
  if (isBelow) await store.compactBeforeKey()
  expect((await store.read()).lookup === 'old').toBe(isBelow)
  await reader.close()
  await store.close()
}

/** Its one table is in level 2 and overlaps no later one. Otherwise a compaction would take both versions. */
async function create(directory: string): Promise<void> {
  const store = await openGated(directory)
  await store.flush()
  await store.close()
}

const textOf = (value?: Uint8Array) => value && Buffer.from(value).toString()

async function openGated(directory: string): Promise<Store> {
  const { store, makeDurable, compact } = await openLevel(directory)
  return {
    write(key, value) {
      const batch = store.batch()
      if (value === null) batch.del(key)
      else batch.put(key, value)
      return batch.write()
    },
    flush: makeDurable,
    async openReader() {
      const reader = store.iterator(ONLY_KEY)
      return {
        async close() {
          // It has read nothing yet, and its tables have been replaced.
          expect(textOf((await reader.next())?.[1])).toBe('old')
          await reader.close()
        },
      }
    },
    compactBeforeKey: () => compact(BEFORE_KEY),
    read: async () => ({
      lookup: textOf((await store.getMany([KEY]))[0]),
      iterator: textOf((await lastOf(store, ONLY_KEY))?.[1]),
    }),
    close: () => store.close(),
  }
}

/** LevelDB as the releases up to 0.7 call it. */
async function openUngated(directory: string): Promise<Store> {
  const options = { keyEncoding: 'view', valueEncoding: 'view', compression: false }
  const level = new Level(directory, options) as NativeLevel
  await level.open()
  const unchecked = (stored?: Uint8Array) => textOf(stored && withoutChecksum(stored))
  const flush = async (): Promise<void> => {
    await level.del(Buffer.from('munused'))
    await level.compactRange(Buffer.of(0xff), Buffer.of(0xff))
  }
  return {
    write: (key, value) =>
      value === null ? level.del(key) : level.put(key, withChecksum(key, value)),
    flush,
    openReader: async () => level.iterator(ONLY_KEY),
    compactBeforeKey: () => level.compactRange(BEFORE_KEY.gte, BEFORE_KEY.lte),
    read: async () => ({
      lookup: unchecked(await level.get(KEY)),
      iterator: unchecked((await level.iterator(ONLY_KEY).all())[0]?.[1]),
    }),
    close: () => level.close(),
  }
}
