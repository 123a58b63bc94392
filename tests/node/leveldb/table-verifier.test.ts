// Bits flip in the tables of an open LevelDB. No read takes a key for absent because of that.

import {
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  readlinkSync,
  rmSync,
  statSync,
  truncateSync,
} from 'node:fs'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { expect, onTestFinished, test, vi } from 'vitest'
import { hasIntactKeys } from '../../../node/leveldb/data-block.ts'
import { versionIn } from '../../../node/leveldb/manifest.ts'
import { openLevel } from '../../../node/leveldb/open-level.ts'
import { firstOf, lastOf } from '../../../node/leveldb/sorted-store.ts'
import { DamagedTableError } from '../../../node/leveldb/store-errors.ts'
import { TableFile } from '../../../node/leveldb/table-file.ts'
import { TableIndex } from '../../../node/leveldb/table-index.ts'
import { checkTables } from '../../../node/leveldb/table-verifier.ts'
import { flipBit, flipLastOf, tablesIn } from '../../bit-flips.ts'

const bytes = (text) => Buffer.from(text)
const numbered = (prefix, count) => Array.from({ length: count }, (_, n) => `${prefix}${1_000 + n}`)

async function open(directory = mkdtempSync(path.join(tmpdir(), 'sekali-tables-'))) {
  const reported = []
  const database = await openLevel(directory, { onDamage: (error) => reported.push(error) })
  const { store } = database
  onTestFinished(() =>
    store.close().then(() => rmSync(directory, { recursive: true, force: true })),
  )
  const addTable = async (keys, value = 'value') => {
    const batch = store.batch()
    for (const key of keys) batch.put(bytes(key), bytes(value))
    await batch.write()
    await database.makeDurable()
  }
  const get = async (key) => (await store.getMany([bytes(key)]))[0]?.toString()
  return { ...database, directory, reported, addTable, get }
}

test.each([
  ['its key', 'paid-4710'],
  ['its type, which makes it a tombstone', 'paid-4710\x01'],
])('an id with a flipped bit in %s is damaged, and a new id is still absent', async (_, text) => {
  const { directory, addTable, get } = await open()
  await addTable(['d-a', 'd-paid-4710', ...numbered('d-z', 1_000)])
  expect(await get('d-new')).toBeUndefined()

  flipLastOf(directory, text)

  await expect(get('d-paid-4710')).rejects.toThrow(DamagedTableError)
  expect(await get('d-z1500-new')).toBeUndefined()
})

test('no bit of the Bloom filter hides a key of any length', async () => {
  const { directory, addTable, get, store } = await open()
  const keys = ['dé', 'd-é', 'd--é', 'd---é', 'd----é']
  await addTable(keys)
  expect(await get('d-new')).toBeUndefined()
  const [file] = tablesIn(directory)
  // Before the name of the filter stand 3 lengths, a trailer, 9 bytes of offsets and the number of probes.
  const end = readFileSync(file).indexOf('filter.leveldb') - 18
  const results = new Set()

  for (let bit = 8 * (end - 8); bit < 8 * end; bit++) {
    flipBit(file, bit)
    results.add(await store.getMany(keys.map(bytes)).then(String, ({ name }) => name))
    flipBit(file, bit)
  }

  expect(results).toEqual(new Set([String(keys.map(() => 'value')), 'DamagedTableError']))
})

test('an index of long keys is compared to its end, without a copy for each read', async () => {
  const { directory, addTable } = await open()
  const keys = numbered(`d-${'x'.repeat(5_000)}`, 250)
  await addTable(keys)
  const tables = [...versionIn(directory).tables.values()]
  const facts = tables.reduce((one, other) => (one.bytes > other.bytes ? one : other))
  const table = new TableFile(directory, facts)
  onTestFinished(() => table.dropIndex())
  const verify = () => table.verifySpan({ gte: bytes(keys[0]), lte: bytes(keys[0]) })
  verify()
  const allocate = vi.spyOn(Buffer, 'allocUnsafe')
  onTestFinished(() => allocate.mockRestore())

  verify()

  expect(allocate.mock.calls.filter(([size]) => size > 64 * 1024)).toEqual([])
  for (const bytesBeforeEnd of [1, 400_000, 800_000, 1_200_000]) {
    const bit = 8 * (facts.bytes - bytesBeforeEnd)
    flipBit(table.path, bit)
    expect(verify).toThrow(DamagedTableError)
    flipBit(table.path, bit)
    verify()
  }
})

test('an older version does not pass for the value of a key that is overwritten', async () => {
  const { directory, addTable, get } = await open()
  await addTable(['purged'], 'old')
  await addTable(['purged'], 'new')

  flipLastOf(directory, 'purged')

  await expect(get('purged')).rejects.toThrow(DamagedTableError)
})

test('a range that has lost its keys fails in both directions, and a distant one is read', async () => {
  const { directory, addTable, store } = await open()
  await addTable([...numbered('d-', 1_000), ...numbered('t-customers.4710-', 10)])
  const range = { gte: bytes('t-customers.4710-'), lte: bytes('t-customers.4710-9') }

  flipLastOf(directory, 't-customers.4710')

  await expect(firstOf(store, range, 100)).rejects.toThrow(DamagedTableError)
  await expect(lastOf(store, range)).rejects.toThrow(DamagedTableError)
  expect(await firstOf(store, { gte: bytes('d'), lte: bytes('d-1009') }, 100)).toHaveLength(10)
})

test('damage that a compaction has copied under a good checksum is reported, and outlasts a restart', async () => {
  const { directory, addTable, reported, get, store } = await open()
  const keys = ['d-a', ...numbered('d-z', 500)]
  for (const more of [[], [], ['d-paid-4710']]) await addTable([...keys, ...more])
  const file = flipLastOf(directory, 'paid-4710\x01')

  // Four tables in level 0 begin a compaction.
  for (let table = 0; table < 3; table++) await addTable(keys)
  await expect.poll(() => existsSync(file)).toBe(false)

  await expect(get('d-paid-4710')).rejects.toThrow(DamagedTableError)
  await store.close()
  expect(reported).toMatchObject([{ file }])
  await checkTables(directory)
  await expect((await open(directory)).get('d-paid-4710')).rejects.toThrow(file)
})

test.runIf(existsSync('/proc/self/fd'))(
  'no descriptor keeps a table that a compaction has deleted',
  async () => {
    const { directory, addTable, compact, store } = await open()
    const held = () =>
      readdirSync('/proc/self/fd')
        .map((name) => `/proc/self/fd/${name}`)
        .flatMap((link) => (existsSync(link) ? [readlinkSync(link)] : []))
        .filter((file) => file.startsWith(directory) && file.includes('.ldb'))
    for (let table = 0; table < 3; table++) await addTable(numbered('d-', 10))

    await compact({})

    expect(held()).toEqual(tablesIn(directory))
    await store.close()
    expect(held()).toEqual([])
  },
)

test('a MANIFEST is followed across its blocks', async () => {
  const { directory, addTable, get, compact } = await open()
  for (let table = 0; table < 8; table++) await addTable([`d-${table}${'x'.repeat(9_000)}`])
  await compact({})
  await addTable(['d-a', 'd-paid-4710', 'd-z'])

  flipLastOf(directory, 'paid-4710')

  await expect(get('d-paid-4710')).rejects.toThrow(DamagedTableError)
})

test('a flipped bit is found wherever it is in a table', async () => {
  const { directory, addTable } = await open()
  await addTable(numbered('d-', 500))
  const [facts] = versionIn(directory).tables.values()
  const table = new TableFile(directory, facts)
  table.verifyAll()
  const isPadding = (at) => at >= facts.bytes - 42 && at < facts.bytes - 8

  for (let at = facts.bytes - 1; at >= 0; at -= at > facts.bytes - 300 ? 1 : 37) {
    if (isPadding(at)) continue
    flipBit(table.path, 8 * at + (at % 7))
    expect(() => table.verifyAll(), `byte ${at}`).toThrow(DamagedTableError)
    flipBit(table.path, 8 * at + (at % 7))
  }
})

test('damage among summaries alone does not cost the store', async () => {
  const { directory, addTable, verifier } = await open()
  await addTable(['s1', 's2', 's3-struck', 's4', 's5'], 'x'.repeat(5_000))

  flipLastOf(directory, '-struck')

  expect(await Array.fromAsync(verifier.verifyTables())).toHaveLength(1)
})

test.each([
  ['truncated', 'is damaged', (file) => truncateSync(file, statSync(file).size >> 1)],
  ['unreadable', 'cannot be read', (file) => rmSync(file) ?? mkdirSync(file)],
])('a table that is %s is named', async (_, message, harm) => {
  const { directory, addTable, store } = await open()
  await addTable(['d-a'])
  await store.close()
  const [file] = tablesIn(directory)

  harm(file)

  await expect(checkTables(directory)).rejects.toThrow(`${file} ${message}`)
})

test('a damaged summary does not fail the keys that share its block', async () => {
  const { directory, addTable, store, verifier } = await open()
  const batch = store.batch()
  batch.put(bytes('w1'), bytes('a summary'))
  await batch.write()
  await addTable(['t-topic', 'x-erasure'])

  flipLastOf(directory, 'a summary')

  expect(await firstOf(store, { gte: bytes('t'), lte: bytes('u') }, 9)).toHaveLength(1)
  expect(await Array.fromAsync(verifier.verifyTables())).toHaveLength(1)
})

test('later reads verify the keys beside a large event, but not that event again', async () => {
  const { directory, addTable, store } = await open()
  const batch = store.batch()
  batch.put(bytes('e1'), bytes(['', 'middle', ''].join('x'.repeat(50_000))))
  await batch.write()
  await addTable(['d-paid-4710'])
  const ids = () => firstOf(store, { gte: bytes('d'), lte: bytes('e') }, 9)
  await ids()

  flipLastOf(directory, 'middle')
  expect(await ids()).toHaveLength(1)

  flipLastOf(directory, 'paid-4710\x01')
  await expect(ids()).rejects.toThrow(DamagedTableError)
})

test('an edit of the MANIFEST with a flipped bit is not believed', async () => {
  const { directory, addTable, store } = await open()
  await addTable(['d-a'])
  await store.close()
  const file = path.join(directory, readFileSync(path.join(directory, 'CURRENT'), 'utf8').trim())

  flipBit(file, 8 * readFileSync(file).indexOf('d-a'))

  expect(versionIn(directory).tables.size).toBe(0)
  await expect(openLevel(directory)).rejects.toThrow('does not open')
})

test('of all bits of a block, only those in the value of a summary are excused', async () => {
  const { directory, addTable } = await open()
  await addTable(['r1', 's1', 't-topic', 'x-erasure'])
  const table = readFileSync(tablesIn(directory)[0])
  const read = ({ offset, bytes }) => table.subarray(offset, offset + bytes)
  const block = read(TableIndex.read(read, table.length).extentOf(0))
  const excused = []

  for (let bit = 0; bit < 8 * block.length; bit++) {
    block[bit >> 3] ^= 1 << (bit & 7)
    if (hasIntactKeys(block)) excused.push(bit)
    block[bit >> 3] ^= 1 << (bit & 7)
  }

  const first = 8 * block.indexOf('value', block.indexOf('s1'))
  expect(excused).toEqual(Array.from({ length: 8 * ('value'.length + 4) }, (_, n) => first + n))
})
