// The outbox as a file: what was promised survives a crash at any byte, torn ends are cut, damage is refused, and nobody
// else gets in.

import { execFile, spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdtemp, readdir, readFile, rm, stat, symlink, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { promisify } from 'node:util'
import { describe, expect, onTestFinished, test, vi } from 'vitest'
import { type EncodedEvent, encodeEvent } from '../../../../client/sdk/base/encode.ts'
import { systemDisk } from '../../../../client/sdk/outbox/disk.ts'
import { OutboxFile } from '../../../../client/sdk/outbox/file.ts'
import { HEADER, lineOf } from '../../../../client/sdk/outbox/lines.ts'
import { eventNumber } from '../world.ts'

const ROOT = path.resolve(import.meta.dirname, '../../../..')

async function freshPath(): Promise<string> {
  const directory = await mkdtemp(path.join(tmpdir(), 'sekali-outbox-'))
  onTestFinished(() => rm(directory, { recursive: true }))
  return path.join(directory, 'outbox')
}

const encoded = (...numbers: number[]): EncodedEvent[] =>
  numbers.map((number) => encodeEvent({ ...eventNumber(number), payload: { number } }, 0, String))

/** The real disk, with other methods for the files whose name has this end. */
const diskWith = (change, end = '') => ({
  ...systemDisk,
  async open(name) {
    const file = await systemDisk.open(name)
    return name.endsWith(end) ? Object.assign(Object.create(file), change(file)) : file
  },
})

async function keptIn(outbox: OutboxFile) {
  const kept = []
  for (let from = 0; Number.isFinite(from);) {
    const { events, next } = await outbox.read(from, 2, (number) => outbox.kept.has(number))
    kept.push(...events)
    from = next
  }
  return kept
}

async function opened(file: string, settings?) {
  const outbox = await OutboxFile.open(file, { blockBytes: 200, ...settings })
  if (outbox === null) throw Object.assign(new Error('in use'), { code: 'outbox_in_use' })
  const close = () => outbox.close()
  onTestFinished(() => close().catch(() => {}))
  const left = await keptIn(outbox)
  return { outbox, left, close, ids: left.map(({ json }) => JSON.parse(json).event_id) }
}

/** What a start on this content finds. */
async function recoveredFrom(content: Buffer | string, given?: string): Promise<string[]> {
  const file = given ?? (await freshPath())
  await writeFile(file, content)
  const disk = diskWith(() => ({ sync: async () => {} }))
  const { ids, close } = await opened(file, { disk })
  await close()
  return ids
}

describe('a start', () => {
  test('finds what was added and not removed, in order, as it was', async () => {
    const file = await freshPath()
    const first = await opened(file)
    const kept = await first.outbox.add(encoded(1, 2, 3))
    await first.outbox.add(encoded(4))
    first.outbox.remove([kept[1]!])
    await first.close()

    const second = await opened(file)

    expect(second.left.map(({ json }) => json)).toEqual(encoded(1, 3, 4).map(({ json }) => json))
  })

  test('finds numbers and keys that JavaScript cannot keep', async () => {
    const file = await freshPath()
    const first = await opened(file)
    const json =
      '{"topic":"a","event_id":"1","payload":{"id":9007199254740993,"__proto__":{"}":1e400}}}'
    const event = { topic: 'a', eventId: '1', json, bytes: json.length }
    await first.outbox.add([event, ...encoded(2), event])
    await first.close()

    const { left } = await opened(file)

    expect(left.map((kept) => kept.json)).toEqual([json, encoded(2)[0]!.json, json])
  })

  test('skips the entries that a file has twice, and numbers new events after all', async () => {
    const file = await freshPath()
    const entries = encoded(1, 2, 3, 4).map((event, place) => ({ ...event, number: place + 1 }))
    const lines = [lineOf(entries.slice(0, 3), []), lineOf(entries.slice(1), [2, 5])]
    await writeFile(file, Buffer.concat([HEADER, ...lines]))
    const first = await opened(file)
    await first.outbox.add(encoded(5))
    await first.close()

    expect((await opened(file)).ids).toEqual(['o-1', 'o-3', 'o-4', 'o-5'])
  })

  test('reads a line of megabytes in parts', async () => {
    const file = await freshPath()
    const json = JSON.stringify({ topic: 'a', event_id: '[1,{', payload: { s: 'é'.repeat(500) } })
    const entries = Array.from({ length: 5_000 }, (_, place) => ({ json, number: place + 1 }))
    await writeFile(file, Buffer.concat([HEADER, lineOf(entries, [])]))

    const { outbox, left } = await opened(file, { blockBytes: 65_536 })
    const part = await outbox.read(2_000, 5_000, () => true)

    expect(left).toEqual(entries)
    expect(part.events[0]!.number).toBe(2_000)
    expect(part.events.length).toBeLessThan(1_024)
  })

  test('keeps two copies of the same event apart', async () => {
    const file = await freshPath()
    const first = await opened(file)
    const [kept] = await first.outbox.add(encoded(1))
    await first.outbox.add(encoded(1))
    first.outbox.remove([kept!])
    await first.close()

    expect((await opened(file)).ids).toEqual(['o-1'])
  })

  test('makes the folder, and takes an empty file', async () => {
    const file = await freshPath()

    expect((await opened(path.join(file, 'deep', 'outbox'))).ids).toEqual([])
    expect(await recoveredFrom('')).toEqual([])
  })

  test('writes through a link to the file behind it', async () => {
    const file = await freshPath()
    const link = `${file}-link`
    await writeFile(file, '')
    await symlink(file, link)
    const first = await opened(link)
    await first.outbox.add(encoded(1))
    await first.close()

    expect((await opened(file)).ids).toEqual(['o-1'])
  })
})

describe('a crash', () => {
  test('at any byte leaves exactly what was promised before', async () => {
    const file = await freshPath()
    const { outbox } = await opened(file)
    /** Length of the file when a promise was given → what must be there from then on, until it is removed. */
    const promises: { bytes: number; ids: string[]; removed: string[] }[] = []
    let ids: string[] = []
    const promised = async (): Promise<void> => {
      promises.push({ bytes: (await readFile(file)).length, ids, removed: [] })
    }
    await promised()
    for (const number of [0, 2, 4, 6]) {
      const [first, second] = await outbox.add(encoded(number, number + 1))
      ids = [...ids, first!.eventId, second!.eventId]
      await promised()
      outbox.remove([first!])
      promises.at(-1)!.removed.push(first!.eventId)
      ids = ids.filter((id) => id !== first!.eventId)
    }
    const content = await readFile(file)
    const cut = await freshPath()

    for (let bytes = promises[0]!.bytes; bytes <= content.length; bytes += 1) {
      const before = promises.findLast((promise) => promise.bytes <= bytes)!
      const found = await recoveredFrom(content.subarray(0, bytes), cut)
      const allowed = [before.ids, before.ids.filter((id) => !before.removed.includes(id))]
      expect(allowed, `${bytes} bytes`).toContainEqual(found)
    }
  })

  test('that left zeros, or the wrong bytes, where the last line was to be: it is cut', async () => {
    const file = await freshPath()
    const { outbox } = await opened(file)
    await outbox.add(encoded(1))
    const promised = (await readFile(file)).length
    await outbox.add(encoded(2))
    const content = await readFile(file)

    const zeros = Buffer.from(content).fill(0, promised)
    const hole = Buffer.from(content).fill(0, promised + 20, promised + 30)

    expect(await recoveredFrom(zeros)).toEqual(['o-1'])
    expect(await recoveredFrom(hole)).toEqual(['o-1'])
  })

  test('while the file was replaced leaves the old one in force', async () => {
    const file = await freshPath()
    const first = await opened(file)
    await first.outbox.add(encoded(1))
    await first.close()
    await writeFile(`${file}.next`, 'sekali-outbox 1\n00000000 {"ad')

    expect((await opened(file)).ids).toEqual(['o-1'])
  })

  test('after a start that cut a torn end: what was added since is found', async () => {
    const file = await freshPath()
    const first = await opened(file)
    await first.outbox.add(encoded(1))
    await first.close()
    await writeFile(file, Buffer.concat([await readFile(file), Buffer.from('1234')]))
    const second = await opened(file)
    await second.outbox.add(encoded(2))
    await second.close()

    expect((await opened(file)).ids).toEqual(['o-1', 'o-2'])
  })
})

describe('refused, and left as it is', () => {
  test.each([
    ['a file that is something else', 'root:x:0:0:root:/root:/bin/sh\n'],
    ['an outbox of a later version', 'sekali-outbox 2\n'],
  ])('%s', async (_, content) => {
    const file = await freshPath()
    await writeFile(file, content)

    await expect(opened(file)).rejects.toMatchObject({ code: 'outbox_damaged' })
    expect(await readFile(file, 'utf8')).toBe(content)
    await expect(opened(file)).rejects.toMatchObject({ code: 'outbox_damaged' }) // and not locked
  })

  test('damage before the last line', async () => {
    const file = await freshPath()
    const first = await opened(file)
    for (const number of [1, 2, 3]) await first.outbox.add(encoded(number))
    await first.close()
    const content = await readFile(file)
    content[content.indexOf('o-2')]! ^= 1
    await writeFile(file, content)

    await expect(opened(file)).rejects.toThrow(/damaged at byte \d+/)
    expect(await readFile(file)).toEqual(content)
  })
})

describe('durability', () => {
  test('nothing is promised before the disk has it, and what waits shares one sync', async () => {
    const file = await freshPath()
    const syncs: (() => void)[] = []
    let isHolding = false
    const disk = diskWith(({ sync }) => ({
      sync: () =>
        isHolding ? new Promise((resolve) => syncs.push(() => resolve(sync()))) : sync(),
    }))
    const { outbox } = await opened(file, { disk })
    isHolding = true
    const promised: number[] = []
    const add = (number: number): Promise<unknown> =>
      outbox.add(encoded(number)).then(() => promised.push(number))

    const first = add(1)
    await until(() => syncs.length === 1)
    const others = [add(2), add(3)]
    expect(promised).toEqual([])
    syncs[0]!()
    await first
    await until(() => syncs.length === 2)
    expect(promised).toEqual([1])
    syncs[1]!()
    await Promise.all(others)

    expect(promised).toEqual([1, 2, 3])
    expect(syncs).toHaveLength(2)
    isHolding = false
  })

  test('a disk that refuses once is not trusted again', async () => {
    const file = await freshPath()
    let isBroken = false
    const disk = diskWith(({ sync }) => ({
      sync: () => (isBroken ? Promise.reject(new Error('EIO')) : sync()),
    }))
    const { outbox } = await opened(file, { disk })
    isBroken = true

    await expect(outbox.add(encoded(1))).rejects.toMatchObject({ code: 'outbox_failed' })
    isBroken = false
    await expect(outbox.add(encoded(2))).rejects.toMatchObject({ code: 'outbox_failed' })
  })

  test('a full disk still lets it open, be read and give its room back', async () => {
    const file = await freshPath()
    const first = await opened(file)
    const kept = await first.outbox.add(encoded(1, 2, 3))
    await first.close()
    const disk = diskWith(() => ({ append: () => Promise.reject(new Error('ENOSPC')) }))

    const { outbox, ids } = await opened(file, { disk })
    await outbox.remove(kept.slice(0, 1))
    expect(await keptIn(outbox)).toHaveLength(2)
    await outbox.remove(kept)

    expect(ids).toEqual(['o-1', 'o-2', 'o-3'])
    expect(await readFile(file)).toEqual(HEADER)
  })

  test('without room for a copy, the old file goes on', async () => {
    const file = await freshPath()
    await writeFile(file, HEADER)
    const disk = diskWith(() => ({ sync: () => Promise.reject(new Error('ENOSPC')) }), '.next')
    const { outbox, close } = await opened(file, { disk, compactBytesMin: 200 })
    await outbox.add(encoded(1_000))
    for (let number = 0; number < 20; number += 1) outbox.remove(await outbox.add(encoded(number)))
    await close()

    expect(await readdir(path.dirname(file))).toEqual(['outbox'])
    expect((await opened(file)).ids).toEqual(['o-1000'])
  })

  test('it takes no more than its limit, and again when there is room', async () => {
    const { outbox } = await opened(await freshPath(), { bytesMax: 150 })
    const kept = await outbox.add(encoded(1, 2))

    await expect(outbox.add(encoded(3))).rejects.toMatchObject({ code: 'outbox_full' })
    outbox.remove(kept)

    await outbox.add(encoded(3))
  })
})

test('the file is replaced when most of it is done, and loses nothing by it', async () => {
  const file = await freshPath()
  const { outbox, close } = await opened(file, { compactBytesMin: 500 })
  const [stays] = await outbox.add(encoded(1_000))
  let largest = 0
  for (let number = 0; number < 200; number += 1) {
    const kept = await outbox.add(encoded(number))
    largest = Math.max(largest, (await readFile(file)).length)
    outbox.remove(kept)
  }
  await close()

  expect(largest).toBeLessThan(1_000)
  expect((await readdir(path.dirname(file))).sort()).toEqual(['outbox'])
  expect((await opened(file)).ids).toEqual([stays!.eventId])
})

describe('another program', () => {
  test('deletes it before close(), which makes it anew', async () => {
    const file = await freshPath()
    const { outbox, close } = await opened(file)
    await outbox.add(encoded(1))

    await rm(file)
    await close()

    expect((await opened(file)).ids).toEqual(['o-1'])
  })

  test.each([
    ['deletes it', (file) => rm(file), ['o-1', 'o-2']],
    ['deletes its folder', (file) => rm(path.dirname(file), { recursive: true }), ['o-1', 'o-2']],
    ['empties it while it has no events', (file) => writeFile(file, ''), ['o-2']],
  ])('%s: the next write makes it anew', async (_, harm, ids) => {
    const file = await freshPath()
    const { outbox, close } = await opened(file)
    const kept = await outbox.add(encoded(1))
    if (!ids.includes('o-1')) await outbox.remove(kept)

    await harm(file)
    await outbox.add(encoded(2))
    await close()

    expect((await opened(file)).ids).toEqual(ids)
  })

  test.each(['', 'other'])(
    'puts %j in the place of events: nothing more is promised',
    async (text) => {
      const file = await freshPath()
      const { outbox } = await opened(file)
      await outbox.add(encoded(1))

      await writeFile(file, text)

      await expect(outbox.add(encoded(2))).rejects.toMatchObject({ code: 'outbox_failed' })
      expect(await readFile(file, 'utf8')).toBe(text)
    },
  )
})

describe('one at a time', () => {
  test('a worker of node:cluster keeps the lock while it stops gracefully', async () => {
    const file = await freshPath()
    const program = `${file}.mjs`
    await writeFile(
      program,
      `import cluster from 'node:cluster'
      import { OutboxFile } from '${path.join(ROOT, 'client/sdk/outbox/file.ts')}'
      const open = () => OutboxFile.open(${JSON.stringify(file)})
      if (cluster.isPrimary) {
        const worker = cluster.fork()
        worker.on('message', () => worker.disconnect())
        worker.on('disconnect', async () => {
          console.log((await open()) === null ? 'in use' : 'taken twice')
          worker.process.kill()
        })
      } else {
        globalThis.outbox = await open()
        setInterval(() => {}, 60_000)
        process.send('open')
      }`,
    )

    const { stdout } = await promisify(execFile)(process.execPath, [program])

    expect(stdout).toBe('in use\n')
  })

  test('a second client in the same process is refused, by whatever name', async () => {
    const file = await freshPath()
    const { close } = await opened(file)

    await expect(opened(file)).rejects.toMatchObject({ code: 'outbox_in_use' })
    await expect(opened(path.relative(process.cwd(), file))).rejects.toMatchObject({
      code: 'outbox_in_use',
    })
    await close()
    await opened(file)
  })

  test('of many that begin at once, one gets the file', async () => {
    const file = await freshPath()

    const begun = await Promise.allSettled(Array.from({ length: 8 }, () => opened(file)))

    const refused = begun.filter(({ status }) => status === 'rejected')
    expect(refused.map((one) => (one as PromiseRejectedResult).reason.code)).toEqual(
      Array(7).fill('outbox_in_use'),
    )
  })

  test('the lock stands beside the file, whatever the length of its path, and goes with it', async () => {
    const folder = path.join(await freshPath(), 'x'.repeat(200))
    const file = path.join(folder, 'outbox')
    const { close } = await opened(file)

    await expect(opened(file)).rejects.toMatchObject({ code: 'outbox_in_use' })
    const [lock] = (await readdir(folder)).filter((name) => name !== 'outbox')
    expect((await stat(path.join(folder, lock!))).isSocket()).toBe(true)
    await close()

    expect(await readdir(folder)).toEqual(['outbox'])
  })

  test('a second process is refused until the first is gone, even killed', async () => {
    const file = await freshPath()
    const code = `
      import { OutboxFile } from './client/sdk/outbox/file.ts'
      const outbox = await OutboxFile.open(${JSON.stringify(file)})
      const [event] = ${JSON.stringify(encoded(1))}
      await outbox.add([event])
      console.log('added')
      process.stdin.resume()`
    const child = spawn(process.execPath, ['--input-type=module', '--eval', code], { cwd: ROOT })
    onTestFinished(() => void child.kill('SIGKILL'))
    let told = ''
    child.stderr.on('data', (chunk) => {
      told += chunk
    })
    const [line] = await Promise.race([once(child.stdout, 'data'), once(child, 'exit')])
    expect(String(line), told).toBe('added\n')

    await expect(opened(file)).rejects.toMatchObject({ code: 'outbox_in_use' })
    child.kill('SIGKILL')
    await once(child, 'exit')

    expect((await opened(file)).ids).toEqual(['o-1'])
  })
})

function until(condition: () => boolean): Promise<void> {
  return vi.waitFor(() => expect(condition()).toBe(true), { timeout: 60_000, interval: 1 })
}
