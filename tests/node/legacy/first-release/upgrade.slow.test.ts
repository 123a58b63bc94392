// A node starts with the data of the first release. Afterwards, it has the same events as a node that got them today.

import fs, { cp, mkdtemp, readdir, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { Level } from 'level'
import { expect, onTestFinished, test } from 'vitest'
import { prepare } from '../../../../node/data-dir/prepare.ts'
import { EXIT, exitCodeOf } from '../../../../node/exit-codes.ts'
import { convertFirstRelease } from '../../../../node/legacy/first-release/upgrade.ts'
import { realFiles } from '../../../../raft/log/files.ts'
import { redo } from '../../../../raft/redo.ts'
import type { TestEntry } from '../../machine/events/logs.ts'
import { eventAt, openMachine } from '../../machine/events/open-machine.ts'
import {
  HARD_STATE,
  LOG_OPTIONS,
  type OldData,
  openLog,
  STORE_ID,
  writeOldData,
} from './old-data.ts'

const ENTRIES: readonly TestEntry[] = [
  'noop',
  [{ topic: 'a', event_id: '1', payload: { total: 1 } }],
  [
    { topic: 'a', event_id: '2' },
    { topic: 'é', event_id: '1', source: 's' },
  ],
  [{ topic: 'b', event_id: '1', source: 's', payload: { total: 2 }, cloudevent: true }],
  'noop',
  [{ topic: 'b', event_id: '2' }],
  [{ topic: 'c', event_id: '1' }],
]
const CHECKPOINT = 4
const QUIET = { info() {}, warn() {} }

async function directory(): Promise<string> {
  const made = await mkdtemp(path.join(tmpdir(), 'sekali-first-release-'))
  onTestFinished(() => rm(made, { recursive: true }))
  return made
}

async function oldData(data: Partial<OldData> = {}): Promise<string> {
  const dataDir = await directory()
  await writeOldData(dataDir, { entries: ENTRIES, checkpoint: CHECKPOINT, ...data })
  return dataDir
}

function upgrade(dataDir: string, { files = fs, logFiles = realFiles, freeBytes } = {}) {
  const options = { dataDir, log: QUIET, logOptions: { ...LOG_OPTIONS, files: logFiles } }
  const run = () => convertFirstRelease(options, freeBytes)
  return prepare(dataDir, { type: 'serve', restoreFrom: null }, { files, run })
}

/** Starts the log and the state machine as a node does. What they have then. */
async function start(dataDir: string) {
  const log = openLog(dataDir)
  const machine = await openMachine(path.join(dataDir, 'state'))
  const loaded = await log.load()
  const { entries, commit, rebuilding } = await redo(log, machine, loaded, { config: { id: 'n1' } })
  if (!rebuilding) await machine.apply(entries)
  await machine.stored()
  await machine.stored()
  const { digest, unique, topicsTotal, duplicates, conflicts } = machine.stats()
  const last = Buffer.from((await eventAt(machine, 'c', '1')) ?? 'none').toString()
  await machine.close()
  await log.close()
  const { hardState, identity } = loaded
  const stats = { unique, topicsTotal, duplicates, conflicts, digest }
  return { rebuilding, commit, hardState, store: identity.store, last, stats }
}

const EXPECTED = {
  ...{ rebuilding: false, commit: ENTRIES.length, hardState: HARD_STATE, store: STORE_ID },
  last: expect.stringContaining('"event_id":"1"'),
  stats: { unique: 6, topicsTotal: 4, duplicates: 2, conflicts: 1, digest: expect.any(String) },
}

const LOGS: readonly (readonly [string, Partial<OldData>])[] = [
  ['all entries since the first', {}],
  ['only the entries behind the checkpoint', { isCompacted: true }],
]

test.each(LOGS)('a node whose log has %s has all its events again', async (_, data) => {
  const dataDir = await oldData(data)

  await upgrade(dataDir)

  expect(await start(dataDir)).toEqual(EXPECTED)
  expect((await readdir(dataDir)).sort()).toEqual(['first-release', 'log', 'state'])
})

test('all nodes have the same digest, wherever their last checkpoint was', async () => {
  const digests = new Set<string>()
  for (const checkpoint of [0, 2, ENTRIES.length]) {
    const dataDir = await oldData({ checkpoint })
    await upgrade(dataDir)
    digests.add((await start(dataDir)).stats.digest)
  }

  expect(digests.size).toBe(1)
})

test('later starts change nothing', async () => {
  for (const checkpoint of [0, CHECKPOINT]) {
    const dataDir = await oldData({ checkpoint })
    await upgrade(dataDir)
    const before = await readdir(dataDir, { recursive: true })

    await upgrade(dataDir)

    expect(await readdir(dataDir, { recursive: true })).toEqual(before)
  }
})

/** The process is killed before the operation with this number, and does nothing more. */
function killedBefore(step: number) {
  let steps = 0
  const counted = <Args extends unknown[], Result>(
    operation: (...args: Args) => Promise<Result>,
  ) => {
    return async (...args: Args): Promise<Result> => {
      steps += 1
      if (steps > step) throw new Error('killed')
      return operation(...args)
    }
  }
  const counting = (calls, ...names: string[]) => ({
    ...calls,
    ...Object.fromEntries(names.map((name) => [name, counted(calls[name])])),
  })
  return {
    files: counting(fs, 'mkdir', 'rename', 'rm'),
    logFiles: counting(realFiles, 'create', 'mkdir', 'unlink'),
  }
}

test('a node that is killed at any moment continues at its next start', async () => {
  const template = await oldData({ isCompacted: true })
  let step = 0
  for (let isKilled = true; isKilled; step += 1) {
    const dataDir = await directory()
    await cp(template, dataDir, { recursive: true })
    isKilled = await upgrade(dataDir, killedBefore(step)).then(
      () => false,
      ({ message }) => message === 'killed',
    )

    await upgrade(dataDir)

    expect(await start(dataDir)).toEqual(EXPECTED)
  }
  expect(step).toBeGreaterThan(15)
})

test('with too little room it says how much is needed, and changes nothing', async () => {
  const dataDir = await oldData()
  const before = await readdir(dataDir, { recursive: true })
  const refused = upgrade(dataDir, { freeBytes: async () => 2_000_000 })

  const error = await refused.catch((thrown: unknown) => thrown)

  expect(String(error)).toMatch(/To convert them, \d+ MB must be free, and 2 MB are/)
  expect(exitCodeOf(error)).toBe(EXIT.directoryUnusable)
  expect(await readdir(dataDir, { recursive: true })).toEqual(before)
  await upgrade(dataDir)
  expect(await start(dataDir)).toEqual(EXPECTED)
})

test('if the database has lost events, they come from the log or from other nodes', async () => {
  const [whole, compacted] = [
    await oldData({ lost: 5 }),
    await oldData({ lost: 5, isCompacted: true }),
  ]
  await upgrade(whole)
  await upgrade(compacted)

  expect(await start(whole)).toMatchObject({ rebuilding: false, stats: { unique: 6 } })
  expect(await start(compacted)).toMatchObject({ rebuilding: true, stats: { unique: 0 } })
})

test('a node of the first release that still runs keeps its data', async () => {
  const dataDir = await oldData()
  const running = new Level(path.join(dataDir, 'state'))
  await running.open()

  await expect(upgrade(dataDir)).rejects.toThrow('another process uses the store')

  await running.close()
  await upgrade(dataDir)
  expect(await start(dataDir)).toEqual(EXPECTED)
})
