// A followed log is rotated, copied, compressed and padded, and each line is still in exactly one event.

import fs from 'node:fs'
import path from 'node:path'
import { gzipSync } from 'node:zlib'
import { describe, expect, test, vi } from 'vitest'
import { nameFor } from '../../../cluster/shipper/files/state-files.ts'
import { dated, idle, kill, machine, refusing, textOf, waiting } from './shipper.ts'

const copyTruncate = (file, copy = `${file}.1`) => {
  fs.copyFileSync(file, copy)
  fs.truncateSync(file)
}
const compress = (file) => {
  fs.writeFileSync(`${file}.gz`, gzipSync(fs.readFileSync(file)))
  fs.rmSync(file)
}
const ROTATIONS = {
  renamed: (file) => fs.renameSync(file, `${file}.1`),
  'renamed freely': (file) => fs.renameSync(file, path.join(file, '../archive')),
  'copied and emptied': copyTruncate,
  'copied to app.1.log and emptied': (file) => copyTruncate(file, file.replace(/log$/, '1.log')),
  'compressed by the kubelet'(file) {
    fs.renameSync(file, `${file}.20260304-101010`)
    compress(`${file}.20260304-101010`)
  },
  'copied, emptied and compressed'(file) {
    copyTruncate(file)
    compress(`${file}.1`)
  },
}

describe.each(Object.entries(ROTATIONS))('a log that is %s', (_, rotate) => {
  test.each(['followed', 'stopped', 'killed'])(
    'while it is %s loses and doubles no line',
    async (how) => {
      const { file, write, publish, lines, tick } = machine()
      const change = () => {
        write('unread')
        tick()
        rotate(file)
        write('banner', 'next')
      }
      write('banner', 'read')

      await publish({
        steps: { followed: [idle, change, idle], stopped: [], killed: [idle, kill] }[how],
      })
      if (how !== 'followed') change()
      const { notes } = await publish({ steps: waiting(3) })

      expect(lines()).toEqual(['banner', 'read', 'unread', 'banner', 'next'])
      expect(notes).not.toContain('missing')
    },
  )
})

test('files that were rotated while nobody followed are published first, and no other file is', async () => {
  const { file, write, writeTo, publish, lines, tick } = machine()
  writeTo('app.log.9', dated('history'))
  const startedMs = tick()
  write(dated('a'))
  const first = await publish({ steps: [], startedMs })
  write('\tb')
  fs.renameSync(file, `${file}.2`)
  writeTo('app.log.1', dated('c'))
  for (const other of ['app.log.bak', 'app-2.log', 'apple.log.1']) writeTo(other, 'other')
  compress(`${file}.9`)
  write(dated('d'))

  const second = await publish({ steps: waiting(3), startedMs: tick() })
  expect(second.notes).toContain('app-2.log is not published')
  expect(lines()).toEqual([dated('a'), '\tb', dated('c'), dated('d')])

  expect(first.notes).toContain("name them, as in 'app.log.*'")
  await publish({ paths: ['app.log.[0-9]*'] })
  expect(lines().slice(4)).toEqual([dated('history')])
})

test('an old worker may write to the renamed file at any time, also half a line at once', async () => {
  const { file, write, publish, lines } = machine()
  const late = (text) => () => fs.appendFileSync(`${file}.1`, text)
  const rotate = () => {
    fs.renameSync(file, `${file}.1`)
    write()
  }
  write('a')

  await publish({
    steps: [
      rotate,
      late('ha'),
      ...waiting(9),
      late('lf\n'),
      () => write('b'),
      ...waiting(9),
      late('c\nend'),
      ...waiting(9),
    ],
  })

  expect(lines()).toEqual(['a', 'half', 'b', 'c', 'end'])
})

test('a half line is published when its file is emptied, unless a copy has all of it', async () => {
  const { file, publish, lines } = machine()
  const append = (text) => () => fs.appendFileSync(file, text)
  append('a\nha')()

  await publish({
    steps: [
      () => [append('lf\n')(), copyTruncate(file)],
      append('b\ncut'),
      () => fs.truncateSync(file),
      idle,
    ],
  })

  expect(lines()).toEqual(['a', 'half', 'b', 'cut'])
})

test('a log is copied, emptied and renamed while another log of its folder is sent', async () => {
  const { file, write, writeTo, tick, publish, cluster, lines } = machine()
  const shift = (...numbers) => {
    tick()
    for (const number of numbers) fs.renameSync(`${file}.${number}`, `${file}.${number + 1}`)
  }
  const rename = (...numbers) => {
    shift(...numbers)
    fs.renameSync(file, `${file}.1`)
  }
  const rotateTwice = () => {
    shift(1)
    copyTruncate(file)
    write('three')
    rename(2, 1)
    write('four')
  }
  const duringPublish = []
  const through = {
    publish: (events) => {
      duringPublish.pop()?.()
      return cluster.publish(events)
    },
  }
  writeTo('a.log', 'a0')
  write('old')

  await publish({
    paths: ['a.log', 'app.log'],
    isShip: true,
    through,
    steps: [
      ...waiting(2),
      () => [rename(), write('one', 'two')],
      ...waiting(8),
      () => [duringPublish.push(rotateTwice), writeTo('a.log', 'a1', 'a2')],
      ...waiting(12),
    ],
  })

  expect(lines().sort()).toEqual(['a0', 'a1', 'a2', 'four', 'old', 'one', 'three', 'two'])
})

test('a rotated file that is emptied is not reported as an edited log', async () => {
  const { file, write, publish, lines } = machine()
  write('a')

  const { notes } = await publish({
    steps: [
      () => [fs.renameSync(file, `${file}.1`), write('b')],
      idle,
      () => fs.truncateSync(`${file}.1`),
      ...waiting(12),
    ],
  })

  expect(lines()).toEqual(['a', 'b'])
  expect(notes).not.toContain('edited')
})

test('a rotated file is read again after one of its events has failed', async () => {
  const { file, write, publish, lines } = machine()
  write(dated('a'))

  const steps = [() => fs.renameSync(file, `${file}.1`), () => write(dated('b')), ...waiting(12)]
  await publish({ steps, through: { publish: refusing('no_leader') } })
  await publish({ steps: [idle] })

  expect(lines()).toEqual([dated('a'), dated('b')])
})

test('the --file-id that is advised for a file that is gone stores each line once', async () => {
  const { file, at, write, publish, lines } = machine()
  write('banner', 'first run')
  await publish({ steps: [() => fs.writeFileSync(file, 'banner\nsecond run\n'), idle] })
  write('unread')
  fs.writeFileSync(at('../moved.gz'), gzipSync(fs.readFileSync(file)))
  fs.writeFileSync(file, '')

  const [, fileId] = /may be missing.* --file-id (\S+)/.exec((await publish({ steps: [] })).notes)
  await publish({ paths: ['../moved.gz'], fileId })

  expect(lines()).toEqual(['banner', 'first run', 'banner', 'second run', 'unread'])
})

test('a compressed copy that is published by hand adds only its new lines', async () => {
  const { file, write, publish, lines } = machine()
  write('a')
  await publish()
  write('b')
  ROTATIONS['copied, emptied and compressed'](file)

  await publish({ paths: ['app.log.1.gz'] })

  expect(lines()).toEqual(['a', 'b'])
})

test.each([
  ['worker.log', 'worker-1.log', 'worker-2.log'],
  ['job.20260303', 'job.20260304'],
])('equal lines of %s and %s are all stored', async (...names) => {
  const { writeTo, publish, lines } = machine()
  for (const name of names) writeTo(name, dated('started'))

  await publish({ paths: ['.'], steps: waiting(4) })

  expect(lines()).toHaveLength(names.length)
})

test.each(['renamed', 'copied, emptied and compressed'])(
  'a log is %s during the upgrade from be81193',
  async (how) => {
    const { file, state, write, publish, lines, tick } = machine()
    write('a')
    await publish()
    const { ino, birthtimeNs } = fs.statSync(file, { bigint: true })
    const published = path.join(state, 'sekali/published')
    fs.rmSync(path.join(published, 'files'), { recursive: true })
    const memory = { id: String(ino), sinceNs: String(birthtimeNs), isBirth: true }
    fs.writeFileSync(
      path.join(published, `follow-${nameFor(file, 'logs')}.json`),
      JSON.stringify(memory),
    )
    write('b')
    ROTATIONS[how](file)
    write('c')

    await publish({ steps: waiting(3), startedMs: tick() })

    expect(lines()).toEqual(['a', 'b', 'c'])
  },
)

describe('a restart', () => {
  const many = Array.from({ length: 300 }, (_, number) => dated(number))

  test.each(['utf8', 'utf16le'])('reads a file in %s from its last record', async (encoding) => {
    const { file, publish, lines } = machine()
    fs.writeFileSync(file, textOf(many), encoding)
    await publish({ steps: [] })
    fs.appendFileSync(file, '\tmore\n', encoding)

    expect(await publish({ steps: [] })).toMatchObject({ sent: 1, duplicates: 1 })
    expect(lines()).toEqual([...many, '\tmore'])
  })

  test('sends what a restored cluster lacks', async () => {
    const { cluster, write, publish, lines } = machine()
    write(...many)
    await publish({ steps: [] })
    cluster.stored = new Map([...cluster.stored].slice(0, 100))

    expect(await publish({ steps: [] })).toMatchObject({ sent: 200 })
    expect(lines()).toEqual(many)
  })
})

describe('zeros', () => {
  test.each([300, 2_000_000])('before a line are no text: %i', async (zeros) => {
    const { write, publish, events } = machine()
    write('\0'.repeat(zeros) + dated('a'))

    await publish()

    expect(events()).toMatchObject([
      { timestamp: '2026-03-04T10:00:00.000Z', payload: { line: dated('a'), level: 'error' } },
    ])
  })

  test('at the end of a file are not yet written', async () => {
    const { file, write, publish, lines } = machine()
    const overwrite = (text) => () => fs.writeFileSync(file, text, { flag: 'r+' })
    write('a')
    fs.truncateSync(file, 200_000)

    await publish({ steps: [overwrite('a\nb'), overwrite('a\nbb\n')] })
    overwrite('a\nbb\nc\n')()

    expect(await publish()).toMatchObject({ errors: 0 })
    expect(lines()).toEqual(['a', 'bb', 'c'])
  })
})

test.each([
  'api-80__2026-03-04.log',
  'api-80-2026-03-04.0.log.gz',
  'old/api-80.log.1.gz',
  'api-80.log',
])('a copy that is called %s is recognised by its lines', async (name) => {
  const { at, writeTo, publish, lines } = machine()
  const written = [1, 2, 3].map((second) => `2026-03-04 10:00:0${second} a`)
  const rotate = () => {
    writeTo('old/next', ...written)
    if (name.endsWith('.gz')) fs.writeFileSync(at('old/next'), gzipSync(textOf(written)))
    fs.rmSync(at('api-80.log'))
    fs.renameSync(at('old/next'), at(name))
  }
  writeTo('api-80.log', ...written.slice(0, 2))

  await publish({ paths: ['.'], steps: [rotate, ...waiting(5)] })

  expect(lines()).toEqual(written)
})

test('a file that be81193 has published adds nothing when it is compressed', async () => {
  const { file, state, write, publish } = machine()
  write(dated('a'))
  await publish()
  for (const name of ['files', 'first-lines'])
    fs.rmSync(path.join(state, 'sekali/published', name), { recursive: true })
  ROTATIONS['copied, emptied and compressed'](file)

  expect(await publish({ paths: ['.'] })).toMatchObject({ sent: 0, duplicates: 1 })
})

test('a link has moved on twice while nobody followed it', async () => {
  const { file, at, writeTo, publish, lines } = machine()
  for (const day of [8, 9, 10, 11]) writeTo(`day-${day}.log`, `${day}`)

  for (const day of [9, 11]) {
    fs.rmSync(file, { force: true })
    fs.symlinkSync(at(`day-${day}.log`), file)
    await publish({ steps: [idle] })
  }

  expect(lines().sort()).toEqual(['10', '11', '9'])
})

test('a line that has failed is sent again without a restart', async () => {
  const { cluster, write, publish, lines } = machine()
  let calls = 0
  const flaky = (event) => (calls++ === 0 ? refusing('no_leader')() : cluster.publish(event))
  write('a', 'b')

  await publish({ steps: waiting(65), through: { publish: flaky } })

  expect(lines()).toEqual(['b', 'a'])
})

test('a log that appears and is rotated during an outage is published', async ({
  onTestFinished,
}) => {
  const { at, writeTo, publish, lines } = machine()
  vi.useFakeTimers({ toFake: ['setInterval', 'clearInterval'] })
  onTestFinished(() => vi.useRealTimers())
  const outage = () => {
    writeTo('job.log', 'a')
    vi.advanceTimersToNextTimer()
    fs.renameSync(at('job.log'), at('job.log.1'))
  }

  await publish({ paths: ['*.log'], steps: [idle, outage, idle] })

  expect(lines()).toEqual(['a'])
})

test('runs, workers and hosts that write equal lines with a time are no copies of each other', async () => {
  const { file, at, write, writeTo, publish, lines, tick } = machine()
  const banner = ['built 2026-01-02 03:04:05', ...Array(24).fill('setting')]
  for (const name of ['worker.log', 'worker-1.log', 'worker-2.log']) writeTo(name, ...banner)
  for (const host of 'ab') {
    writeTo(`${host}/cron.log.1`, '2026-03-04 10:00:00 begun', '2026-03-04 10:00:01 done')
    compress(at(`${host}/cron.log.1`))
  }

  for (const _ of [1, 2]) {
    tick()
    write(...banner)
    await publish({ paths: ['.'] })
    fs.rmSync(file)
  }

  expect(lines()).toHaveLength(5 * banner.length + 4)
})

test.each([
  [25, Array.from({ length: 25 }, (_, number) => dated(number))],
  [4, ['[0:00:00] start', '[0:00:01] failed']],
])('a file is replaced by an equal one, which gives %i events', async (count, written) => {
  const { file, at, writeTo, publish, lines } = machine()

  for (const _ of [1, 2]) {
    writeTo('next', ...written)
    fs.renameSync(at('next'), file)
    await publish()
  }

  expect(lines()).toHaveLength(count)
})
