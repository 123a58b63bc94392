// A log that was last written before the first start keeps that time when it is rotated. It is no history all the same.

import fs from 'node:fs'
import { gzipSync } from 'node:zlib'
import { describe, expect, test } from 'vitest'
import { dated, kill, machine, refusing, waiting } from './shipper.ts'

const WRITTEN_S = 1_700_000_000.25
const BACKLOG = ['a', 'b', 'c'].map((text) => dated(text))

function compress(file, to, seconds) {
  fs.writeFileSync(to, gzipSync(fs.readFileSync(file)))
  fs.utimesSync(to, seconds, seconds)
  fs.rmSync(file)
}

const ROTATIONS = {
  renamed: (file) => fs.renameSync(file, `${file}.1`),
  'renamed before its extension': (file) => fs.renameSync(file, file.replace(/log$/, '1.log')),
  'renamed to .old': (file) => fs.renameSync(file, `${file}.old`),
  compressed: (file) => compress(file, `${file}.1.gz`, WRITTEN_S),
  'compressed with whole seconds': (file) => compress(file, `${file}.1.gz`, Math.floor(WRITTEN_S)),
}

describe.each(Object.entries(ROTATIONS))('%s', (_, rotateOnly) => {
  function oldLog() {
    const world = machine()
    const { file, write, writeTo, tick } = world
    writeTo('app.log.9', dated('history'))
    fs.utimesSync(`${file}.9`, WRITTEN_S - 60, WRITTEN_S - 60)
    write(...BACKLOG)
    fs.utimesSync(file, WRITTEN_S, WRITTEN_S)
    const startedMs = tick()
    const follow = (options) =>
      world.publish({ isShip: true, startedMs, steps: waiting(8), ...options })
    function rotate() {
      compress(`${file}.9`, `${file}.10.gz`, WRITTEN_S - 60)
      rotateOnly(file)
      write(dated('next'))
    }
    return { ...world, follow, rotate }
  }

  test('after a first start that never reached the cluster', async () => {
    const { follow, rotate, lines } = oldLog()
    await follow({ through: { seen: refusing('unreachable') }, steps: [kill] })
    rotate()

    await follow()

    expect(lines()).toEqual([...BACKLOG, dated('next')])
  })

  test('while the first lookup waits for the cluster', async () => {
    const { follow, rotate, lines, cluster, file } = oldLog()
    const seen = (ids) => {
      if (fs.existsSync(`${file}.9`)) rotate()
      return cluster.seen(ids)
    }

    const { notes } = await follow({ through: { seen } })

    expect(notes).not.toContain('before it could be read')
    expect(lines()).toEqual([...BACKLOG, dated('next')])
  })

  test('after a stop in the middle of it', async () => {
    const { follow, rotate, lines, cluster } = oldLog()
    const publish = (event) =>
      cluster.stored.size === 0 ? cluster.publish(event) : refusing('unreachable')()
    await follow({ through: { publish } })
    expect(lines()).toEqual(BACKLOG.slice(0, 1))
    rotate()

    await follow()

    expect(lines()).toEqual([...BACKLOG, dated('next')])
  })

  test('after all of it is stored, nothing is stored again', async () => {
    const { follow, rotate, lines } = oldLog()
    await follow()
    rotate()

    const { errors } = await follow()

    expect(errors).toBe(0)
    expect(lines()).toEqual([...BACKLOG, dated('next')])
  })
})

test.each([
  ['app.log', 'app-2.log', {}],
  ['app.log', 'app-2.log', { paths: ['.'], exclude: ['app-2.log'] }],
  ['syslog', 'syslog-514', { paths: ['.'], exclude: ['syslog-514'] }],
])('beside %s, %s with the same time is not shipped: %j', async (log, other, options) => {
  const { writeTo, publish, at, tick, lines } = machine()
  for (const name of [log, other]) {
    writeTo(name, dated(name))
    fs.utimesSync(at(name), WRITTEN_S, WRITTEN_S)
  }
  const rotate = () => compress(at(other), at(`${other}.1.gz`), WRITTEN_S)

  await publish({ isShip: true, startedMs: tick(), steps: [rotate, ...waiting(8)], ...options })

  expect(lines()).toEqual([dated(log)])
})

describe('a log that goes while the first lookup waits for the cluster', () => {
  async function followed(rotate) {
    const { write, publish, cluster, file, at, lines } = machine()
    write(...BACKLOG)
    fs.mkdirSync(at('old'))
    let lookups = 0
    function seen(ids) {
      if (lookups++ === 0) {
        rotate(file, at)
        write(dated('next'))
      }
      return cluster.seen(ids)
    }
    const { told } = await publish({ isShip: true, steps: waiting(8), through: { seen } })
    return { told, lines: lines() }
  }

  test('is found under any name in its directory', async () => {
    const { told, lines } = await followed((file, at) => fs.renameSync(file, at('yesterday')))

    expect(lines).toEqual([...BACKLOG, dated('next')])
    expect(told).toEqual([])
  })

  test.each([
    ['moved away', (file, at) => fs.renameSync(file, at('old/app.log.1'))],
    ['deleted', (file) => fs.rmSync(file)],
    ['emptied', (file) => fs.truncateSync(file)],
  ])('is reported if it is %s', async (_, rotate) => {
    const { told } = await followed(rotate)

    expect(told).toEqual([expect.stringMatching(/app\.log was .* before it could be read/)])
  })
})
