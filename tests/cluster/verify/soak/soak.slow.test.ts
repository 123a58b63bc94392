// Short soaks with real nodes: a clean one, and some with planted bugs.

import { execFile, spawn } from 'node:child_process'
import { once } from 'node:events'
import { readdirSync, readFileSync, writeFileSync } from 'node:fs'
import path from 'node:path'
import { expect } from 'vitest'
import { leasePorts } from '../../../../cluster/local/ports.ts'
import { test } from '../../../fixture.ts'
import { IS_FULL, rowsOf } from '../../../volume.ts'

const CHAOS = path.join(import.meta.dirname, '../../../../cluster/commands/chaos.ts')
const PLANT = new URL('soak-plant.mjs', import.meta.url)

async function soak(cwd, options, planted = '') {
  const given = `--scenario soak --seed 1 --base-port ${(await leasePorts()).basePort} ${options}`
  const env = { ...process.env, TMPDIR: cwd, NODE_OPTIONS: `--import=${PLANT}?${planted}` }
  return new Promise((resolve) =>
    execFile(process.execPath, [CHAOS, ...given.split(' ')], { cwd, env }, (error, out, errors) =>
      resolve({ code: error?.code ?? 0, text: out + errors }),
    ),
  )
}

// What a soak meets within its time depends on the speed of the machine.
test.runIf(IS_FULL)(
  'a short soak meets each fault, is clean, and leaves only its page',
  async ({ directory: cwd }) => {
    const { code, text } = await soak(cwd, '--seconds 100 --rate 100')

    expect(text).toMatch(/^clean so far: /m)
    expect(text).toMatch(/^not exercised: .*rounds of the scrubber/m)
    expect(text).toMatch(/kill, \d pause, \d lost-disk, \d partition, \d replace/)
    for (const what of [
      'erasures',
      'backups',
      'searches',
      'counts',
      'scrapes',
      'webhooks',
      'scheduled jobs',
      'lines written',
      'kills of the shipper',
      'comparisons',
      'writes',
    ])
      expect(text).toMatch(new RegExp(`\\d ${what}`))
    for (const what of ['an expired event', 'new summaries', 'new packs'])
      expect(text).toMatch(new RegExp(`\\d \\w+ \\w+ ${what}`))
    expect(code).toBe(0)
    expect(readFileSync(path.join(cwd, 'soak.html'), 'utf8').match(/points="\d/g)).toHaveLength(9)
    expect(readdirSync(cwd).filter((name) => name.startsWith('sekali-soak'))).toEqual([])
  },
)

test.runIf(IS_FULL)('a planted loss turns it red', async ({ directory: cwd }) => {
  const { code, text } = await soak(cwd, '--seconds 15 --rate 20', 'loss')

  expect(text).toMatch(/^FOUND .*(of otlp has not reached|mark_otlp_\d+_ was found 0 times)/m)
  expect(text).toContain('data and logs are kept')
  expect(code).toBe(1)
})

// A fault excuses a late job, and the first fault of a longer run comes later.
test.runIf(IS_FULL)('a planted delay of jobs turns it red', async ({ directory: cwd }) => {
  const { code, text } = await soak(cwd, '--seconds 600 --rate 20', 'delay')

  expect(text).toMatch(/^FOUND .* the job mark_orders_\d+_ was delivered \d+ ms late/m)
  expect(code).toBe(1)
})

const FINDINGS = {
  erasure: /^FOUND .* n1 shows the erased mark_secrets_\d+_ by its id/m,
  scrape: /^FOUND .* a scrape: n\d counts \d+ of /m,
  digest: /^FOUND .* the digests at index \d+ differ/m,
  schedule: /^FOUND .* the job mark_orders_\d+_ was delivered \d+ ms early/m,
  rule: /^FOUND .* the job mark_lagging_0_ has not reached its worker/m,
  ship: /^FOUND .* event \d+ of ship has not reached/m,
}

test.for(rowsOf(FINDINGS, ['digest']))(
  'a planted bug in the %s turns it red',
  async ([planted, finding], { directory: cwd }) => {
    const { code, text } = await soak(cwd, '--seconds 200 --rate 20', planted)

    expect(text).toMatch(finding)
    expect(code).toBe(1)
  },
)

test.runIf(IS_FULL)(
  'a run under nohup, whose reader has left, still writes its page, in place of an older one',
  async ({ directory: cwd }) => {
    const page = path.join(cwd, 'soak.html')
    writeFileSync(page, 'an older result')
    const given = `--scenario soak --seconds 8 --rate 20 --base-port ${(await leasePorts()).basePort}`
    const child = spawn(process.execPath, [CHAOS, ...given.split(' ')], { cwd })

    await once(child.stdout, 'data')
    expect(readFileSync(page, 'utf8')).toContain('still runs, or was aborted')
    child.stdout.destroy()
    child.kill('SIGHUP')

    expect(await once(child, 'exit')).toEqual([0, null])
    expect(readFileSync(page, 'utf8')).toContain('not everything was exercised')
  },
)

test.runIf(IS_FULL)('a planted leak turns it red', async ({ directory: cwd }) => {
  const { code, text } = await soak(cwd, '--seconds 30 --rate 20', 'leak')

  expect(text).toMatch(/^FOUND .* Anonymous memory .*rises/m)
  expect(text).toMatch(/^FOUND .* Open files .*rises/m)
  expect(code).toBe(1)
})

test('it refuses a directory with data, and a page that it cannot write', async ({
  directory: cwd,
}) => {
  writeFileSync(path.join(cwd, 'mine'), '')

  expect((await soak(cwd, '--data .')).text).toContain('is not empty')
  expect((await soak(cwd, '--data mine')).text).toContain('mine is not a directory')
  expect((await soak(cwd, '--html mine/soak.html')).text).toContain('cannot write mine/soak.html')
})
