// The log that is kept with an outdated store, and the mark of a removed node.

import { mkdirSync, mkdtempSync, readdirSync, rmSync, symlinkSync, writeFileSync } from 'node:fs'
import { createServer } from 'node:net'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { beforeEach, expect, onTestFinished, test } from 'vitest'
import { leasePorts } from '../../../cluster/local/ports.ts'
import { readConfig } from '../../../node/config/config.ts'
import { keepLogWithStore, markRemoved } from '../../../node/data-dir/marks.ts'
import { EXIT, exitCodeOf } from '../../../node/exit-codes.ts'
import { startNode } from '../../../node/node.ts'

const [FIRST, SECOND] = [1, 2].map((number) => `000000000${number}-${'a'.repeat(32)}.log`)

let dataDir: string
const at = (...names: string[]) => path.join(dataDir, ...names)

beforeEach(() => {
  dataDir = mkdtempSync(path.join(tmpdir(), 'sekali-marks-'))
  onTestFinished(() => rmSync(dataDir, { recursive: true }))
  for (const name of ['log', 'state']) mkdirSync(at(name))
  writeFileSync(at('log', FIRST), 'entries of the fork')
})

test('a store that is put back keeps the log that it has', async () => {
  await keepLogWithStore(dataDir)
  rmSync(at('log', FIRST))
  writeFileSync(at('log', SECOND), 'entries of the leader')

  await keepLogWithStore(dataDir)

  expect(readdirSync(at('state', 'raft-log'))).toEqual([FIRST])
})

test('a log that was kept only in part does not pass for complete', async () => {
  symlinkSync(at('nowhere'), at('log', SECOND))
  await expect(keepLogWithStore(dataDir)).rejects.toThrow()
  expect(readdirSync(at('state'))).toEqual(['raft-log.new'])
  rmSync(at('log', SECOND))
  writeFileSync(at('log', SECOND), 'more entries')

  await keepLogWithStore(dataDir)

  expect(readdirSync(at('state'))).toEqual(['raft-log'])
  expect(readdirSync(at('state', 'raft-log'))).toEqual([FIRST, SECOND])
})

test('a removed node says so, although its port is taken and its log cannot be read', async () => {
  const { basePort, release } = await leasePorts()
  onTestFinished(release)
  const other = createServer()
  await new Promise((resolve) => other.listen(basePort, '127.0.0.1', resolve))
  onTestFinished(() => void other.close())
  rmSync(at('log'), { recursive: true })
  writeFileSync(at('log'), '')
  await markRemoved(dataDir)
  const env = {
    ...{ NODE_ID: 'n1', PEERS: 'n1=http://127.0.0.1:9000', DATA_DIR: dataDir },
    ...{ HOST: '127.0.0.1', OPS_HOST: '127.0.0.1', OPS_PORT: `${basePort}` },
  }

  const error = await startNode(readConfig(env, () => ({})).config, {}).catch((reason) => reason)

  expect(exitCodeOf(error)).toBe(EXIT.foreignDirectory)
})
