// On Windows, what cannot work says so before it installs or writes anything, and the rest still runs.
// The processes here only believe that they are on Windows.

import { spawnSync } from 'node:child_process'
import { cpSync, globSync, mkdtempSync, readdirSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { afterEach, beforeEach, expect, test } from 'vitest'

const ROOT = path.join(import.meta.dirname, '..', '..')
const SEKALI = path.join(ROOT, 'cluster', 'sekali.mjs')
const AS_WINDOWS = "data:text/javascript,Object.defineProperty(process,'platform',{value:'win32'})"
/** It would choose its binary for Windows if it were loaded later. */
const LEVEL_FIRST = ['--require', path.join(ROOT, 'node_modules', 'classic-level')]
const REFUSAL = 'needs Linux, macOS or WSL'

let directory: string

beforeEach(() => {
  directory = mkdtempSync(path.join(tmpdir(), 'sekali-windows-'))
})

afterEach(() => rmSync(directory, { recursive: true, force: true }))

/** Without a PATH, no npm could start. */
function run(parameters: readonly string[], env: object = {}) {
  return spawnSync(process.execPath, ['--import', AS_WINDOWS, ...parameters], {
    cwd: directory,
    env: { ...process.env, PATH: '', TMPDIR: directory, ...env },
    encoding: 'utf8',
    timeout: 60_000,
  })
}

/** The part of a clone that runs before anything is installed. */
function freshClone(): string {
  const files = [...globSync('cluster/*.mjs', { cwd: ROOT }), 'cluster/commands/start.ts']
  for (const file of files) cpSync(path.join(ROOT, file), path.join(directory, file))
  return path.join(directory, 'cluster', 'sekali.mjs')
}

test.each(['start', 'init', 'node', 'kill', 'restart', 'backup', 'chaos', 'bench'])(
  '`sekali %s` is refused',
  (name) => {
    const { status, stderr } = run([freshClone(), name])

    expect(stderr).toMatch(new RegExp(`^sekali ${name} ${REFUSAL}`))
    expect(status).toBe(2)
    expect(readdirSync(directory)).toEqual(['cluster'])
  },
)

test('in a fresh clone, another command asks for `npm ci`, and does not blame the network', () => {
  const { status, stderr } = run([freshClone(), 'tail'])

  expect(stderr).toMatch(/^A node of sekali needs Linux.*\n.*run `npm ci` first\.\n$/)
  expect(status).toBe(1)
})

test('a command that runs no node works', () => {
  const { status, stderr } = run([SEKALI, 'client', 'add', 'a', '--may', 'observe'], {
    CLIENTS_FILE: 'clients.json',
  })

  expect(status, stderr).toBe(0)
  expect(readdirSync(directory)).toContain('clients.json')
})

test('startCluster() is refused', () => {
  const code = `(await import(${JSON.stringify(path.join(ROOT, 'cluster/testing.ts'))})).startCluster()`

  expect(run(['--input-type=module', '--eval', code]).stderr).toContain(`startCluster() ${REFUSAL}`)
  expect(readdirSync(directory)).toEqual([])
})

test('the program of a node is refused, but it still checks settings', () => {
  const env = { NODE_ID: 'n1', PEERS: 'n1=http://127.0.0.1:2', DATA_DIR: 'data' }

  const { status, stderr } = run([...LEVEL_FIRST, path.join(ROOT, 'node', 'main.ts')], env)

  expect(stderr).toContain(REFUSAL)
  expect(status).toBe(2)
  expect(readdirSync(directory)).toEqual([])
  expect(run([...LEVEL_FIRST, SEKALI, 'node', '--print-config'], env).stdout).toContain('n1')
})
