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

    await follow({ through: { seen } })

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
