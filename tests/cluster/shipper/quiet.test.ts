// Files that have long been quiet: they hold no descriptor, keep back no line, and may change at any time.

import fs from 'node:fs'
import { gzipSync } from 'node:zlib'
import { expect, onTestFinished, test, vi } from 'vitest'
import { Shipment } from '../../../cluster/shipper/files/shipment.ts'
import { dated, machine, refusing, ship, textOf, waiting } from './shipper.ts'

const [A, B, C] = ['a', 'b', 'c'].map((text) => dated(text))

function age(file, hours = 2) {
  const then = new Date(Date.now() - hours * 3_600_000)
  fs.utimesSync(file, then, then)
}

function watchOpenFiles() {
  const spies = ['next', 'close'].map((name) => vi.spyOn(Shipment.prototype, name))
  onTestFinished(() => vi.restoreAllMocks())
  return () => new Set(spies[0].mock.contexts).size - spies[1].mock.calls.length
}

test.each(['run-N/task.log', 'task-N.log'])(
  'old files such as %s are closed, and opened when they grow',
  async (pattern) => {
    const { at, writeTo, publish, lines } = machine()
    const open = watchOpenFiles()
    const nameOf = (number) => pattern.replace('N', number)
    for (let number = 0; number < 40; number++) {
      writeTo(nameOf(number), dated(number))
      age(at(nameOf(number)), 2 + number)
    }
    const change = () => {
      expect([open(), lines().length]).toEqual([0, 40])
      writeTo(nameOf(7), A)
      writeTo(nameOf(37), B)
      writeTo(nameOf(40), C)
    }

    const { told } = await publish({ paths: ['.'], steps: [...waiting(4), change, ...waiting(5)] })

    expect([lines().slice(40).sort(), told]).toEqual([[A, B, C], []])
  },
)

test.each(
  Object.entries({
    renamed: (file) => fs.renameSync(file, `${file}.1`),
    'compressed and emptied': (file) => {
      fs.writeFileSync(`${file}.1.gz`, gzipSync(fs.readFileSync(file)))
      fs.truncateSync(file)
    },
  }),
)('a closed log is written and %s between two polls', async (_, rotate) => {
  const { file, write, publish, lines } = machine()
  write(A)
  age(file)
  const change = () => {
    write(B)
    rotate(file)
    write(C)
  }

  const { told } = await publish({ steps: [...waiting(3), change, ...waiting(9)] })

  expect([lines().sort(), told]).toEqual([[A, B, C], []])
})

test.each([
  [2, 1],
  [48, 0],
])('a closed file that is deleted after %i hours gives %i notes', async (hours, notes) => {
  const { file, write, publish } = machine()
  write(A)
  age(file, hours)

  const { told } = await publish({ steps: [...waiting(3), () => fs.rmSync(file), ...waiting(9)] })

  expect(told).toHaveLength(notes)
})

test('an old file is sent again after a failure, and to a restored cluster', async () => {
  const { cluster, file, write, publish, lines } = machine()
  write(A)
  age(file)
  const failsOnce = vi
    .fn((event) => cluster.publish(event))
    .mockImplementationOnce(refusing('no_leader'))

  await publish({ through: { publish: failsOnce }, steps: waiting(70) })
  expect(lines()).toEqual([A])
  cluster.stored.clear()
  await publish({ steps: waiting(2) })
  expect(lines()).toEqual([A])
})

test.each([
  ['app.log', 1],
  ['app.log.1', 1],
  ['app.log', 0],
])(
  'an idle follower sends the closed %s again to another cluster, which has %i of its lines',
  async (name, kept) => {
    const { cluster, at, writeTo, lines } = machine()
    writeTo(name, A, B)
    age(at(name))
    // As a real client, it learns the history only from responses.
    const client = { history: cluster.history }
    for (const call of ['publish', 'seen', 'get', 'eventsPages'])
      client[call] = (...given) => {
        client.history = cluster.history
        return cluster[call](...given)
      }
    const restore = () => {
      expect(lines()).toEqual([A, B])
      cluster.restore(kept)
    }

    await ship(client, [at('.')], { steps: [...waiting(15), restore, ...waiting(62)] })

    expect(lines()).toEqual([A, B])
  },
)

test.each([[[]], [[A]]])(
  'a line without a newline behind %j is named, and stored after five minutes',
  async (before) => {
    const { file, write, publish, lines } = machine()
    fs.writeFileSync(file, textOf(before) + B)

    expect((await publish({ steps: waiting(9) })).notes).toContain(
      `${file} ends in a line without a newline`,
    )
    expect(lines()).toEqual(before)
    await publish({ steps: waiting(310) })
    expect(lines()).toEqual([...before, B])
    await publish({ steps: [...waiting(310), () => write(' and more', C), ...waiting(9)] })
    expect(lines()).toEqual([...before, B, `${B} and more`, C])
  },
)

test.each(['\n', ''])('a closed log that ends in %j brings back no expired line', async (end) => {
  const { cluster, file, publish, lines } = machine()
  fs.writeFileSync(file, `${A}\n${B}${end}`)
  age(file)
  const expire = () => {
    expect(lines()).toEqual([A, B])
    cluster.stored.clear()
    fs.appendFileSync(file, `${end ? '' : '\n'}${C}\n`)
  }

  await publish({ steps: [...waiting(3), expire, ...waiting(5)] })

  expect(lines()).toEqual([C])
})

test('Caddy rotates and compresses twice while nobody follows', async () => {
  const { at, file, write, publish, lines, tick } = machine()
  write(A)
  await publish({ paths: ['*.log'], steps: [] })

  for (const [line, suffix] of [
    [B, '10-00-00.000-size'],
    [C, '11-00-00.000-time'],
  ]) {
    write(line)
    tick()
    fs.writeFileSync(at(`app-2026-03-04T${suffix}.log.gz`), gzipSync(fs.readFileSync(file)))
    fs.rmSync(file)
  }
  write(dated('d'))
  const { told } = await publish({ paths: ['*.log'], steps: waiting(9) })

  expect([lines().sort(), told]).toEqual([[A, B, C, dated('d')], []])
})

test('a star enters a linked folder, as in a shell', async () => {
  const { at, writeTo, publish, lines } = machine()
  writeTo('../data/a.log', A)
  fs.symlinkSync(at('../data'), at('app'))

  await publish({ paths: ['*/*.{log,txt}'] })

  expect(lines()).toEqual([A])
})
