// A change between `ship` and `publish --lines` doubles nothing, and brings nothing back.

import fs from 'node:fs'
import { describe, expect, test } from 'vitest'
import { asOfRelease, dated, idle, machine, refusing, waiting } from './shipper.ts'

const numbered = (length, from = 0) => Array.from({ length }, (_, n) => dated(`order ${from + n}`))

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

  test('a stored line that gets its newline later stays one event', async () => {
    const { write, publish, file, lines } = machine()
    write(dated('one'))
    fs.appendFileSync(file, dated('two'))
    await publish({ ...first, complete: true })

    await publish({ ...second, steps: [idle, () => write('', dated('three')), ...waiting(3)] })

    expect(lines()).toEqual(['one', 'two', 'three'].map((text) => dated(text)))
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

test('behind a checkpoint of release 0.5, ship has the ids of a whole read, and sends no expired line', async () => {
  const { write, publish, cluster, state } = machine()
  write(...numbered(300))
  await publish({ steps: waiting(3) })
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
  expect(await publish({ parse: false, through: { seen: refusing('no_leader') } })).toMatchObject({
    accepted: 0,
    errors: 2,
  })
})

test('ship says at its start that it needs the right read', async () => {
  const through = { seen: refusing('forbidden') }

  await expect(
    machine().publish({ paths: ['.'], isShip: true, steps: [], through }),
  ).rejects.toThrow('needs the right read for logs')
})

test('--exclude leaves out a log with its rotated files, and a folder, also if they were followed before', async () => {
  const { writeTo, publish, lines } = machine()
  const names = ['syslog', 'auth.log', 'auth.log.1', 'audit/audit.log', 'web.log', 'web-2.log']
  const follow = (exclude) => publish({ paths: ['.'], isShip: true, steps: waiting(9), exclude })
  for (const name of names) writeTo(name, dated(name))
  await follow([])
  for (const name of names) writeTo(name, `more of ${name}`)

  await follow(['auth.log', 'audit/', 'web-2.log'])

  expect(lines().slice(names.length).sort()).toEqual(['more of syslog', 'more of web.log'])
})
