// LevelDB compacts a range as long as newer files overlap it, and all kinds of keys are written all the time.

import { mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { openLevel } from '../../../node/leveldb/open-level.ts'

const key = (kind: string, number: number) =>
  Buffer.from(`${kind}${String(number).padStart(9, '0')}`)

test('a range is compacted although others never stop writing', async () => {
  const directory = mkdtempSync(path.join(tmpdir(), 'sekali-compaction-'))
  onTestFinished(() => rmSync(directory, { recursive: true }))
  const { store, compact } = await openLevel(directory)
  const value = Buffer.alloc(50_000)
  let written = 0
  let isCompacted = false
  const write = async () => {
    const batch = store.batch()
    for (const kind of ['d', 'e', 't']) batch.put(key(kind, written), value)
    written += 1
    await batch.write()
  }
  while (written < 200) await write()

  const compacted = compact({ gte: key('e', 0), lte: key('e', 150) }).then(() => {
    isCompacted = true
  })
  while (!isCompacted && written < 3_000) await write()
  expect(isCompacted).toBe(true)
  await compacted
  await store.close()
})

test('a table that a reader holds during its compaction is deleted although nobody writes again', async () => {
  const directory = mkdtempSync(path.join(tmpdir(), 'sekali-compaction-'))
  onTestFinished(() => rmSync(directory, { recursive: true }))
  const { store, compact, makeDurable } = await openLevel(directory)
  const textOf = (name: string) => readFileSync(path.join(directory, name), 'latin1')
  for (const value of ['forgotten content', 'tombstone']) {
    const batch = store.batch()
    batch.put(key('e', 1), Buffer.from(value))
    await batch.write()
    await makeDurable()
  }
  const range = { gte: key('e', 0), lte: key('e', 2) }

  const compacted = compact(range)
  const reader = store.iterator(range)
  await expect.poll(() => textOf('LOG'), { timeout: 60_000 }).toContain('compacted to')
  await reader.close()
  await compacted

  const tables = readdirSync(directory).filter((name) => name.endsWith('.ldb'))
  expect(tables.filter((name) => textOf(name).includes('forgotten content'))).toEqual([])
  await store.close()
})
