// A copy has the id of its original, and must keep it wherever it is moved.

import fs from 'node:fs'
import { gzipSync } from 'node:zlib'
import { describe, expect, test } from 'vitest'
import { dated, machine, waiting } from './shipper.ts'

describe.each([
  ['app.log.1.gz', 'with', dated],
  ['app.log.1.gz', 'without', String],
  ['app.log.1', 'with', dated],
  ['app.log.1', 'without', String],
])('%s, %s times', (copy, _, lineOf) => {
  const ALL = ['a', 'b', 'next'].map((text) => lineOf(text))

  function oneLog() {
    const world = machine()
    const { at, writeTo, tick } = world
    writeTo('web/app.log', ...ALL.slice(0, 2))
    fs.mkdirSync(at('archive'))
    function rotate() {
      tick()
      const content = fs.readFileSync(at('web/app.log'))
      fs.writeFileSync(at(`web/${copy}`), copy.endsWith('.gz') ? gzipSync(content) : content)
      fs.truncateSync(at('web/app.log'))
      writeTo('web/app.log', ALL[2])
    }
    const move = (from, to) => () => fs.renameSync(at(from), at(to))
    const ship = (steps) => world.publish({ isShip: true, paths: ['.'], steps })
    const changes = [
      rotate,
      move(`web/${copy}`, `archive/${copy}`),
      move('archive', 'attic'),
      move(`attic/${copy}`, `web/${copy}`),
    ]
    return { ...world, ship, changes }
  }

  test('while it is followed', async () => {
    const { ship, changes, lines } = oneLog()

    const { notes } = await ship(changes.flatMap((change) => [change, ...waiting(15)]))

    expect(lines()).toEqual(ALL)
    expect(notes).not.toContain('moved or deleted')
  })

  test('between single runs', async () => {
    const { ship, changes, lines } = oneLog()
    await ship()

    for (const change of changes) {
      change()
      await ship()
    }

    expect(lines()).toEqual(ALL)
  })
})
