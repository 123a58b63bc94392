// From where does the state machine apply the log after a start? And when does a start notice that
// the log has lost its last entries?

import { expect, test } from 'vitest'
import { type Checkpoint, type Entry, type EntryId, ORIGIN } from '../../raft/core/types.ts'
import { LastCopyError, type LoadedLog, StoreBehindError } from '../../raft/ports.ts'
import { redo } from '../../raft/redo.ts'
import { SimLogDisk } from '../simulation/world/sim-log.ts'

const MEMBERS = ['n1', 'n2', 'n3']
const AS_N1 = { config: { id: 'n1' } }

const entry = (index: number, term: number): Entry => ({
  index,
  term,
  type: 'normal',
  proposal: null,
  data: Uint8Array.of(term),
})

/** Makes one entry for each of these terms. The first entry has the index `from`. */
const entriesOf = (terms: readonly number[], from = 1) =>
  terms.map((term, i) => entry(from + i, term))

const checkpointAt = (index: number, term: number): Checkpoint => ({
  index,
  term,
  state: new Uint8Array(0),
})

async function logOf(...writes: (readonly Entry[])[]) {
  const disk = new SimLogDisk({ random: () => 0, drawStoreId: () => '1'.repeat(32) })
  const log = disk.open('n1', MEMBERS)
  await log.load()
  const rest = { hardState: null, identity: null, checkpoint: null, base: false }
  for (const entries of writes) await log.append({ ...rest, entries })
  return { disk, log }
}

/**
 * A state machine that has applied all entries up to `shown`. `done` lists what redo() has done
 * with it.
 */
function storeThatShows(shown: EntryId) {
  const done: string[] = []
  let holds = shown.index
  return {
    done,
    shownApplied: () => shown,
    redoFrom: async (checkpoint: Checkpoint | null) => {
      const index = checkpoint?.index ?? 0
      if (index > holds) throw new StoreBehindError('behind')
      done.push(`redo from ${index}`)
    },
    empty: async () => {
      holds = 0
      done.push('empty')
    },
    apply: async () => [],
    stored: async () => {},
    checkpoint: async () => checkpointAt(holds, 1),
    recorded: async () => {},
    offer: () => checkpointAt(holds, 1),
    readChunk: async () => ({ next: 0, data: new Uint8Array(0) }),
    beginInstall: async () => 0,
    installChunk: async () => 0,
    installComplete: () => false,
    verifyInstall: async () => false,
    restore: async () => {},
    close: async () => {},
  }
}

async function redone(writes: (readonly Entry[])[], shown: EntryId, lose = 0) {
  const { disk } = await logOf(...writes)
  disk.loseWrites(lose)
  const log = disk.open('n1', MEMBERS)
  const store = storeThatShows(shown)
  const found = await redo(log, store, await log.load(), AS_N1)
  return { found, done: store.done }
}

test('what the store shows is committed, where the log holds this very entry', async () => {
  const { found, done } = await redone([entriesOf([1, 1, 2, 2])], { index: 3, term: 2 })

  expect(found).toMatchObject({ commit: 3, lostEnd: false, rebuilding: false })
  expect(done).toEqual(['redo from 0'])
})

test('a young store over a young log has lost nothing', async () => {
  const { found, done } = await redone([], ORIGIN)

  expect(found).toMatchObject({ commit: 0, lostEnd: false })
  expect(done).toEqual(['redo from 0'])
})

test('a store beyond the log proves that the log lost its end, and is left alone until that is on record', async () => {
  const { found, done } = await redone(
    [entriesOf([1, 1]), entriesOf([1], 3)],
    { index: 3, term: 1 },
    1,
  )

  expect(found).toMatchObject({ commit: 0, lostEnd: true, rebuilding: false })
  expect(found.entries.map(({ index }) => index)).toEqual([1, 2])
  expect(done).toEqual([])
})

test('an older, longer tail where the store shows another entry is a lost end, too', async () => {
  // The leader of term 1 has written five entries. The leader of term 2 has replaced the last three
  // by one new entry. But the disk has lost this write in a power cut, so the old entries are back.
  const tail = entriesOf([1, 1, 1, 1, 1])
  const overwrite = [entry(3, 2)]

  const { found, done } = await redone([tail, overwrite], { index: 3, term: 2 }, 1)

  expect(found).toMatchObject({ commit: 0, lostEnd: true })
  expect(done).toEqual([])
})

const trimmedLog = (members: string[]): LoadedLog => ({
  identity: { store: '1', members, pins: [], member: true, configIndex: 0 },
  hardState: { term: 2, vote: null },
  savedCommit: 0,
  checkpoint: checkpointAt(8, 2),
  base: { index: 6, term: 1 },
  terms: [{ index: 7, term: 2 }],
  entries: [entry(9, 2)],
  notes: [],
})

test('a store behind all that the log still holds shows nothing about its end', async () => {
  const { log } = await logOf()
  const store = storeThatShows({ index: 4, term: 1 })

  const found = await redo(log, store, trimmedLog(MEMBERS), AS_N1)

  expect(found).toMatchObject({ commit: 8, lostEnd: false, rebuilding: true })
  expect(store.done).toEqual(['empty'])
})

test.each([
  ['behind', { index: 4, term: 1 }],
  ['ahead of', { index: 10, term: 2 }],
])('rule 9: a node without peers keeps a store that is %s its trimmed log', async (_, shown) => {
  const { log } = await logOf()
  const store = storeThatShows(shown)

  await expect(redo(log, store, trimmedLog(['n1']), AS_N1)).rejects.toThrow(LastCopyError)
  expect(store.done).toEqual([])
})

test('an only voter that has given up a store does not start empty', async () => {
  const { log } = await logOf()
  const { identity } = trimmedLog(['n1'])
  const empty = { ...(await log.load()), identity }
  const start = (hadData) => redo(log, storeThatShows(ORIGIN), empty, { ...AS_N1, hadData })

  await expect(start(true)).rejects.toThrow(LastCopyError)
  await expect(start(false)).resolves.toMatchObject({ commit: 0 })
})

test('a node that knows only a founder which has since left is not the only voter', async () => {
  const { log } = await logOf()
  const store = storeThatShows({ index: 10, term: 2 })

  const found = await redo(log, store, trimmedLog(['n1']), { config: { id: 'n3' } })

  expect(found).toMatchObject({ lostEnd: true, rebuilding: true })
})

test('a single founder that has rejoined with a new disk is not the only voter', async () => {
  const { log } = await logOf()
  const loaded = trimmedLog(['n1'])
  const identity = { ...loaded.identity, invited: true, awaitedConfig: 20 }
  const store = storeThatShows({ index: 10, term: 2 })

  const found = await redo(log, store, { ...loaded, identity }, AS_N1)

  expect(found).toMatchObject({ lostEnd: true, rebuilding: true })
})

test.each([
  ['is kept', async () => true, []],
  ['is emptied if it cannot be read', () => Promise.reject(new StoreBehindError()), ['empty']],
])('a store with a part of the snapshot that rebuilds it %s', async (_, resumeRebuild, done) => {
  const { disk, log: first } = await logOf()
  const checkpoint = checkpointAt(5, 1)
  await first.append({ hardState: null, identity: null, checkpoint, base: true, entries: [] })
  const log = disk.open('n1', MEMBERS)
  const store = { ...storeThatShows(ORIGIN), resumeRebuild }

  const { rebuilding } = await redo(log, store, await log.load(), AS_N1)

  expect([rebuilding, store.done]).toEqual([true, done])
})
