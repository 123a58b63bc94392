// docs/examples/ship-journal.sh with a real journalctl, on a journal of its own.

import { execFileSync, spawn } from 'node:child_process'
import { once } from 'node:events'
import { readFileSync, rmSync } from 'node:fs'
import path from 'node:path'
import { expect } from 'vitest'
import { NO_TEXT } from '../../cluster/commands/input/encoding.ts'
import { cannotRemember } from '../../cluster/shipper/files/state-files.ts'
import { missed, WARNINGS } from '../../cluster/shipper/files/warnings.ts'
import { nodeOf } from '../damage/last-copy.ts'
import { test } from '../fixture.ts'

const SCRIPT = path.join(import.meta.dirname, '../../docs/examples/ship-journal.sh')
const GUIDE = path.join(import.meta.dirname, '../../docs/guides/logs.md')
const ENTRIES = 300

const writeJournal = (file, input) =>
  execFileSync('systemd-journal-remote', ['--output', file, '-'], {
    input,
    stdio: 'pipe',
    env: { PATH: '/lib/systemd' },
  })

test('each entry is stored once, despite an outage, a lost cursor and a vacuum', async ({
  newCluster,
  directory,
  teardown,
}) => {
  const file = path.join(directory, 'shop.journal')
  const entryOf = (_, number) =>
    `__REALTIME_TIMESTAMP=${1e15 + number}\n__MONOTONIC_TIMESTAMP=${1 + number}\n_BOOT_ID=${'a'.repeat(32)}\n` +
    `PRIORITY=6\n_SYSTEMD_UNIT=shop.service\nMESSAGE=\x1b[31mERROR\x1b[0m declined ${'x'.repeat(5_000)}\n\n`
  writeJournal(file, Array.from({ length: ENTRIES }, entryOf).join(''))
  const cluster = await newCluster({ count: 1 })
  const env = { ...process.env, SEKALI_URL: cluster.urls[0] }
  const start = () => {
    const script = spawn('sh', [SCRIPT, directory, '--file', file], { env })
    teardown.add(() => script.kill())
    return script
  }
  const cursor = path.join(directory, 'cursor')
  const reachesEnd = (entries = ENTRIES) =>
    expect.poll(() => readFileSync(cursor, 'utf8')).toContain(`;i=${entries.toString(16)};`)

  await cluster.kill('n1')
  const first = start()
  await once(first.stderr, 'data')
  await cluster.up()
  await reachesEnd()
  first.kill()
  await once(first, 'exit')
  rmSync(cursor)
  const second = start()
  await reachesEnd()
  second.kill()
  await once(second, 'exit')
  rmSync(file)
  writeJournal(file, entryOf(null, ENTRIES) + entryOf(null, ENTRIES + 1))
  start()
  await reachesEnd(2)

  const q = 'level:error declined _SYSTEMD_UNIT:shop.service'
  expect(await Array.fromAsync(cluster.client().events({ q }))).toHaveLength(ENTRIES + 2)
  expect(await nodeOf(cluster, 'n1').json('/stats')).toMatchObject({
    unique_processed: ENTRIES + 2,
    conflicts: 0,
  })
})

test("the guide's query finds the warnings of the shipper, and not its usual output", async ({
  newCluster,
  directory,
  teardown,
}) => {
  const usual = ['149 · 30/s', `/var/log/wtmp ${NO_TEXT.unreadable}, and is skipped`]
  const texts = [...Object.values(WARNINGS), missed('7')].map((text) => `/var/log/app.log ${text}`)
  const warnings = [...texts, cannotRemember('ENOSPC')]
  // Each entry has the command line, and so the path of the logs.
  const entryOf = (message, number) =>
    `__REALTIME_TIMESTAMP=${1e15 + number}\n__MONOTONIC_TIMESTAMP=${1 + number}\n_BOOT_ID=${'a'.repeat(32)}\n` +
    `_SYSTEMD_UNIT=sekali-logs.service\n_CMDLINE=sekali ship /var/log/\nMESSAGE=${message}\n\n`
  const file = path.join(directory, 'logs.journal')
  writeJournal(file, [...usual, ...warnings].map(entryOf).join(''))
  const cluster = await newCluster({ count: 1 })
  const env = { ...process.env, SEKALI_URL: cluster.urls[0] }
  const script = spawn('sh', [SCRIPT, directory, '--file', file], { env })
  teardown.add(() => script.kill())

  const [q] = /^_SYSTEMD_UNIT:sekali-logs.*/m.exec(readFileSync(GUIDE, 'utf8'))!
  const found = () => Array.fromAsync(cluster.client().events({ q }), ({ payload }) => payload.body)
  await expect.poll(async () => (await found()).sort()).toEqual(warnings.sort())
})
