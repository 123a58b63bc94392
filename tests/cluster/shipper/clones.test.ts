// Machines from one image give their files the same inode numbers, so `--source` must keep equal first lines apart.

import fs from 'node:fs'
import { gzipSync } from 'node:zlib'
import { describe, expect, test } from 'vitest'
import { dated, machine, refusing } from './shipper.ts'

describe.each([true, false])('ship: %s', (isShip) => {
  /** The same file with a new state directory stands for the clone's file. */
  async function clone() {
    const world = machine()
    world.write(dated('started'))
    await world.publish({ isShip, source: 'original' })
    fs.rmSync(world.state, { recursive: true })
    const publish = (options) => world.publish({ isShip, source: 'clone', ...options })
    const failLookup = () =>
      expect(publish({ through: { get: refusing('unreachable') } })).rejects.toThrow('on purpose')
    const sources = () => world.events().map(({ source }) => source)
    return { ...world, publish, failLookup, sources }
  }

  test('a clone keeps its own ids although its first lookup has failed', async () => {
    const { publish, failLookup, sources } = await clone()
    await failLookup()

    await publish()
    await publish()

    expect(sources()).toEqual(['original', 'clone'])
  })

  test('the same holds if its file is compressed after that lookup', async () => {
    const { publish, failLookup, sources, file } = await clone()
    await failLookup()
    fs.writeFileSync(`${file}.1.gz`, gzipSync(fs.readFileSync(file)))
    fs.rmSync(file)

    await publish({ paths: ['app.log.1.gz'] })

    expect(sources()).toEqual(['original', 'clone'])
  })

  test("a clone's file is not stored again under another name", async () => {
    const { publish, write, lines, file, at } = await clone()
    write(dated('only on the clone'))
    await publish()
    fs.renameSync(file, at('other.log'))

    await publish({ paths: ['other.log'] })

    expect(lines()).toEqual(['started', 'started', 'only on the clone'].map((text) => dated(text)))
  })

  test('a machine that changes its source does not take itself for a clone', async () => {
    const { write, publish, file, at } = machine()
    write(dated('started'))
    await publish({ isShip, source: 'old' })
    fs.renameSync(file, at('other.log'))

    const { accepted } = await publish({ isShip, source: 'new', paths: ['other.log'] })

    expect(accepted).toBe(0)
  })
})
