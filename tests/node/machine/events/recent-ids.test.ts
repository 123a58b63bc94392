// The tables of ids in memory, compared with a Map.

import { expect, test } from 'vitest'
import { RecentIds } from '../../../../node/machine/events/recent-ids.ts'
import { hashed, KeyList } from '../../../../node/machine/formats/hashed-key.ts'
import fc from '../../../properties.ts'

/** With only a few hashes, most keys want the same place. */
const anyKey = fc
  .uint8Array({ maxLength: 4, max: 3 })
  .map((key) => ({ key, hash: -(key.length % 2) }))

test('it finds the last value of each key, as a Map does, also if their hashes are equal', async () =>
  await fc.assert(
    fc.property(
      fc.array(fc.tuple(anyKey, fc.uint8Array({ maxLength: 66 })), { size: 'large' }),
      (pairs) => {
        const recent = new RecentIds()
        const model = new Map<string, Uint8Array>()
        for (const [id, value] of pairs) {
          expect(recent.get(id)).toEqual(model.get(String(id.key)))
          recent.set(id, value)
          model.set(String(id.key), value)
        }
        for (const [id] of pairs) expect(recent.get(id)).toEqual(model.get(String(id.key)))
      },
    ),
  ))

test('it drops old ids, but only when it is told that they are stored', () => {
  const recent = new RecentIds(100)
  const ids = Array.from({ length: 300 }, (_, n) => hashed(Buffer.from(`id ${n}`)))
  const kept = () => ids.filter((id) => recent.get(id) !== undefined)

  for (const id of ids.slice(0, 200)) recent.set(id, Uint8Array.of(1))
  expect(kept()).toHaveLength(200)
  recent.trim()
  for (const id of ids.slice(200)) recent.set(id, Uint8Array.of(1))
  expect(kept()).toHaveLength(300)
  recent.trim()

  expect(kept()).toEqual(ids.slice(200))
})

test('a list gives equal keys the same number, and different keys different ones', async () =>
  await fc.assert(
    fc.property(fc.array(anyKey), (ids) => {
      const list = new KeyList()
      const different = [...new Set(ids.map(({ key }) => String(key)))]

      expect(ids.map((id) => list.numberOf(id))).toEqual(
        ids.map(({ key }) => different.indexOf(String(key))),
      )
    }),
  ))
