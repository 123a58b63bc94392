// What `sekali` says about itself, and that all files with a version have the same one.

import { spawnSync } from 'node:child_process'
import { readFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { expect, test } from 'vitest'
import { COMMANDS, helpText } from '../../cluster/commands.mjs'

const ROOT = path.join(import.meta.dirname, '..', '..')
const read = (file: string) => readFileSync(path.join(ROOT, file), 'utf8')
const { version } = JSON.parse(read('package.json'))

function sekali(...words: string[]) {
  const program = path.join(ROOT, 'cluster/sekali.mjs')
  return spawnSync(process.execPath, [program, ...words], { cwd: tmpdir(), encoding: 'utf8' })
}

test('sekali --version prints the version of the package, in any directory', () => {
  expect(sekali('--version')).toMatchObject({ status: 0, stdout: `sekali ${version}\n` })
})

test('sekali help COMMAND prints the options of the command, and does not run it', () => {
  const stdout = helpText('search', COMMANDS.search)

  expect(sekali('help', 'search')).toMatchObject({ status: 0, stdout, stderr: '' })
})

test.each(['help', 'help --help'])('sekali %s lists the commands', (line) => {
  const { status, stdout } = sekali(...line.split(' '))

  expect(status).toBe(0)
  expect(stdout).toContain(COMMANDS.backup.summary)
})

test('help for a command that does not exist is a usage error', () => {
  const { status, stderr } = sekali('help', 'serach')

  expect(status).toBe(2)
  expect(stderr).toContain('there is no command "serach"')
})

test.each([
  ['package-lock.json', /"version": "(.+)"/],
  ['client/python/pyproject.toml', /^version = "(.+)"/m],
  ['docs/examples/kubernetes.yaml', /image: \S+:(\S+)/],
  ['docs/examples/logs-daemonset.yaml', /image: \S+:(\S+)/],
  ['CHANGELOG.md', /^## (\d\S+)/m],
])('%s has the version of package.json', (file, pattern) => {
  expect(pattern.exec(read(file))?.[1]).toBe(version)
})
