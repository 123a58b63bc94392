// The reserve of a disk: when it counts as low, and when it has room again.

import { expect, test } from 'vitest'
import { DiskReserve, defaultReserve } from '../../../node/background/disk-space.ts'
import { spaceIn } from '../../../node/util/file-system.ts'

const GIB = 1024 ** 3

test('a disk is low below its reserve, and until twice the reserve is free', () => {
  const reserve = new DiskReserve(100)
  const looks = [500, 100, 99, 150, 199, 200, 100, 10].map((free) => {
    const changed = reserve.update(free)
    return `${free} ${reserve.isLow ? 'low' : 'ok'}${changed ? ' changed' : ''}`
  })

  expect(looks).toEqual([
    '500 ok',
    '100 ok',
    '99 low changed',
    '150 low',
    '199 low',
    '200 ok changed',
    '100 ok',
    '10 low changed',
  ])
})

test('free blocks are counted in their own unit, not in the one for reading and writing', () => {
  const blocks = { blocks: 1_000, bavail: 100, bsize: 1_048_576 }

  expect(spaceIn({ ...blocks, frsize: 4_096 })).toEqual({
    freeBytes: 409_600,
    sizeBytes: 4_096_000,
  })
})

test('without a reserve a disk is never low', () => {
  expect(new DiskReserve(0).update(0)).toBe(false)
})

test('by default the reserve is 5 % of the disk, at least 1 GiB, and at most a quarter of a small one', () => {
  expect(defaultReserve(100 * GIB)).toBe(5 * GIB)
  expect(defaultReserve(10 * GIB)).toBe(GIB)
  expect(defaultReserve(GIB)).toBe(GIB / 4)
})

test('a disk that becomes low during a step of packing has room again at its reserve', () => {
  const reserve = new DiskReserve(100)
  reserve.isPacking = true
  reserve.update(99)
  reserve.isPacking = false

  expect([reserve.update(101), reserve.isLow]).toEqual([true, false])
})

test('a disk that loses more than a step of packing can take needs twice its reserve', () => {
  const reserve = new DiskReserve(GIB)
  reserve.isPacking = true
  reserve.update(GIB - 1)
  reserve.update(GIB / 2)
  reserve.isPacking = false

  expect([reserve.update(GIB + 1), reserve.update(2 * GIB)]).toEqual([false, true])
})
