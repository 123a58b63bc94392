// Programs that are killed, and what must end with them.

import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { existsSync } from 'node:fs'
import path from 'node:path'
import { createInterface } from 'node:readline'
import { expect, onTestFinished, test } from 'vitest'
import { isAlive, markOf } from '../../../cluster/commands/common/running.ts'
import { leasePorts } from '../../../cluster/local/ports.ts'
import { until } from '../follow-world.ts'

const ROOT = path.join(import.meta.dirname, '..', '..', '..')

/** Runs a program below `command`, and resolves with the first line that it prints, read as JSON. */
async function firstLineOf(command: string, args: readonly string[], env: object = {}) {
  const child = spawn(command, args, {
    cwd: ROOT,
    env: { ...process.env, ...env },
    stdio: ['ignore', 'pipe', 'inherit'],
  })
  onTestFinished(() => void child.kill('SIGKILL'))
  const [line] = await once(createInterface(child.stdout), 'line')
  return { child, told: JSON.parse(line) }
}

const CLUSTER = `
  import { mkdtempSync } from 'node:fs'
  import { tmpdir } from 'node:os'
  import { DataDir } from './cluster/local/data-dir.ts'
  import { ClusterProcesses } from './cluster/local/processes.ts'
  const temporary = mkdtempSync(tmpdir() + '/sekali-guard-')
  const entry = './tests/cluster/local/stub-node.mjs'
  const cluster = new ClusterProcesses({ dataDir: DataDir.open(temporary), count: 3, basePort: ${(await leasePorts()).basePort}, entry, temporary })
  cluster.startAll()
  await cluster.waitForAll()
  await cluster.kill('n3')
  cluster.signal('n2', 'SIGSTOP')
  console.log(JSON.stringify({ temporary, pids: [cluster.pid('n1'), cluster.pid('n2')] }))`

test('the nodes of a killed program end, also a paused one, and its temporary directory goes', async () => {
  const node = ['--input-type=module', '--eval', CLUSTER]
  const { child, told } = await firstLineOf(process.execPath, node)
  const nodes = told.pids.map(markOf)
  expect(nodes.map(isAlive)).toEqual([true, true])

  child.kill('SIGKILL')

  await until('the nodes are gone', () => !nodes.some(isAlive))
  await until('their directory is gone', () => !existsSync(told.temporary))
})

const COMMAND = `
  import { endWithStarter } from './cluster/commands/common/starter.ts'
  endWithStarter()
  process.on('SIGTERM', () => process.exit())
  setInterval(() => {}, 1000)
  console.log(process.pid)`

// `npm run` has a shell between itself and the command. The `true` keeps that shell on every system.
const NPM = `
  const { spawn } = require('node:child_process')
  spawn('sh', ['-c', process.env.SHELL_COMMAND + '; true'], { stdio: 'inherit' })`

const NODE_COMMAND = '"$NODE" --input-type=module --eval "$COMMAND"'

// Like the shipper of a soak, the command is a child of the program that npm has started.
const STARTER = `
  const { spawn } = require('node:child_process')
  const env = { ...process.env, STARTER_PID: process.pid }
  spawn('sh', ['-c', 'exec ' + process.env.NODE_COMMAND], { stdio: 'inherit', env })`

test.skipIf(process.platform !== 'linux').each([
  ['a command', NODE_COMMAND],
  ['a command below another program', '"$NODE" --eval "$STARTER"'],
])('%s ends when its npm is killed', async (_, shellCommand) => {
  const env = {
    ...{ NODE: process.execPath, COMMAND, NODE_COMMAND, STARTER },
    ...{ SHELL_COMMAND: shellCommand, npm_lifecycle_event: 'start', STARTER_PID: '' },
  }
  const { child, told } = await firstLineOf(process.execPath, ['--eval', NPM], env)
  const command = markOf(told)
  onTestFinished(() => void (isAlive(command) && process.kill(told, 'SIGKILL')))
  expect(isAlive(command)).toBe(true)

  child.kill('SIGKILL')

  await until('the command has ended', () => !isAlive(command))
})
