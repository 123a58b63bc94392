// A node that cannot start says why, and what to do, in one line.

import { spawnSync } from 'node:child_process'
import { once } from 'node:events'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { createServer } from 'node:net'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { nodeProgram } from '../../cluster/local/node-program.ts'
import { leasePorts } from '../../cluster/local/ports.ts'

const { basePort: PORT } = await leasePorts()

function startedIn(dataDir: string) {
  const env = { NODE_ID: 'n1', PEERS: `n1=http://127.0.0.1:${PORT + 1}`, LOG_LEVEL: 'error' }
  const { status, stderr } = spawnSync(process.execPath, [nodeProgram()], {
    env: { ...process.env, ...env, PORT: String(PORT), DATA_DIR: dataDir },
    encoding: 'utf8',
  })
  return { status, said: stderr }
}

function temporaryDirectory(): string {
  const directory = mkdtempSync(path.join(tmpdir(), 'sekali-refusals-'))
  onTestFinished(() => rmSync(directory, { recursive: true, force: true }))
  return directory
}

test('a folder that it cannot use', () => {
  const file = path.join(temporaryDirectory(), 'file')
  writeFileSync(file, '')

  expect(startedIn(path.join(file, 'data'))).toEqual({
    status: 7,
    said: expect.stringMatching(/^sekali n1: ENOTDIR.* DATA_DIR must be a folder .*\n$/),
  })
})

test('a port that another program uses', async () => {
  const server = createServer().listen(PORT, '127.0.0.1')
  onTestFinished(() => void server.close())
  await once(server, 'listening')

  expect(startedIn(temporaryDirectory())).toEqual({
    status: 8,
    said: expect.stringMatching(/^sekali n1: .*EADDRINUSE.*\. Stop the other program, .*\n$/),
  })
})
