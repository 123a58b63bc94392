// Runs `npm run bench` with real nodes, as short as possible. The tests check what it prints and
// writes, that it deletes its data, and that it finds a node which has lost an event. They do not
// check any figure.

import { execFile } from 'node:child_process'
import { once } from 'node:events'
import { existsSync, mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs'
import { createServer } from 'node:net'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { promisify } from 'node:util'
import { afterAll, expect, onTestFinished, test, vi } from 'vitest'
import { leasePorts } from '../../../../cluster/local/ports.ts'
import { runDriver } from '../../../../cluster/verify/bench/driver-run.ts'
import type { Report, Run } from '../../../../cluster/verify/bench/results.ts'
import { driver as nats } from '../../../tools/nats/driver.mjs'
import { IS_FULL, volume } from '../../../volume.ts'

const BENCH = path.join(import.meta.dirname, '../../../../cluster/commands/bench.ts')
const STUB_DRIVER = path.join(import.meta.dirname, 'stub-driver.mjs')
const FORGETFUL_NODE = path.join(import.meta.dirname, 'forgetful-node.ts')
const { basePort: BASE_PORT } = await leasePorts()
const run = promisify(execFile)

// Each test starts several clusters, and the machine may be busy.
vi.setConfig({ testTimeout: 300_000 })

const directory = mkdtempSync(path.join(tmpdir(), 'sekali-bench-test-'))

afterAll(() => rmSync(directory, { recursive: true, force: true }))

async function bench(...parameters: string[]): Promise<{ code: number; text: string }> {
  const given = ['--seconds', '0.3', '--warm-up', '0.1', '--repeats', '1']
  const all = [BENCH, ...given, '--base-port', String(BASE_PORT), ...parameters]
  const env = { ...process.env, TMPDIR: directory }
  try {
    return { code: 0, text: (await run(process.execPath, all, { env })).stdout }
  } catch (error) {
    const { code, stdout, stderr } = error as { code: number; stdout: string; stderr: string }
    return { code, text: stdout + stderr }
  }
}

test('measures, checks every acknowledgement, compares with another system, and leaves nothing behind', async () => {
  const file = path.join(directory, 'bench.json')

  const { code, text } = await bench(
    ...[
      '--mode',
      volume('batch', 'batch,failover'),
      '--kills',
      '1',
      '--against',
      STUB_DRIVER,
      '--json',
      file,
    ],
  )

  expect(text).toMatch(/acknowledged events: each is stored once on every node, as it was sent/)
  expect(text).toMatch(/^batch: [\d.]+ × stub \(/m)
  expect(text).toMatch(/^batch 1 \(stub\): /m)
  if (IS_FULL) expect(text).toMatch(/^failover SIGKILL: failed publishes +0 +0 +0$/m)
  expect(code).toBe(0)
  const { ok, runs } = JSON.parse(readFileSync(file, 'utf8')) as Report
  expect(ok).toBe(true)
  expect(runs.map(({ mode, by, promise, proved }) => ({ mode, by, promise, proved }))).toEqual([
    { mode: 'batch', by: 'sekali', promise: 'fsynced by a majority', proved: true },
    { mode: 'batch', by: 'stub', promise: 'in memory', proved: false },
    ...volume(
      [],
      [{ mode: 'failover', by: 'sekali', promise: 'fsynced by a majority', proved: true }],
    ),
  ])
  for (const { faults, distinct } of runs) {
    expect(faults).toEqual([])
    expect(distinct).toBeGreaterThan(0)
  }
  const [ours, theirs] = runs as [Run, Run]
  const load = ours.lines[0]!.load!
  expect(load.failed).toBe(0)
  expect(load.operations).toBeGreaterThan(0)
  expect(load.operations % 100).toBe(0)
  expect(load.p50Ms).toBeLessThanOrEqual(load.p99Ms)
  expect(load.nodes).toHaveLength(3)
  expect(theirs.stored).toBe(theirs.distinct)
  expect(theirs.lines[0]!.load!.operations).toBeGreaterThan(0)
  expect(readdirSync(directory)).toEqual(['bench.json'])
})

test.runIf(IS_FULL)(
  'a node that forgets one event is found out, and the data are kept',
  async () => {
    const data = path.join(directory, 'kept')

    const { code, text } = await bench(
      ...['--mode', 'sdk', '--entry', FORGETFUL_NODE, '--node-env', 'FSYNC=off', '--data', data],
    )

    expect(text).toMatch(/FAULT sdk 1: n2 lacks \w+\/[-\w]+, acknowledged at position 7$/m)
    expect(text).toMatch(/sdk \(fsync off\)/)
    expect(code).toBe(1)
    expect(existsSync(path.join(data, 'sdk-1-sekali', 'n2'))).toBe(true)
  },
)

test('if a node does not start, its log is kept', async () => {
  const { code, text } = await bench('--mode', 'single', '--node-env', 'PEERS=nonsense')

  // All three nodes refuse to start. The message names the first one that has ended. The others may
  // be stopped before they have written a line.
  const [, ended = '', logs = ''] = /(n\d) ended .*the nodes' logs are in (.*)$/m.exec(text) ?? []
  expect(readFileSync(path.join(logs, `${ended}.log`), 'utf8')).toContain('PEERS')
  expect(code).toBe(1)
})

test('another system whose program is missing is named, with the cause', async () => {
  vi.stubEnv('NATS_SERVER', path.join(directory, 'missing'))
  onTestFinished(() => vi.unstubAllEnvs())

  const running = runDriver(nats, 'single', { directory: path.join(directory, 'nats'), tell() {} })

  await expect(running).rejects.toThrow(/^nats did not start: spawn .*missing ENOENT$/)
})

test('a port that is taken is said before anything starts', async () => {
  const taken = createServer().listen(BASE_PORT + 1, '127.0.0.1')
  await once(taken, 'listening')

  const answer = await bench('--mode', 'single')
  taken.close()

  expect(answer).toEqual({
    code: 1,
    text: expect.stringMatching(
      `^sekali bench: port ${BASE_PORT + 1} on 127.0.0.1 is in use, .*\n$`,
    ),
  })
})
