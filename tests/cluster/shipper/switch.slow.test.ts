// A change between `ship` and `publish --lines` doubles nothing, and brings nothing back.

import fs from 'node:fs'
import { describe, expect, test } from 'vitest'
import { SekaliError } from '../../../client/errors.ts'
import { Exclusions } from '../../../cluster/shipper/files/exclusions.ts'
import { StoredLines } from '../../../cluster/shipper/lines/stored-lines.ts'
import { asOfRelease, dated, idle, machine, refusing, textOf, waiting } from './shipper.ts'

const numbered = (length, from = 0) => Array.from({ length }, (_, n) => dated(`order ${from + n}`))
const proxyWith =
  (status, isAlways = true) =>
  () =>
    Promise.reject(new SekaliError('unreachable', 'on purpose', { proxy: { status, isAlways } }))

describe.each([false, true])('if the first command is ship: %s', (isShip) => {
  const first = { isShip }
  const second = { isShip: !isShip }

  test('a few stored lines among thousands are found without the state directory', async () => {
    const { write, publish, cluster, state } = machine()
    write(...numbered(5_000))
    await publish(first)
    for (const key of [...cluster.stored.keys()].toSpliced(4_001, 3)) cluster.stored.delete(key)
    fs.rmSync(state, { recursive: true })

    expect(await publish(second)).toMatchObject({ accepted: 4_997, duplicates: 3 })
  })

  test('an erased stack trace does not come back', async () => {
    const { write, publish } = machine()
    write(dated('failed'), '\tat secret(1)', dated('next'))
    await publish(first)

    expect(await publish({ ...second, through: { get: async () => null } })).toMatchObject({
      accepted: 0,
    })
  })
})

test('a stored line that gets its newline later stays one event', async () => {
  const { write, publish, file, lines } = machine()
  write(dated('one'))
  fs.appendFileSync(file, dated('two'))
  await publish({ complete: true })

  await publish({ steps: [idle, () => write('', dated('three')), ...waiting(3)] })

  expect(lines()).toEqual(['one', 'two', 'three'].map((text) => dated(text)))
})

test('a copy that grows by the rest of a stored record is still looked up', async () => {
  const { write, writeTo, publish } = machine()
  const all = [dated('failed'), '\tat frame(1)', dated('next')]
  writeTo('whole.log', ...all)
  await publish({ paths: ['whole.log'], fileId: 'app' })
  write(all[0])
  const steps = [idle, () => write(all[1]), idle, () => write(all[2]), ...waiting(3)]

  expect(await publish({ fileId: 'app', steps })).toMatchObject({ accepted: 0 })
})

test.each([true, false])(
  'an erased record goes on behind a pause only in a stream: %s',
  async (isStream) => {
    const erased = { hasIds: async () => [true], idOf: () => '1', restOf: async () => null }
    const stored = new StoredLines(erased, { forgotten: 0 })
    const frame = { stream: '', text: '\tat secret(1)', parsed: { mayContinue: true } }
    await stored.among([{ stream: '', text: dated('failed') }], [], true)

    stored.caughtUp(isStream)

    expect((await stored.among([frame], [], false)).has(frame)).toBe(isStream)
  },
)

test('behind a checkpoint of release 0.5, ship has the ids of a whole read, and sends no expired line', async () => {
  const { write, publish, cluster, state } = machine()
  write(...numbered(300))
  await publish()
  asOfRelease(state)
  for (const key of [...cluster.stored.keys()].slice(0, 100)) cluster.stored.delete(key)
  write(...numbered(10, 300))

  expect(await publish({ isShip: true, steps: waiting(3) })).toMatchObject({ accepted: 10 })
  expect(await publish({ isShip: true })).toMatchObject({ accepted: 100 })
})

test('without --parse, publish knows the records of ship, and sends nothing that it could not look up', async () => {
  const { write, publish } = machine()
  write(dated('failed'), '\tat frame(1)')
  await publish({ isShip: true })

  expect(await publish({ parse: false })).toMatchObject({ accepted: 0, duplicates: 2 })
  expect(await publish({ parse: false, through: { get: async () => null } })).toMatchObject({
    accepted: 0,
  })
  expect(await publish({ parse: false, through: { seen: refusing('no_leader') } })).toMatchObject({
    accepted: 0,
    errors: 2,
  })
})

test('if the stem of an old checkpoint cannot be computed, ship makes none up', async () => {
  const { write, publish, state, file } = machine()
  const replace = (one, other) =>
    fs.writeFileSync(file, fs.readFileSync(file, 'utf8').replace(one, other), { flag: 'r+' })
  write(...numbered(300))
  await publish()
  asOfRelease(state)
  write(...numbered(10, 300))
  replace('order 150', 'ORDER 150')
  expect(await publish({ isShip: true, steps: waiting(3) })).toMatchObject({ accepted: 10 })

  replace('ORDER 150', 'order 150')

  expect(await publish({ isShip: true })).toMatchObject({ accepted: 0 })
})

test.each([
  [
    'audit.log',
    ['audit.1.log', 'audit-2026-03-04.log.gz', 'a/audit.log.old', 'audit.log-20260304'],
    ['audit-2.log'],
  ],
  ['audit.log', ['audit.log.2026-03', 'audit.log-1', 'audit.log.backup'], ['audit.logins']],
  ['audit-*.log', ['audit-2026-03-04.log.gz', 'audit-2026-03-04.log.1'], ['audit.log']],
  ['10.0.0.5', ['10.0.0.5.1'], ['10.0.0.51']],
  ['web', ['web', 'web/a'], ['web-01']],
  ['*log', ['syslog'], ['messages']],
  ['log/a', ['a'], ['b/a']],
  ['/srv/log/a', ['a/b'], ['b/a']],
])('--exclude %s matches %j, but not %j', (glob, excluded, others) => {
  const has = (name) => new Exclusions([glob]).has(`/srv/log/${name}`, '/srv/log')

  expect([...excluded, ...others].filter(has)).toEqual(excluded)
})

test('a folder that the shell has put among the paths can be excluded by its name', () => {
  for (const given of ['/srv/log/private', '/srv/log/private/a'])
    expect(new Exclusions(['private']).has('/srv/log/private/a', given)).toBe(true)
})

test.each(['renameSync', 'copyFileSync'])(
  'the rest of a followed log is read from an excluded file, after %s',
  async (rotate) => {
    const { write, publish, lines, file } = machine()
    const follow = () =>
      publish({ paths: ['.'], isShip: true, steps: waiting(40), exclude: ['*-*.log'] })
    write(dated('one'))
    await follow()
    write(dated('two'))
    fs[rotate](file, file.replace(/\.log$/, '-1.log'))
    fs.writeFileSync(file, '')

    await follow()

    expect(lines()).toEqual([dated('one'), dated('two')])
  },
)

test('an excluded file is not taken for a copy of a log that has the same header', async () => {
  const { write, writeTo, publish, lines, file } = machine()
  write('time,user')
  writeTo('app-2.log', 'time,user', 'secret')
  const steps = [...waiting(9), () => fs.writeFileSync(file, ''), ...waiting(40)]

  await publish({ paths: ['.'], isShip: true, steps, exclude: ['app-2.log'] })

  expect(lines()).toEqual(['time,user'])
})

test('a log that was renamed to an excluded name is still read after a restart', async () => {
  const { write, writeTo, publish, lines, file } = machine()
  const follow = (...first) =>
    publish({
      paths: ['.'],
      isShip: true,
      steps: [...first, ...waiting(9)],
      exclude: ['app-*.log'],
    })
  write(dated('one'))
  await follow(idle, () => fs.renameSync(file, file.replace(/\.log$/, '-1.log')))
  writeTo('app-1.log', dated('two'))

  await follow()

  expect(lines()).toEqual([dated('one'), dated('two')])
})

test('without --parse, publish works behind a proxy that passes no lookup', async () => {
  for (const status of [403, 404]) {
    const { write, publish, lines } = machine()
    write('one')

    await publish({ parse: false, through: { seen: proxyWith(status) } })

    expect(lines()).toEqual(['one'])
  }
})

test.each([403, 404])(
  'the %i of an ingress without a backend doubles nothing, whenever the outage ends',
  async (status) => {
    for (const refused of [1, 2, 3]) {
      const { write, publish, cluster, lines } = machine()
      write(dated('one'))
      await publish({ isShip: true })
      let calls = 0
      const flaky = (name) => (given) =>
        calls++ < refused ? proxyWith(status)() : cluster[name](given)
      const through = { seen: flaky('seen'), publish: flaky('publish') }

      expect(await publish({ parse: false, through })).toMatchObject({ accepted: 0, errors: 1 })
      expect(lines()).toHaveLength(1)
    }
  },
)

describe.each([
  ['a half line', {}, dated('half')],
  ['a file with a --file-id', { fileId: 'app' }, ''],
])('after a start at %s, while a lookup hangs', (_, options, half) => {
  const follow = async (duringOutage, outcome = (seen) => seen, lastHalf = '') => {
    const world = machine()
    const { write, publish, cluster, file } = world
    write(dated('one'))
    fs.appendFileSync(file, half)
    const outage = Promise.withResolvers()
    let isDown = false
    let hanging = 0
    const seen = async (ids) => {
      // The second lookup is that of a copy, for which the follower waits.
      if (isDown && ++hanging === 2) outage.resolve()
      if (isDown) await outage.promise
      return (isDown ? outcome(cluster.seen) : cluster.seen)(ids)
    }
    const steps = [
      ...waiting(2),
      () => {
        isDown = true
        write(...(half ? [''] : []), ...numbered(10))
      },
      () => fs.appendFileSync(file, textOf(numbered(10, 10)) + lastHalf),
      ...duringOutage.slice(0, -1).map((step) => () => step(world)),
      () => {
        duringOutage.at(-1)(world)
        outage.resolve()
      },
      () => (isDown = false),
      ...waiting(80),
    ]
    const { errors } = await publish({ ...options, isShip: true, through: { seen }, steps })
    return { errors, lines: world.lines() }
  }
  const truncate = ({ file }) => fs.truncateSync(file)
  const all = [dated('one'), ...(half ? [half] : []), ...numbered(20)]

  test('the lines that were read meanwhile survive a file that is emptied', async () => {
    expect(await follow([truncate])).toEqual({ errors: 0, lines: all })
  })

  test('a copy has the rest of a half line, which is then stored only whole', async () => {
    const copy = ({ file }) => {
      fs.copyFileSync(file, `${file}.1`)
      fs.appendFileSync(`${file}.1`, '0 EUR\n')
    }

    const { lines } = await follow([copy, ...waiting(3), truncate], undefined, dated('charged 10'))

    expect(lines).toEqual([...all, dated('charged 100 EUR')])
  })

  test('its failure is reported, and the lines are read again', async () => {
    const { errors, lines } = await follow([idle], () => refusing('no_leader'))

    expect(errors).toBeGreaterThan(0)
    expect(lines.toSorted()).toEqual(all.toSorted())
  })
})

test('with a --file-id, new lines without a time are stored behind an erased record', async () => {
  const { write, publish } = machine()
  write(dated('failed'))
  await publish({ isShip: true, fileId: 'app' })
  const steps = [...waiting(3), () => write('Starting server'), ...waiting(3)]

  expect(
    await publish({ isShip: true, fileId: 'app', steps, through: { get: async () => null } }),
  ).toMatchObject({ accepted: 1 })
})

test('the 404 of a wrong address beside a node that stalls doubles nothing', async () => {
  const { write, publish } = machine()
  write(dated('one'))
  await publish({ isShip: true })
  const seen = proxyWith(404, false)

  expect(await publish({ parse: false, through: { seen } })).toMatchObject({
    accepted: 0,
    errors: 1,
  })
})

test('a lookup that is too large is halved, and one that is refused once is not given up', async () => {
  const { write, publish, cluster } = machine()
  const upTo = (most, code) => ({
    seen: (ids) => (ids.length > most ? refusing(code)() : cluster.seen(ids)),
  })
  write(...numbered(50))
  await publish({ isShip: true })
  const forbidsOthers = (ids) =>
    /-\d+-/.test(ids[0].event_id) ? refusing('forbidden')() : cluster.seen(ids)

  expect(await publish({ parse: false, through: upTo(10, 'body_too_large') })).toMatchObject({
    duplicates: 50,
  })
  await expect(publish({ through: { seen: forbidsOthers } })).rejects.toThrow('forbidden')
})

test('the rest of a record that could not be looked up is no event of its own', async () => {
  const { write, publish, cluster, lines } = machine()
  write(dated('one'))
  await publish({ fileId: 'app' })
  let isDown = false
  const seen = (ids) => (isDown ? refusing('no_leader')() : cluster.seen(ids))
  const step = (down, line) => () => {
    isDown = down
    write(line)
  }

  await publish({
    isShip: true,
    fileId: 'app',
    through: { seen },
    steps: [step(true, dated('two')), step(false, '\tat f(1)'), ...waiting(80)],
  })

  expect(lines()).toEqual([dated('one'), `${dated('two')}\n\tat f(1)`])
})

test('ship says at its start that it needs the right read', async () => {
  const through = { seen: refusing('forbidden') }

  await expect(
    machine().publish({ paths: ['.'], isShip: true, steps: [], through }),
  ).rejects.toThrow('needs the right read for logs')
})

test('--exclude leaves out a log with its rotated files, and a folder, also if they were followed before', async () => {
  const { writeTo, publish, lines } = machine()
  const names = [
    'syslog',
    'auth.log',
    'auth.log.1',
    'audit/audit.log',
    'web.log',
    'web-2.log',
    'syslog-514',
  ]
  const follow = (exclude) => publish({ paths: ['.'], isShip: true, steps: waiting(9), exclude })
  for (const name of names) writeTo(name, dated(name))
  await follow([])
  for (const name of names) writeTo(name, `more of ${name}`)

  await follow(['auth.log', 'audit/', 'web-2.log', 'syslog-514'])

  expect(lines().slice(names.length).sort()).toEqual(['more of syslog', 'more of web.log'])
})
