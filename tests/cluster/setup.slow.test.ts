// How a command finds out whether everything is installed, and whether Node.js is new enough.

import { spawn, spawnSync } from 'node:child_process'
import { once } from 'node:events'
import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { isNewEnough } from '../../cluster/node-version.mjs'

// setup.mjs has no types, because it must run before anything is installed.
const setup = await import(new URL('../../cluster/setup.mjs', import.meta.url).href)

const LOCK = {
  packages: {
    '': { version: '0.1.0' },
    'node_modules/hono': { version: '4.13.0' },
    'node_modules/fsevents': { version: '2.3.3', optional: true },
  },
}

test.each([
  ['all that is asked for is there', { 'node_modules/hono': { version: '4.13.0' } }, true],
  ['a package is missing', {}, false],
  ['a package has another version', { 'node_modules/hono': { version: '4.12.0' } }, false],
  [
    'an optional package has another version',
    { 'node_modules/hono': { version: '4.13.0' }, 'node_modules/fsevents': { version: '1.0.0' } },
    false,
  ],
])('installed, when %s', (_, packages, expected) => {
  expect(setup.holdsAll(LOCK, { packages })).toBe(expected)
})

test.each([
  ['v26.15.0', true],
  ['v27.0.0', true],
  ['v26.9.0', false],
  ['v100.1.0', true],
  ['v25.9.0', false],
  ['v24.21.0', false],
])('Node.js %s is new enough: %s', (version, expected) => {
  expect(isNewEnough(version)).toBe(expected)
})

test('pnpm is stopped before it runs the script `publish` of a git dependency', () => {
  const prepare = path.join(setup.ROOT, 'cluster', 'packaging', 'prepare.mjs')
  // What `npm install` passes to scripts if pnpm 10 has started it.
  const env = {
    npm_config_user_agent: 'pnpm/10.34.10 npm/? node/v24.21.0 linux x64',
    npm_execpath: '/usr/lib/node_modules/npm/bin/npm-cli.js',
  }

  const { status, stderr } = spawnSync(process.execPath, [prepare], { env, encoding: 'utf8' })

  expect(stderr).toMatch(/^pnpm cannot install sekali from git.*tarball/)
  expect(status).toBe(1)
})

/** Its `npm ci` counts its runs, notes its options, and goes on when the file `go` exists. */
const NPM = `#!/bin/sh
echo run >> runs
echo "$@" > options
until [ -e go ]; do sleep 0.05; done
mkdir node_modules && cp package-lock.json node_modules/.package-lock.json
`

function cloneWithoutPackages() {
  const root = mkdtempSync(path.join(tmpdir(), 'sekali-setup-'))
  onTestFinished(() => rmSync(root, { recursive: true }))
  const at = (name) => path.join(root, name)
  mkdirSync(at('bin'))
  writeFileSync(at('bin/npm'), NPM, { mode: 0o755 })
  writeFileSync(at('package-lock.json'), JSON.stringify(LOCK))
  const code = `(await import(process.env.SETUP)).setUp(process.cwd())`
  const env = {
    PATH: `${at('bin')}:${process.env.PATH}`,
    SETUP: path.join(setup.ROOT, 'cluster', 'setup.mjs'),
  }
  function start() {
    const args = ['--input-type=module', '--eval', code]
    const child = spawn(process.execPath, args, { cwd: root, env, timeout: 60_000 })
    return { said: once(child.stderr, 'data').then(String), ended: once(child, 'exit') }
  }
  return { root, at, start }
}

test('a second command waits for the first install, and does not repeat it', async () => {
  const { root, at, start } = cloneWithoutPackages()
  const first = start()
  expect(await first.said).toMatch(/^Installing/)
  const second = start()
  const said = await second.said

  writeFileSync(at('go'), '')

  expect(said).toMatch(/^Another command is installing/)
  expect([await first.ended, await second.ended].map(([code]) => code)).toEqual([0, 0])
  expect(readFileSync(at('runs'), 'utf8')).toBe('run\n')
  expect(readdirSync(root).filter((name) => name.startsWith('.'))).toEqual(['.install.lock'])
})

test('the lock of a killed install holds up no other', async () => {
  const { at, start } = cloneWithoutPackages()
  writeFileSync(at('bin/npm'), '#!/bin/sh\nkill -KILL $PPID\n')
  expect(await start().ended).toEqual([null, 'SIGKILL'])
  writeFileSync(at('bin/npm'), NPM)
  writeFileSync(at('go'), '')

  const { said, ended } = start()

  expect(await said).toMatch(/^Installing/)
  expect(await ended).toEqual([0, null])
})

test('the devDependencies are installed, whatever NODE_ENV says', async () => {
  const { at, start } = cloneWithoutPackages()
  writeFileSync(at('go'), '')

  await start().ended

  expect(readFileSync(at('options'), 'utf8').split(' ')).toContain('--include=dev')
})

test('a folder that cannot be locked is named, and nothing is installed', async () => {
  const { root, at } = cloneWithoutPackages()
  mkdirSync(at('.install.lock'))

  const error = await setup.setUp(root).catch((thrown) => thrown)

  expect(error).toBeInstanceOf(setup.SetupError)
  expect(error.message).toContain(`${at('.install.lock')} cannot be locked`)
})
