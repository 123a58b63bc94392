// The reader of a closed store must see what LevelDB sees, and as much as possible where LevelDB fails.

import { readFileSync, rmSync, writeFileSync } from 'node:fs'
import path from 'node:path'
import { expect } from 'vitest'
import { openLevel } from '../../../node/leveldb/open-level.ts'
import { pairsOf } from '../../../node/leveldb/sorted-store.ts'
import { StoreFiles } from '../../../node/leveldb/store-files.ts'
import { Random } from '../../../raft/core/random.ts'
import { flipBit, tablesIn } from '../../bit-flips.ts'
import { test } from '../../fixture.ts'

const RANGE = { gte: Buffer.from('e1'), lte: Buffer.from('e8') }

const textsOf = (pairs) =>
  Array.fromAsync(pairs, (pair) => pair.map((bytes) => Buffer.from(bytes)).join('='))
const read = async (directory) => textsOf((await StoreFiles.open(directory)).pairs(RANGE))

/** The last round stays in the write-ahead log. */
async function fill(directory, rounds) {
  const random = new Random(1)
  const { store, makeDurable } = await openLevel(directory)
  for (let round = 0; round < rounds; round++) {
    await makeDurable()
    const batch = store.batch()
    for (let change = 0; change < 600; change++) {
      const key = Buffer.from(`${'def'[random.below(3)]}${random.below(400)}`)
      if (random.below(4) === 0) batch.del(key)
      else batch.put(key, Buffer.from(`${round}.${change} `.repeat(random.below(20))))
    }
    await batch.write()
  }
  const expected = await textsOf(pairsOf(store, RANGE))
  await store.close()
  return expected
}

test('the newest version of each key counts, in tables of all levels and the write-ahead log', async ({
  directory,
}) => {
  const expected = await fill(directory, 10)
  rmSync(path.join(directory, 'CURRENT'))
  writeFileSync(path.join(directory, '900000.ldb'), 'half a table')

  expect(await read(directory)).toEqual(expected)
})

test('one flipped bit before the footer of a table costs no value', async ({ directory }) => {
  const expected = await fill(directory, 2)
  const [table] = tablesIn(directory)

  for (let bit = 8 * (readFileSync(table).length - 49); bit >= 0; bit -= 10_007) {
    flipBit(table, bit)
    expect(await read(directory)).toEqual(expected)
    flipBit(table, bit)
  }
})

test.for([0, 0xff])(
  'a table whose footer is overwritten with %i loses no value',
  async (byte, { directory }) => {
    const expected = await fill(directory, 2)
    const [table] = tablesIn(directory)
    const bytes = readFileSync(table)
    writeFileSync(table, bytes.fill(byte, bytes.length - 100))

    expect(await read(directory)).toEqual(expected)
  },
)

test('garbage in a block costs the values up to its next restart point', async ({ directory }) => {
  const expected = await fill(directory, 2)
  const [table] = tablesIn(directory)
  const bytes = readFileSync(table)
  writeFileSync(table, bytes.fill(0xaa, bytes.length >> 1, (bytes.length >> 1) + 300))

  const found = await read(directory)

  const lost = expected.filter((pair) => !found.includes(pair))
  expect(lost.length).toBeGreaterThan(0)
  expect(lost.length).toBeLessThanOrEqual(32)
})
