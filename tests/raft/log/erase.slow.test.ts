// An erasure takes the first entries out of all files of the log, and loses no other entry, whatever interrupts it.

import { readdir, readFile, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { afterEach, beforeEach, expect, test } from 'vitest'
import type { Entry } from '../../../raft/core/types.ts'
import { ERASING_FILE } from '../../../raft/log/erase.ts'
import type { LogOnDisk } from '../../../raft/log/log-on-disk.ts'
import { readAll } from '../../../raft/log/read-run.ts'
import { LogDamageError } from '../../../raft/ports.ts'
import { checkpointAt, NOTHING, seededRandom } from '../log-contract.ts'
import { HeldReads } from './crashing-files.ts'
import { type DiskWorld, diskWorld } from './disk-world.ts'

let world: DiskWorld

beforeEach(async () => {
  world = await diskWorld()
})
afterEach(() => world.dispose())

const nameOf = ({ index, term }: Entry): string => `<${index} of ${term}>`

function entries(from: number, to: number, term = 1): Entry[] {
  return Array.from({ length: to - from + 1 }, (_, place) => {
    const data = new TextEncoder().encode(`<${from + place} of ${term}>`.padEnd(400))
    return { index: from + place, term, type: 'normal', proposal: null, data }
  })
}

async function inFiles(): Promise<Set<string>> {
  const names = await readdir(world.directory)
  const texts = await Promise.all(
    names.map((name) => readFile(join(world.directory, name), 'latin1')),
  )
  return new Set(texts.join().match(/<\d+ of \d+>/g))
}

/** Three segments, with a checkpoint at the last entry. */
async function filled(): Promise<LogOnDisk> {
  const log = world.open()
  await log.load()
  for (let first = 1; first < 40; first += 5)
    await log.append({ ...NOTHING, entries: entries(first, first + 4) })
  const hardState = { term: 3, vote: 'n2' }
  await log.append({ ...NOTHING, hardState, commit: 40, checkpoint: checkpointAt(40, 1) })
  return log
}

test.each([1, 15, 17, 38, 40])(
  'after an erasure through %i, the files have only later entries',
  async (index) => {
    const log = await filled()

    expect(await log.eraseThrough(index)).toBe(index + 1)

    expect(await inFiles()).toEqual(new Set(entries(index + 1, 40).map(nameOf)))
  },
)

test('the copy that a start makes of the last write goes, too', async () => {
  let log = world.open()
  await log.load()
  await log.append({ ...NOTHING, entries: entries(1, 2) })
  await log.append({ ...NOTHING, entries: entries(3, 5), checkpoint: checkpointAt(5, 1) })
  await log.close()
  log = world.open()
  await log.load()

  await log.eraseThrough(4)

  expect(await inFiles()).toEqual(new Set(['<5 of 1>']))
})

test('so do the segments that a snapshot has replaced', async () => {
  const log = await filled()
  await log.append({ ...NOTHING, base: true, checkpoint: checkpointAt(50, 1) })

  expect([await log.eraseThrough(0), await inFiles()]).toEqual([51, new Set()])
})

test.each([6, 7, 9])(
  'overwritten entries go with entry %i, also if they have higher indexes',
  async (index) => {
    const log = world.open()
    await log.load()
    await log.append({ ...NOTHING, entries: entries(1, 16) })
    await log.append({ ...NOTHING, entries: entries(17, 20) })
    await log.append({ ...NOTHING, entries: entries(6, 7, 2) })
    await log.append({ ...NOTHING, entries: entries(6, 7, 3) })
    await log.append({ ...NOTHING, entries: entries(6, 9, 2), checkpoint: checkpointAt(9, 2) })

    await log.eraseThrough(index)
    await log.close()

    const again = world.open()
    expect((await again.load()).base).toEqual({ index, term: 2 })
    expect(await readAll(again, index + 1, 9)).toEqual(entries(index + 1, 9, 2))
    expect(await inFiles()).toEqual(new Set(entries(index + 1, 9, 2).map(nameOf)))
  },
)

test.each([
  [17, false],
  [17, true],
  [38, false],
  [38, true],
])(
  'a crash at any step of an erasure through %i leaves the old log or the new one (power cut: %s)',
  async (index, power) => {
    const bases = new Set<number>()
    for (let step = 0, outcome = 'cut'; outcome === 'cut'; step++) {
      for (let seed = 1; seed <= (power ? 4 : 1); seed++) {
        await world.dispose()
        world = await diskWorld()
        const log = await filled()
        outcome = await world.crashDuring(
          () => log.eraseThrough(index),
          step,
          power,
          seededRandom(seed + 10 * step),
        )

        const again = world.open()
        const { base, ...loaded } = await again.load()
        bases.add(base.index)
        expect(loaded).toMatchObject({
          hardState: { term: 3, vote: 'n2' },
          savedCommit: 40,
          checkpoint: checkpointAt(40, 1),
        })
        expect(outcome === 'cut' ? [0, index] : [index]).toContain(base.index)
        expect(await readAll(again, base.index + 1, 40)).toEqual(entries(base.index + 1, 40))
        expect(await inFiles()).toEqual(new Set(entries(base.index + 1, 40).map(nameOf)))
        expect(await readdir(world.directory)).not.toContain(ERASING_FILE)
      }
    }
    expect(bases).toEqual(new Set([0, index]))
  },
)

test('appends, removals and other erasures go on beside it', async () => {
  const log = await filled()
  const shortening: Promise<number>[] = []

  for (let index = 41; index <= 120; index++) {
    await log.append({
      ...NOTHING,
      entries: entries(index, index),
      checkpoint: checkpointAt(index - 1, 1),
    })
    if (index % 7 === 0) shortening.push(log.eraseThrough(index - 1), log.removeBefore(index - 20))
  }
  await Promise.all(shortening)
  await log.close()

  const again = world.open()
  expect((await again.load()).base.index).toBe(118)
  expect(await readAll(again, 119, 120)).toEqual(entries(119, 120))
})

test('a snapshot that arrives in the middle of it stays', async () => {
  const log = await filled()
  const held = new HeldReads('0000000002')
  world.files.heldReads = held
  const erased = log.eraseThrough(17)
  await held.met

  await log.append({
    ...NOTHING,
    base: true,
    checkpoint: checkpointAt(50, 2),
    entries: entries(51, 51, 2),
  })
  held.release()

  expect([await erased, await log.removeBefore(51)]).toEqual([51, 51])
  await log.close()
  expect((await world.open().load()).entries).toEqual(entries(51, 51, 2))
  expect(await inFiles()).toEqual(new Set(['<51 of 2>']))
})

test('a read that it overtakes gets no blank entry', async () => {
  const log = await filled()
  const held = new HeldReads('0000000002')
  world.files.heldReads = held
  const reading = log.read(17, 18, 1e6)
  await held.met
  world.files.heldReads = null

  await log.eraseThrough(17)
  held.release()

  expect(await reading).toBe('compacted')
})

test.each(['open', 'write', 'sync', 'rename'])(
  'after a failed %s, the log refuses all, and a start finds every entry',
  async (failing) => {
    const log = await filled()
    world.files.fail = (operation, path) => {
      if (operation === failing && path.endsWith(ERASING_FILE)) throw new Error('no room')
    }

    await expect(log.eraseThrough(17)).rejects.toThrow('no room')
    await expect(log.append({ ...NOTHING, entries: entries(41, 41) })).rejects.toThrow('no room')

    await world.files.kill()
    const again = world.open()
    await again.load()
    expect(await readAll(again, 1, 40)).toEqual(entries(1, 40))
  },
)

test('it gives a damaged head no new checksum', async () => {
  const log = await filled()
  const path = join(world.directory, (await readdir(world.directory)).sort()[1]!)
  const damaged = (await readFile(path, 'latin1')).replace('"node":"n1"', '"node":"n3"')
  await writeFile(path, damaged, 'latin1')

  await expect(log.eraseThrough(17)).rejects.toThrow(LogDamageError)
  expect(await readFile(path, 'latin1')).toBe(damaged)
})
