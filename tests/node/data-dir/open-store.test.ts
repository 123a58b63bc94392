// A database that ends the process at each start: its live tables are checked then. What is given up
// stays on the disk until a replacement is durable.

import {
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { beforeEach, expect, onTestFinished, test } from 'vitest'
import { openStore } from '../../../node/data-dir/open-store.ts'
import { liveTablesIn } from '../../../node/leveldb/manifest.ts'
import { forgetStarts } from '../../../node/leveldb/starts.ts'
import { DedupStateMachine } from '../../../node/machine/dedup-state-machine.ts'
import { logOf } from '../machine/events/logs.ts'

const HOUR_MS = 3_600_000
const KEY = 'a-key-of-the-store'

let directory: string
let logDirectory: string
let nowMs: number

beforeEach(async () => {
  const parent = mkdtempSync(path.join(tmpdir(), 'sekali-store-'))
  onTestFinished(() => rmSync(parent, { recursive: true }))
  directory = path.join(parent, 'state')
  logDirectory = path.join(parent, 'log')
  mkdirSync(logDirectory)
  nowMs = 1_000 * HOUR_MS

  const { store, compact } = await openStore(path.dirname(directory), nowMs)
  const batch = store.batch()
  for (let number = 0; number < 200; number += 1) {
    batch.put(Buffer.from(`${KEY}-${number}`), Buffer.alloc(100, number))
  }
  await batch.write({ sync: true })
  await compact!({})
  await store.close()
  writeFileSync(path.join(logDirectory, 'segment'), '')
})

/** What a start says about the database. Then the process ends at once. */
async function start(): Promise<string | null> {
  nowMs += 1_000
  const { store } = await openStore(path.dirname(directory), nowMs)
  const said = await store.getMany([Buffer.from('m')]).then(
    () => null,
    (error) => error.message,
  )
  await store.close()
  return said
}

function tableWithKeys(): string {
  const files = readdirSync(directory).map((name) => path.join(directory, name))
  return files.find((file) => file.endsWith('.ldb') && readFileSync(file).includes(KEY))!
}

const folders = () => readdirSync(path.dirname(directory)).filter((name) => name !== 'log')

function changeKey(): void {
  const file = tableWithKeys()
  const table = readFileSync(file)
  const second = table.indexOf(KEY, table.indexOf(KEY) + 1)
  table[second] = 'z'.charCodeAt(0)
  writeFileSync(file, table)
}

test('after three starts without a clean stop, a damaged table is found and named', async () => {
  changeKey()
  const file = tableWithKeys()

  const said = [await start(), await start(), await start(), await start(), await start()]

  expect(said.slice(0, 3)).toEqual([null, null, null])
  expect(said.slice(3)).toEqual([`${file} is damaged`, `${file} is damaged`])
  expect(folders()).toEqual(['state'])
})

test('a key out of order fails a compaction before LevelDB can end the process for it', async () => {
  changeKey()
  const { store, compact } = await openStore(path.dirname(directory), nowMs)
  onTestFinished(() => store.close())

  await expect(compact({})).rejects.toThrow(`${tableWithKeys()} is damaged`)
})

test('a healthy database stays, however often the node was killed while it wrote a table', async () => {
  for (let time = 0; time < 9; time += 1) {
    const unfinished = readFileSync(tableWithKeys()).subarray(0, 1_000 * time)
    writeFileSync(path.join(directory, '900000.ldb'), unfinished)
    expect(await start()).toBeNull()
  }
})

test('a kill while LevelDB creates the database is no damage', async () => {
  for (const folder of [directory, logDirectory]) rmSync(folder, { recursive: true })
  mkdirSync(directory)
  writeFileSync(path.join(directory, 'MANIFEST-000001'), 'torn')

  expect(await start()).toBeNull()
})

test('the live tables are those that LevelDB keeps, also if edits span blocks or are torn', async () => {
  const { store, compact, makeDurable } = await openStore(path.dirname(directory), nowMs)
  for (let round = 0; round < 9; round += 1) {
    const batch = store.batch()
    batch.put(Buffer.alloc(20_000, 0x6e + (round % 5)), Buffer.from([round]))
    await batch.write()
    await (round === 6 ? compact({}) : makeDurable())
  }
  await store.close()
  const names = readdirSync(directory)
  const manifest = path.join(directory, names.find((name) => name.startsWith('MANIFEST'))!)
  writeFileSync(manifest, Buffer.from([1, 2, 3, 4, 99, 0, 1, 7]), { flag: 'a' })

  const tables = names.filter((name) => name.endsWith('.ldb'))
  expect(tables.length).toBeGreaterThan(2)
  expect((await liveTablesIn(directory)).sort()).toEqual(tables)
})

async function machine() {
  const database = await openStore(path.dirname(directory), nowMs)
  const opened = await DedupStateMachine.open(database.store, database.makeDurable, database)
  onTestFinished(() => opened.close())
  return opened
}

async function refill(state: DedupStateMachine, id: string) {
  await state.apply(logOf([[{ topic: 'orders', event_id: id }]]))
  await state.stored()
}

const holds = (folder: string, text: string) => {
  const place = path.join(path.dirname(directory), folder)
  return readdirSync(place).some((name) => readFileSync(path.join(place, name)).includes(text))
}

test('an unfinished replacement never takes the place of the store that was given up', async () => {
  const state = await machine()

  await state.empty()
  await state.empty()
  await refill(state, 'half')
  await state.empty()

  expect(folders()).toEqual(['state', 'state.damaged'])
  expect(holds('state.damaged', KEY)).toBe(true)
})

test('an unfinished replacement is kept if the log has lost what it has applied', async () => {
  const state = await machine()
  await state.empty()
  await refill(state, 'only-here')

  await state.empty({ isAheadOfLog: true })

  expect([holds('state.damaged', 'only-here'), holds('state.damaged.superseded-1', KEY)]).toEqual([
    true,
    true,
  ])
})

test('an older copy goes only when the log has a checkpoint of a complete store', async () => {
  const state = await machine()
  await state.empty()
  await refill(state, 'second')
  const { index } = (await state.checkpoint())!
  await state.empty()

  await state.recorded(index)
  expect(folders()).toEqual(['state', 'state.damaged', 'state.damaged.superseded-1'])

  await refill(state, 'third')
  await state.recorded((await state.checkpoint())!.index)
  expect(folders()).toEqual(['state', 'state.damaged'])
  expect(holds('state.damaged', 'second')).toBe(true)
})

test('copies that the operator has numbered are not deleted', async () => {
  const state = await machine()
  for (const suffix of ['1', '20270104', 'superseded-1', 'superseded-2'])
    mkdirSync(`${directory}.damaged.${suffix}`)
  await state.empty()
  await refill(state, 'second')

  await state.recorded((await state.checkpoint())!.index)

  expect(folders()).toEqual(['state', 'state.damaged', 'state.damaged.1', 'state.damaged.20270104'])
})

test.each([
  ['clean stops', () => forgetStarts(directory)],
  [
    'an hour between them',
    () => {
      nowMs += HOUR_MS
    },
  ],
])('starts with %s are no reason to check', async (_, between) => {
  changeKey()
  for (let time = 0; time < 9; time += 1) {
    expect(await start()).toBeNull()
    await between()
  }
})

test('a MANIFEST that has lost its end is damage, and the tables that it no longer names stay', async () => {
  const table = tableWithKeys()
  const name = readFileSync(path.join(directory, 'CURRENT'), 'utf8').trim()
  const manifest = readFileSync(path.join(directory, name))
  const endOf = (at: number) => at + 7 + manifest.readUInt16LE(at + 4)
  writeFileSync(path.join(directory, name), manifest.subarray(0, endOf(endOf(0)) + 3))

  expect(await start()).toContain('has lost its end')
  expect(tableWithKeys()).toBe(table)
})

test.for(['keep', 'discard'])(
  'a link to a volume that has gone is not replaced: %s',
  async (old) => {
    const dataDir = path.dirname(directory)
    renameSync(directory, path.join(dataDir, 'unmounted'))
    symlinkSync(path.join(dataDir, 'volume'), directory)
    const { replaceFiles } = await openStore(dataDir, nowMs)

    await expect(replaceFiles(old)).rejects.toThrow(`${directory} is a link that leads nowhere`)

    expect(folders()).toEqual(['state', 'unmounted'])
  },
)
