// Short soaks with real nodes: a clean one, and one each with a planted loss and a planted leak.

import { execFile } from 'node:child_process'
import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { expect, test } from 'vitest'
import { leasePorts } from '../../cluster/local/ports.ts'

const CHAOS = path.join(import.meta.dirname, '../../cluster/chaos.ts')
const NODE_OPTIONS = `--import=${new URL('soak-plant.mjs', import.meta.url)}`

const it = test.extend({
  async cwd({ task: _ }, use) {
    const directory = mkdtempSync(path.join(tmpdir(), 'sekali-soak-test-'))
    await use(directory)
    rmSync(directory, { recursive: true })
  },
})

async function soak(cwd, options, PLANTED = '') {
  const given = `--scenario soak --seed 1 --base-port ${(await leasePorts()).basePort} ${options}`
  const env = { ...process.env, TMPDIR: cwd, NODE_OPTIONS, PLANTED }
  return new Promise((resolve) =>
    execFile(process.execPath, [CHAOS, ...given.split(' ')], { cwd, env }, (error, out, errors) =>
      resolve({ code: error?.code ?? 0, text: out + errors }),
    ),
  )
}

it('a short soak meets each fault, is clean, and leaves only its page', async ({ cwd }) => {
  const { code, text } = await soak(cwd, '--seconds 100 --rate 100')

  expect(text).toMatch(/^clean: /m)
  expect(text).toMatch(/kill, \d pause, \d lost-disk, \d partition, \d replace/)
  for (const what of ['erasures', 'backups', 'searches', 'webhooks', 'comparisons', 'writes'])
    expect(text).toMatch(new RegExp(`\\d ${what}`))
  expect(code).toBe(0)
  expect(readFileSync(path.join(cwd, 'soak.html'), 'utf8').match(/points="\d/g)).toHaveLength(7)
  expect(readdirSync(cwd).filter((name) => name.startsWith('sekali-soak'))).toEqual([])
})

it('a planted loss turns it red', async ({ cwd }) => {
  const { code, text } = await soak(cwd, '--seconds 15 --rate 20', 'loss')

  expect(text).toMatch(/^FOUND .*(of otlp has not reached|mark_otlp_\d+_ was found 0 times)/m)
  expect(text).toContain('data and logs are kept')
  expect(code).toBe(1)
})

it('a planted leak turns it red', async ({ cwd }) => {
  const { code, text } = await soak(cwd, '--seconds 30 --rate 20', 'leak')

  expect(text).toMatch(/^FOUND .* Anonymous memory .*rises/m)
  expect(text).toMatch(/^FOUND .* Open files .*rises/m)
  expect(code).toBe(1)
})

it('it refuses a directory with data, and a page that it cannot write', async ({ cwd }) => {
  writeFileSync(path.join(cwd, 'mine'), '')

  expect((await soak(cwd, '--data .')).text).toContain('is not empty')
  expect((await soak(cwd, '--html mine/soak.html')).text).toContain('cannot write mine/soak.html')
})
