// Single runs, expiring ids, restores, edits and a lost state: each line is stored once, or its file is named.

import fs from 'node:fs'
import { gzipSync } from 'node:zlib'
import { describe, expect, test } from 'vitest'
import { asOfRelease, machine, refusing, textOf, waiting } from './shipper.ts'

const LINES = Array.from(
  { length: 120 },
  (_, n) => `${new Date(1.77e12 + 1e3 * n).toISOString()} INFO paid`,
)
const [A, B, C, D] = LINES

function shipper(usual = {}) {
  const world = machine()
  const ship = (options = {}) =>
    world.publish({ isShip: true, startedMs: world.tick(), ...usual, ...options })
  function compress() {
    fs.writeFileSync(`${world.file}.1.gz`, gzipSync(fs.readFileSync(world.file)))
    fs.truncateSync(world.file)
  }
  return { ...world, ship, compress }
}

describe('a single run', () => {
  test.each([
    ['app.log', fs.renameSync],
    ['*.log', fs.copyFileSync],
  ])('of %s reads the rest of a rotated file, although the log is empty', async (path, rotate) => {
    const { file, write, ship, lines } = shipper({ paths: [path] })
    write(A)
    await ship()
    write(B)
    rotate(file, `${file}.1`)
    fs.writeFileSync(file, '')

    expect(await ship()).toMatchObject({ errors: 0, told: [] })
    expect(lines()).toEqual([A, B])
  })

  test('keeps the order of more rotated files than it opens at once', async () => {
    const { writeTo, ship, lines } = shipper({ paths: ['.'] })
    for (let age = 34; age >= 0; age--) writeTo(age ? `app.log.${age}` : 'app.log', LINES[34 - age])

    await ship()

    expect(lines()).toEqual(LINES.slice(0, 35))
  })

  test('names a rotated file that it cannot read, and goes on', async () => {
    const { file, write, ship } = shipper({ startedMs: 0 })
    write(A)
    fs.writeFileSync(`${file}.1.gz`, gzipSync(B).subarray(0, 12))

    expect(await ship()).toMatchObject({
      accepted: 1,
      told: [expect.stringContaining('1.gz is damaged')],
    })
  })

  test('reports half a first line, and stores it when it is whole', async () => {
    const { file, write, ship, lines } = shipper()
    fs.writeFileSync(file, A)
    expect((await ship()).failures).toMatchObject([{ place: 'line 1' }])
    write(' twice')

    expect(await ship()).toMatchObject({ errors: 0, told: [] })
    expect(lines()).toEqual([`${A} twice`])
  })

  test('says nothing of new dated files, of old archives, or of a quiet log that is deleted', async () => {
    const { file, write, writeTo, ship, tick } = shipper({ paths: ['*.log'] })
    write(A)
    fs.writeFileSync(`${file}.1.gz`, gzipSync(B))
    for (const old of [file, `${file}.1.gz`]) fs.utimesSync(old, 1e9, 1e9)
    expect((await ship()).notes).toContain('before the first start')
    expect((await ship()).told).toEqual([])
    fs.rmSync(file)
    tick()
    writeTo('build-42.log', C)

    expect((await ship({ paths: ['build-42.log'] })).told).toEqual([])
    expect(await ship()).toMatchObject({ errors: 0, told: [] })
  })

  test('names a quiet log that another file has replaced', async () => {
    const { file, at, write, ship } = shipper()
    write(A)
    fs.utimesSync(file, 1e9, 1e9)
    await ship()
    write(B)
    fs.renameSync(file, at('../app.log.1'))
    write(C)

    expect((await ship()).notes).toMatch(/last lines may be missing.*was edited or replaced/s)
  })

  test('brings back no expired line behind a first one that was stored again', async () => {
    const { cluster, write, ship, lines } = shipper()
    write(A, B, C)
    await ship()
    const [first] = cluster.expire(2)
    await cluster.publish({ ...first, payload: JSON.parse(first.payload.json) })

    await ship()

    expect(lines()).toEqual([C, A])
  })

  test('with a --file-id reads no other file, and leaves no state', async () => {
    const { state, write, writeTo, ship, lines } = shipper({ startedMs: 0 })
    write(A)
    writeTo('app.log.1', B)

    await ship({ fileId: 'app' })

    expect([lines(), fs.existsSync(state)]).toEqual([[A], false])
  })
})

describe('a single run of publish', () => {
  test('reads no rotated file, and tells nothing about one', async () => {
    const { file, write, writeTo, ship, lines } = shipper({ isShip: false })
    write(A)
    await ship()
    write(B)
    fs.renameSync(file, `${file}.1`)
    writeTo('app-2.log', C)
    write(D)

    expect(await ship()).toMatchObject({ errors: 0, told: [] })
    expect(lines()).toEqual([A, D])
  })

  test('reads a file that has another hard link', async () => {
    const { file, write, ship, lines } = shipper({ isShip: false })
    write(A)
    fs.linkSync(file, `${file}.1`)

    await ship()

    expect(lines()).toEqual([A])
  })

  test('stores expired lines again, and leaves half a line of an old rotated file', async () => {
    const { cluster, file, ship, lines } = shipper({ isShip: false, paths: ['app.log.1'] })
    fs.writeFileSync(`${file}.1`, `${B}\n${C}`)
    fs.utimesSync(`${file}.1`, 1e9, 1e9)
    await ship()
    cluster.expire()

    expect(await ship()).toMatchObject({ errors: 1 })
    expect(lines()).toEqual([B])
  })

  test('reads only the present target of a link', async () => {
    const { file, at, writeTo, ship, lines } = shipper({ isShip: false })
    for (const [day, line] of [A, B, C].entries()) writeTo(`day-${day}.log`, line)
    for (const target of ['day-0.log', 'day-2.log']) {
      fs.rmSync(file, { force: true })
      fs.symlinkSync(at(target), file)
      await ship()
    }

    expect(lines()).toEqual([A, C])
  })

  test('does not keep a follower from sending the file to a wiped cluster', async () => {
    const { cluster, write, ship, lines } = shipper({ isShip: false, parse: false })
    write(A)
    await ship({ complete: true })
    cluster.stored.clear()

    await ship({ isShip: true, parse: true, steps: waiting(2) })

    expect(lines()).toEqual([A])
  })
})

describe.each([
  ['a single run', undefined],
  ['a follower', waiting(6)],
])('%s', (_, steps) => {
  test.each([2, 3])('brings back none of %i expired lines', async (count) => {
    const { cluster, write, ship } = shipper({ steps })
    write(A, B, C)
    await ship()
    cluster.expire(count)
    write(D)

    expect(await ship()).toMatchObject({ accepted: 1, told: [] })
  })

  test.each([true, false])(
    'brings back no expired archive of a release (from a single run: %s)',
    async (isSingleRun) => {
      const { cluster, file, state, write, ship, compress, lines } = shipper({ steps })
      write(A, B)
      await ship()
      compress()
      write(C)
      if (!isSingleRun) await ship()
      asOfRelease(state, { isSingleRun })
      cluster.expire(2)

      expect((await ship()).notes).toContain(`${file}.1.gz was sent before`)
      expect(lines()).toEqual([C])
    },
  )

  test('resumes an expired log at the checkpoint of a release, and says so', async () => {
    const { cluster, file, state, write, ship, lines } = shipper({ steps })
    write(A, B)
    await ship()
    asOfRelease(state)
    cluster.expire()
    write(C)

    expect((await ship()).notes).toContain(`${file} is resumed at its checkpoint`)
    expect(lines()).toEqual([C])
  })

  test('brings back no expired line of a file that was moved', async () => {
    const { cluster, file, at, write, ship } = shipper({ steps, paths: ['.'] })
    write(A, B)
    await ship()
    cluster.expire()
    fs.renameSync(file, at('other.log'))

    expect(await ship()).toMatchObject({ accepted: 0, told: [] })
  })

  test('adds the rotated lines that a restore has lost, also after a failed try', async () => {
    const { cluster, write, ship, compress, lines } = shipper({ steps })
    write(A, B, C)
    await ship()
    compress()
    await ship()
    cluster.restore(1)
    const publish = (event) =>
      JSON.stringify(event).includes(B) ? refusing('no_leader')() : cluster.publish(event)
    expect(await ship({ through: { publish } })).toMatchObject({ errors: 1 })

    await ship()

    expect(lines()).toEqual([A, C, B])
  })

  test.each([50, 110])('names a log from which line %i was removed', async (number) => {
    const { file, write, ship } = shipper({ steps })
    write(...LINES)
    await ship()
    fs.writeFileSync(`${file}~`, textOf(LINES.toSpliced(number, 1)))
    fs.renameSync(`${file}~`, file)

    expect((await ship()).notes).toContain(`${file} was edited`)
  })

  test('names a rotated file that is older than its state, unless the topic is new', async () => {
    const { file, state, write, ship, compress } = shipper({ steps, paths: ['.'] })
    write(A, B)
    compress()
    write(C)
    expect((await ship()).told).toEqual([])
    fs.rmSync(state, { recursive: true })

    expect((await ship()).notes).toContain(`${file}.1.gz looks rotated`)
  })
})

test('a follower that runs through a restore adds what was lost', async () => {
  const { cluster, write, ship, lines } = shipper()
  write(A, B)

  await ship({ steps: [...waiting(12), () => cluster.restore(1), () => write(C), ...waiting(62)] })

  expect(lines()).toEqual([A, C, B])
})

test('a followed log that is moved out of reach is read to its end, and is not called edited', async () => {
  const { file, at, write, ship, lines } = shipper()
  write(A)
  const rotate = () => {
    write(B)
    fs.renameSync(file, at('../app.log.1'))
    write(C)
  }

  const { told } = await ship({ steps: [rotate, ...waiting(70)] })

  expect([lines(), told]).toEqual([[A, B, C], []])
})
