// Machines from one image give their files the same inode numbers, so `--source` must keep equal first lines apart.

import fs from 'node:fs'
import { gzipSync } from 'node:zlib'
import { describe, expect, onTestFinished, test, vi } from 'vitest'
import { dated, MapCluster, machine, refusing } from './shipper.ts'

/** The ids of a client that may not read contain no source, like those of release 0.5. */
const WITHOUT_SOURCE = { isShip: false, through: { seen: refusing('forbidden') } }
const ALL_FORGOTTEN = { get: async () => null }

describe.each([true, false])('ship: %s', (isShip) => {
  /** The same file with a new state directory stands for the clone's file. */
  async function clone(original = { isShip }) {
    const world = machine()
    world.write(dated('started'))
    await world.publish({ source: 'original', ...original })
    const loseState = () => fs.rmSync(world.state, { recursive: true })
    loseState()
    const publish = (options) => world.publish({ isShip, source: 'clone', ...options })
    // The check of the rights, which asks for the id 0, still succeeds.
    const seen = (ids) =>
      ids[0].event_id === '0' ? world.cluster.seen(ids) : refusing('unreachable')()
    const failLookup = () => expect(publish({ through: { seen } })).rejects.toThrow('on purpose')
    const sources = () => world.events().map(({ source }) => source)
    return { ...world, publish, failLookup, loseState, sources }
  }

  describe.each([
    ['with', { isShip: true }],
    ['without', WITHOUT_SOURCE],
  ])('the original has ids %s its source', (_, original) => {
    test('a clone keeps its own ids although its first lookup has failed', async () => {
      const { publish, failLookup, sources } = await clone(original)
      await failLookup()

      await publish()
      await publish()

      expect(sources()).toEqual(['original', 'clone'])
    })

    test('the same holds if its file is compressed after that lookup', async () => {
      const { publish, failLookup, sources, file } = await clone(original)
      await failLookup()
      fs.writeFileSync(`${file}.1.gz`, gzipSync(fs.readFileSync(file)))
      fs.rmSync(file)

      await publish({ paths: ['app.log.1.gz'] })

      expect(sources()).toEqual(['original', 'clone'])
    })

    test.each([true, false])(
      "a clone's moved file is not stored again when the first lines are forgotten; with its state: %s",
      async (hasState) => {
        const { publish, write, loseState, sources, file, at } = await clone(original)
        write(dated('only on the clone'))
        await publish()
        fs.renameSync(file, at('other.log'))
        if (!hasState) loseState()

        await publish({ paths: ['other.log'], through: ALL_FORGOTTEN })

        expect(sources()).toEqual(['original', 'clone', 'clone'])
      },
    )

    test.each([{}, ALL_FORGOTTEN])(
      'the original goes on without its state (%#)',
      async (through) => {
        const { publish, write, lines } = await clone(original)
        write(dated('later'))

        await publish({ source: 'original', through })

        expect(lines()).toEqual([dated('started'), dated('later')])
      },
    )
  })

  test.runIf(isShip)(
    "a clone stores its first lines although the original's are forgotten",
    async () => {
      const { publish, sources } = await clone()

      await publish({ through: ALL_FORGOTTEN })

      expect(sources()).toEqual(['original', 'clone'])
    },
  )

  test.runIf(isShip)(
    'two clones that look up at the same moment keep their lines apart',
    async () => {
      const { publish, sources } = await clone()

      await publish({ through: { seen: new MapCluster().seen } })

      expect(sources()).toEqual(['original', 'clone'])
    },
  )

  test.each(['web', 'other', ''])(
    'a copy is known after its entry has expired, by "%s"',
    async (source) => {
      const { write, publish, file, state } = machine()
      write(dated('started'))
      await publish({ isShip, source: 'web' })
      fs.writeFileSync(`${file}.1.gz`, gzipSync(fs.readFileSync(file)))
      fs.rmSync(file)
      for (const folder of ['files', 'first-lines'])
        fs.rmSync(`${state}/sekali/published/${folder}`, { recursive: true })

      const { accepted } = await publish({ isShip, source, paths: ['app.log.1.gz'] })

      expect(accepted).toBe(0)
    },
  )

  test('two clones whose logs are emptied in the same millisecond keep their lines apart', async () => {
    const { write, publish, file, state, events } = machine()
    const now = vi.spyOn(Date, 'now').mockReturnValue(Date.now())
    onTestFinished(() => now.mockRestore())

    for (const source of ['original', 'clone']) {
      fs.rmSync(state, { recursive: true, force: true })
      write('banner', `only on ${source}`)
      await publish({ isShip, source })
      fs.truncateSync(file)
      write('banner')
      await publish({ isShip, source })
      fs.truncateSync(file)
    }

    const banners = events().filter(({ payload }) => payload.line === 'banner')
    expect(banners.map(({ source }) => source)).toEqual(['original', 'original', 'clone', 'clone'])
  })

  test('a file is known after a lost state, a failed lookup and its compression', async () => {
    const { publish, failLookup, sources, file } = await clone({ isShip, source: 'clone' })
    await failLookup()
    fs.writeFileSync(`${file}.1.gz`, gzipSync(fs.readFileSync(file)))
    fs.rmSync(file)

    await publish({ paths: ['app.log.1.gz'] })

    expect(sources()).toEqual(['clone'])
  })

  test('a file keeps the ids with which it has begun in each topic', async () => {
    const { publish } = await clone({ ...WITHOUT_SOURCE, source: 'clone' })
    await publish({ isShip: true, topic: 'other' })

    const { accepted } = await publish()

    expect(accepted).toBe(0)
  })

  test.each([
    ['has no source', '', {}],
    ['is erased', 'clone', ALL_FORGOTTEN],
  ])('the same holds if its first line %s', async (_, source, through) => {
    const { publish } = await clone({ ...WITHOUT_SOURCE, source })
    await publish({ isShip: true, topic: 'other' })

    const { accepted } = await publish({ source, through })

    expect(accepted).toBe(0)
  })

  test('the file of a pod stays in the default topic', async () => {
    const { writeTo, publish } = machine()
    const paths = ['pods/shop_web-1_uid/app/0.log']
    writeTo(paths[0], dated('started'))
    await publish({ isShip, source: 'web', paths, topic: 'logs' })

    const { accepted } = await publish({ isShip, source: 'web', paths })

    expect(accepted).toBe(0)
  })

  test.each([
    ['old', 'new'],
    ['old', ''],
    ['', 'new'],
  ])('a machine may change its source from "%s" to "%s"', async (before, source) => {
    const { write, publish, file, at } = machine()
    write(dated('started'))
    await publish({ isShip, source: before })
    fs.renameSync(file, at('other.log'))

    const { accepted } = await publish({ isShip, source, paths: ['other.log'] })

    expect(accepted).toBe(0)
  })
})

test('`publish` gives a new file the ids of its inode number, as its releases do', async () => {
  const { write, publish, file } = machine()
  write(dated('started'))
  await publish({ source: 'web' })

  const { accepted } = await publish({ source: 'web', fileId: String(fs.statSync(file).ino) })

  expect(accepted).toBe(0)
})

test('`publish --source` of bare lines works with nodes that have no lookups', async () => {
  const { write, publish } = machine()
  write('started')
  const through = { seen: refusing('not_found') }

  const { accepted } = await publish({ source: 'web', parse: false, through })

  expect(accepted).toBe(1)
})
