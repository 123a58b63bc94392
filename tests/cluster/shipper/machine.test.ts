// One command for all logs of a machine, and several machines for one topic.

import fs from 'node:fs'
import { hostname } from 'node:os'
import { expect, test } from 'vitest'
import { Publisher } from '../../../cluster/commands/publish/publisher.ts'
import { Destination } from '../../../cluster/shipper/lines/destination.ts'
import { streamEvents } from '../../../cluster/shipper/lines/stream.ts'
import { dated, MapCluster, machine, refusing, waiting } from './shipper.ts'

test('files, folders and globs are published once each, with their file and their host', async () => {
  const { at, writeTo, publish, events } = machine()
  const names = ['a[1].log', 'deep/er/b.txt', 'x/c.log']
  for (const name of [...names, 'x/not.txt']) writeTo(name, 'same')
  fs.symlinkSync(at('x/c.log'), at('x/link.log'))

  const { errors } = await publish({ paths: ['a[1].log', 'deep', '**/*.log'] })

  expect(errors).toBe(0)
  expect(events().map(({ payload }) => payload)).toEqual(
    names.map((name) => ({ line: 'same', host: hostname(), file: at(name) })),
  )
})

test("a line's own host and file stay", async () => {
  const { file, write, publish, events } = machine()
  write('{"hostname":"db-1","file":"pay.go"}')

  await publish()

  expect(events()[0].payload).toEqual({
    line: expect.any(String),
    hostname: 'db-1',
    file: 'pay.go',
    resource: { file },
  })
})

test.each([undefined, waiting(12)].map((steps) => ({ steps })))(
  'a file that cannot be read is named once, and holds up no other',
  async ({ steps }) => {
    const { at, writeTo, publish, lines } = machine()
    writeTo('ambiguous.log', '03/04/2026 10:00:00 a')
    fs.writeFileSync(at('broken.gz'), Buffer.from([0x1f, 0x8b, 8]))
    writeTo('wtmp', 'tty1\0\0\0root\0\0\0\0'.repeat(9))
    writeTo('z.log', dated('fine'))

    const { failures, told } = await publish({ paths: ['.'], steps })

    expect(lines()).toEqual([dated('fine')])
    expect(told).toEqual([`${at('wtmp')} is not a text file, and is skipped`])
    expect(failures).toEqual([
      { place: at('ambiguous.log'), reason: expect.stringContaining('--time-format') },
      { place: at('broken.gz'), reason: expect.stringContaining('is damaged') },
    ])
    await publish({ paths: ['*.log'], format: '%d/%m/%Y %T' })
    expect(lines()).toHaveLength(2)
  },
)

test('a pattern without a file is an error, but a follower waits for one', async () => {
  const { writeTo, publish, lines } = machine()
  const paths = ['**/*.log', 'later.txt']

  expect((await publish({ paths })).failures).toMatchObject([
    { reason: 'matches no file' },
    { reason: 'cannot be read (ENOENT)' },
  ])
  await publish({
    paths,
    steps: [() => writeTo('new/a.log', 'a'), () => writeTo('later.txt', 'b'), ...waiting(3)],
  })

  expect(lines()).toEqual(['a', 'b'])
})

test('the path of a container gives its topic and its pod, unless its file has begun in the default topic', async () => {
  const { at, writeTo, publish, events } = machine()
  const [old, young] = ['0.log', '1.log'].map((name) => `pods/shop_cart-7d_0a1b/api/${name}`)
  for (const name of [old, young]) writeTo(name, '2026-03-04T10:00:00Z stdout F a')
  fs.mkdirSync(at('containers'))
  fs.symlinkSync(at(young), at(`containers/cart-7d_shop_api-${'f'.repeat(64)}.log`))

  await publish({ paths: [old], topic: 'logs' })
  await publish({ paths: ['containers'] })
  await publish({ paths: ['pods'] })

  const payload = { namespace: 'shop', pod: 'cart-7d', container: 'api' }
  expect(events()).toMatchObject([
    { topic: 'logs', payload },
    { topic: 'logs.api', payload },
  ])
})

test('a machine with the same inode number and another source keeps its lines', async () => {
  const { state, write, publish, events } = machine()
  write('started')

  for (const source of ['web-1', 'web-2', 'web-2', 'web-1']) {
    await publish({ source })
    fs.rmSync(state, { recursive: true })
  }

  expect(events().map(({ source }) => source)).toEqual(['web-1', 'web-2'])
})

async function pipe(sekali, source, fileId = null) {
  const stream = {
    ...{ name: 'standard input', id: null },
    async *text() {
      yield Buffer.from('backup failed\n')
    },
  }
  const destination = new Destination(
    { topic: null, source, fileId, sekali, tell() {} },
    undefined,
    false,
  )
  const publisher = new Publisher({ sekali, ledger: null, now: () => 0 })
  await publisher.run((await Array.fromAsync(streamEvents(stream, destination))).flat(), null)
  return publisher.tally
}

test('equal streams of several sources are each stored once', async () => {
  const cluster = new MapCluster()
  await pipe(cluster, 'of be81193', 'stdin')

  for (const _ of [1, 2])
    await Promise.all(['of be81193', 'web-1', 'web-2'].map((source) => pipe(cluster, source)))

  expect([...cluster.stored.values()].map(({ source }) => source)).toEqual([
    'of be81193',
    'web-1',
    'web-2',
  ])
})

test('a client that may not read is told to name its stream, which helps', async () => {
  const cluster = Object.assign(new MapCluster(), { seen: refusing('forbidden') })
  await pipe(cluster, 'web-1')

  expect((await pipe(cluster, 'web-2')).failures).toMatchObject([
    { reason: expect.stringContaining('--file-id') },
  ])
  expect(await pipe(cluster, 'web-2', 'web-2')).toMatchObject({ accepted: 1, errors: 0 })
})

test.each(['app', 'app/**/*.log'])(
  'a link to a folder is named, and the path %s reads it',
  async (own) => {
    const { at, writeTo, publish, lines } = machine()
    writeTo('../data/deep/a.log', 'a')
    fs.symlinkSync(at('../data'), at('app'))

    expect((await publish({ paths: ['**/*.log'] })).notes).toContain('a path of its own')
    await publish({ paths: [own] })

    expect(lines()).toEqual(['a'])
  },
)
