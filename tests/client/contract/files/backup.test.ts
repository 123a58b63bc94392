// The frames of a backup, and which files of its folder belong together.

import { crc32 } from 'node:zlib'
import { describe, expect, test } from 'vitest'
import { framesIn, type Label, sealFrame } from '../../../../client/contract/files/backup.ts'
import { Catalog } from '../../../../client/contract/files/backup-folder.ts'

const CONTENTS = ['', 'a', 'some more bytes', 'x'.repeat(300)]
const STREAM = Buffer.concat(
  CONTENTS.map((content, kind) => sealFrame(kind, Buffer.from(content), crc32)),
)

async function* inPieces(bytes: Uint8Array, size: number) {
  for (let at = 0; at < bytes.length; at += size) yield bytes.subarray(at, at + size)
}

async function contentsOf(source: AsyncIterable<Uint8Array>): Promise<string[]> {
  const contents: string[] = []
  for await (const { content } of framesIn(source, crc32)) {
    contents.push(Buffer.from(content).toString())
  }
  return contents
}

describe('the frames of a backup', () => {
  test.each([1, 2, 9, 10, 64, 1_000])('are found in pieces of %i bytes', async (size) => {
    expect(await contentsOf(inPieces(STREAM, size))).toEqual(CONTENTS)
  })

  test('are refused if any bit has changed, or if the end is missing', async () => {
    for (let at = 0; at < STREAM.length; at++) {
      const damaged = Buffer.from(STREAM)
      damaged[at]! ^= 1
      await expect(contentsOf(inPieces(damaged, 100)), `byte ${at}`).rejects.toThrow()
    }
    await expect(contentsOf(inPieces(STREAM.subarray(0, -1), 100))).rejects.toThrow('ends within')
  })
})

describe('the folder of backups', () => {
  const folder = (...names: (string | string[])[]) =>
    new Catalog({ names: names.flat(), checksumOf: crc32, read: () => inPieces(STREAM, 9) })
  const chainOf = (catalog: Catalog, place: number, events_id: string | null = null) => {
    const label = events_id === null ? null : ({ events_id } as Label)
    return catalog.chainOf(catalog.backups[place]!, label).map(({ name }) => name)
  }

  test('of format 1 has a chain of events for each position, whatever else is in it', () => {
    const catalog = folder(
      ...['state-7', 'events-8-20', 'state-20', 'events-1-7'],
      ...['events-1-9', 'events-9-8', 'events.new', 'notes.txt'],
    )

    expect(catalog.backups.map(({ position }) => position)).toEqual([20, 7])
    expect(chainOf(catalog, 0)).toEqual(['events-1-7', 'events-8-20'])
    expect(chainOf(catalog, 1)).toEqual(['events-1-7'])
  })

  test('gives each backup the files of its own run, also among others with the same events', () => {
    const own = ['events-1-7', 'events-8-9-aaaaaaaa', 'events-10-20-cccccccc-after-aaaaaaaa']
    const others = ['events-8-9', 'events-8-9-bbbbbbbb', 'events-10-20-dddddddd-after-bbbbbbbb']

    const catalog = folder(...others, ...own, 'state-20-31-1-cccccccc')

    expect(chainOf(catalog, 0, 'cccccccc')).toEqual(own)
  })

  test('orders backups by position, then by log index, then as they were written', () => {
    const names = [
      ...['state-10-99-1-00000000', 'state-9-100-2-00000000', 'state-9-100-1-ffffffff'],
      ...['state-9-98-3-ffffffff', 'state-9'],
    ]

    expect(folder(...names.toSorted()).backups.map(({ name }) => name)).toEqual(names)
  })

  test('names the file that is missing', () => {
    const catalog = folder('events-1-7', 'events-12-20', 'state-20')

    expect(() => chainOf(catalog, 0)).toThrow('events-…-11 is missing')
  })

  test('of ten years, with a backup each hour, is searched for an intact one in linear time', async () => {
    const hours = Array.from({ length: 87_600 }, (_, hour) => hour + 1)
    const names = hours.flatMap((hour) => [`events-${hour}-${hour}`, `state-${hour}`])

    expect(chainOf(folder(names), 0)).toHaveLength(hours.length)
    expect(await folder(names.slice(1)).lastIntact()).toBeNull()
  })
})
