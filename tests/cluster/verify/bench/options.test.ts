// The command line of `npm run bench`.

import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { describe, expect, onTestFinished, test } from 'vitest'
import { parseCommand, UsageError } from '../../../../cluster/commands/common/args.ts'
import { COMMANDS } from '../../../../cluster/commands.mjs'
import { benchOptions } from '../../../../cluster/verify/bench/options.ts'

const FORMAT = path.join(import.meta.dirname, '../../../../cluster/commands/common/format.ts')
const STUB = path.join(import.meta.dirname, 'stub-driver.mjs')
const NATS = path.join(import.meta.dirname, '../../../tools/nats/driver.mjs')
const README = path.join(import.meta.dirname, '../../../../README.md')

const optionsOf = (...parameters: string[]) =>
  benchOptions(parseCommand(COMMANDS.bench, parameters)!)

describe('npm run bench', () => {
  test('measures the steady modes three times, durably, when nothing is said', () => {
    expect(optionsOf()).toEqual({
      modes: ['single', 'concurrent', 'batch', 'sdk', 'read'],
      ...{ seconds: 5, warmUpSeconds: 5, repeats: 3, basePort: 8_201, env: {} },
      ...{ signal: 'SIGKILL', kills: 10, delays: { syncMs: 0, linkMs: 0 }, opponents: [] },
    })
  })

  test('takes what it is told', () => {
    const given = ['--mode', 'batch,single', '--seconds', '1.5', '--warm-up', '0', '--repeats', '7']

    expect(
      optionsOf(...given, '--base-port', '9000', '--node-env', 'FSYNC=off', '--entry', 'x.ts'),
    ).toMatchObject({
      modes: ['batch', 'single'],
      ...{ seconds: 1.5, warmUpSeconds: 0, repeats: 7, basePort: 9_000 },
      env: { FSYNC: 'off' },
      entry: 'x.ts',
    })
  })

  test('a checkout in a folder of our own name gets another name', () => {
    const place = mkdtempSync(path.join(tmpdir(), 'sekali-options-'))
    onTestFinished(() => rmSync(place, { recursive: true }))
    const directory = path.join(place, 'sekali')
    mkdirSync(path.join(directory, 'node'), { recursive: true })
    writeFileSync(path.join(directory, 'node', 'main.ts'), '')

    expect(optionsOf('--against', directory).opponent).toMatchObject({ name: 'other-sekali' })
  })

  test('loads several drivers, also that of NATS', () => {
    const { opponents } = optionsOf('--against', `${STUB}, ${NATS}`)

    expect(opponents.map(({ name }) => name)).toEqual(['stub', 'nats'])
  })

  test.each([
    [['--against', `${STUB},${STUB}`], /two systems of the same name/],
    [['--against', `${STUB},`], /has an empty part/],
    [['--sync-delay', '2ms'], /--sync-delay/],
    [['--link-delay', '101'], /--link-delay/],
    [['--mode', 'fast'], /"fast" is none of single, concurrent/],
    [['--mode', 'single,single'], /names single twice/],
    [['--seconds', '0'], /--seconds/],
    [['--signal', 'SIGTERM'], /SIGKILL or SIGSTOP/],
    [['--kills', '0'], /--kills/],
    [['--events', '1'], /--events/],
    [['--against', '/nowhere'], /there is no \/nowhere/],
    [['--against', '/'], /is not a checkout/],
    [['--against', FORMAT], /exports no driver/],
    [['--against', README], /could not be loaded: /],
    [['--repeats', '0'], /--repeats/],
    [['--node-env', 'fsync'], /NAME=VALUE/],
  ])('refuses %j', (parameters, complaint) => {
    expect(() => optionsOf(...parameters)).toThrow(UsageError)
    expect(() => optionsOf(...parameters)).toThrow(complaint)
  })
})
