// How a command finds out whether everything is installed, and whether Node.js is new enough.

import { spawnSync } from 'node:child_process'
import path from 'node:path'
import { expect, test } from 'vitest'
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
  ['v22.19.0', true],
  ['v24.0.1', true],
  ['v22.18.9', false],
  ['v23.5.0', false],
  ['v20.20.2', false],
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
