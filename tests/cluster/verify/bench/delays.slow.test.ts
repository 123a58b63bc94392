// `bench` delays the syncs and links of real nodes. Only lower bounds are checked, which no busy machine breaks.

import { execFile } from 'node:child_process'
import { mkdtempSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { promisify } from 'node:util'
import { afterAll, expect, test } from 'vitest'
import { leasePorts } from '../../../../cluster/local/ports.ts'
import { probe } from '../../../../cluster/verify/bench/delays/delays.ts'
import { IS_FULL } from '../../../volume.ts'

const BENCH = path.join(import.meta.dirname, '../../../../cluster/commands/bench.ts')
const cwd = mkdtempSync(path.join(tmpdir(), 'sekali-delays-'))

afterAll(() => rmSync(cwd, { recursive: true }))

async function bench(options, env = {}) {
  const given = `${options} --base-port ${(await leasePorts()).basePort} --json out.json`
  const around = { cwd, env: { ...process.env, ...env } }
  await promisify(execFile)(process.execPath, [BENCH, ...given.split(' ')], around)
  return JSON.parse(readFileSync(path.join(cwd, 'out.json'), 'utf8'))
}

test.runIf(IS_FULL)(
  'a publish and an ack wait for a delayed sync and a delayed round trip',
  async () => {
    const { probed, runs } = await bench(
      '--sync-delay 30 --link-delay 20 --mode steady,workers --events 1000 --repeats 1 --seconds 1 --warm-up 0.2',
    )

    for (const sync of ['fsyncMs', 'fdatasyncMs', 'dsyncWriteMs'])
      expect(probed[sync]).toBeGreaterThan(30)
    expect(probed.peerRoundTripMs).toBeGreaterThan(40)
    const lines = runs.flatMap((run) => run.lines)
    expect(lines).toHaveLength(5)
    for (const { load } of lines) expect(load.p50Ms).toBeGreaterThan(30 + 40)
  },
)

test('a delay that is not in force ends the run', async () => {
  await expect(probe(cwd, { syncMs: 60_000, linkMs: 0 })).rejects.toThrow('not in force')
})

test('without a compiler, it says what it needs', async () => {
  await expect(bench('--sync-delay 1', { PATH: cwd })).rejects.toThrow('the C compiler `cc`')
})
