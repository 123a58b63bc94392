// Images of records: right at each checkpoint, whatever happened before, and never much larger than the records.

import { expect, test } from 'vitest'
import { Images } from '../../../node/machine/images.ts'
import { RecordStore } from '../../../node/machine/records/record-store.ts'
import fc from '../../properties.ts'
import { contentsOf, JournalStore } from './events/journal-store.ts'

/** Names that JSON must escape, and some that begin alike. */
const KEYS = ['a', 'a"', 'a",', 'a\\', 'ä\n', '1', '12']

const step = fc.oneof(
  {
    weight: 4,
    arbitrary: fc.tuple(fc.constant('put' as const), fc.constantFrom(...KEYS), fc.nat(9)),
  },
  { weight: 2, arbitrary: fc.tuple(fc.constant('delete' as const), fc.constantFrom(...KEYS)) },
  { weight: 1, arbitrary: fc.tuple(fc.constant('refuse' as const), fc.constantFrom(...KEYS)) },
  { weight: 2, arbitrary: fc.tuple(fc.constant('checkpoint' as const), fc.boolean()) },
  { weight: 1, arbitrary: fc.tuple(fc.constant('restart' as const)) },
  { weight: 1, arbitrary: fc.tuple(fc.constant('snapshot' as const), fc.boolean()) },
)

const newRecords = (): RecordStore => new RecordStore({ shelf: { bytesMax: 1_000_000 } })
const sorted = (lines: readonly string[]): string[] => lines.toSorted()

test('a start finds the records of its checkpoint, after any changes and restarts', async () => {
  await fc.assert(
    fc.property(fc.array(step, { maxLength: 60 }), async (steps) => {
      const store = new JournalStore()
      let images = new Images(store)
      let records = newRecords()
      let index = 0
      let recorded = { index: 0, lines: [] as string[] }
      for (const [what, ...given] of steps) {
        const shelf = records.of('shelf')
        index += 1
        if (what === 'put') shelf.put(given[0] as string, given[1])
        else if (what === 'delete') shelf.delete(given[0] as string)
        else if (what === 'refuse') {
          records.begin()
          shelf.delete(given[0] as string)
          shelf.put(given[0] as string, 'refused')
          records.undoChanges()
        } else if (what === 'checkpoint') {
          const lines = records.lines().map(String)
          await images.write(index, images.next(records))
          // If the log does not have the checkpoint, a start begins with an earlier one.
          if (given[0] as boolean) {
            recorded = { index, lines }
            await images.recorded(index)
          }
        } else if (what === 'snapshot') {
          // The records of this moment, from another node. If this node gets there by its own log,
          // it never restores them.
          const lines = records.lines().map(String)
          await images.install(index, lines)
          if (given[0] as boolean) {
            records.load(await images.read(index), 0)
            recorded = { index, lines }
            await images.recorded(index)
          }
        } else {
          images = new Images(store)
          const found = await images.read(recorded.index)
          expect(sorted(found)).toEqual(sorted(recorded.lines))
          await images.deleteAfter(recorded.index)
          records = newRecords()
          records.load(found, 0)
        }
      }
    }),
    { numRuns: 500 },
  )
})

test('an image has only the changes, and all images together stay small', async () => {
  const store = new JournalStore()
  const images = new Images(store)
  const records = newRecords()
  const shelf = records.of('shelf')
  const sizes: number[] = []
  const checkpoint = async (index: number): Promise<void> => {
    await images.write(index, images.next(records))
    await images.recorded(index)
    sizes.push((await contentsOf(store)).join('').length)
  }
  for (let key = 0; key < 100; key++) shelf.put(`k${key}`, 'v'.repeat(100))
  await checkpoint(1)
  const whole = sizes[0]!
  await checkpoint(2)
  expect(sizes[1]).toBe(whole)

  for (let index = 3; index < 500; index++) {
    shelf.put(`k${index % 100}`, 'w'.repeat(100))
    await checkpoint(index)
  }
  const rewritten = sizes.filter((size, place) => size < (sizes[place - 1] ?? 0))
  expect(Math.max(...sizes)).toBeLessThan(3 * whole)
  expect(rewritten.length).toBeGreaterThan(2)
  expect(rewritten.length).toBeLessThan(10)
})
