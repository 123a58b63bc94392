// The file that runs a node in a clone (cluster/local/node-program.ts).

import { execFileSync } from 'node:child_process'
import { existsSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { expect, onTestFinished, test } from 'vitest'

const ROOT = path.join(import.meta.dirname, '..', '..', '..')

test('a node that is built from another folder finds its native packages, and has its threads', () => {
  // Below node_modules, as nodeProgram() has it.
  const directory = path.join(ROOT, 'node_modules', '.cache', `test-${process.pid}`)
  onTestFinished(() => rmSync(directory, { recursive: true, force: true }))
  const run = (...args: string[]) =>
    execFileSync(process.execPath, args, { cwd: tmpdir(), encoding: 'utf8' })

  run(path.join(ROOT, 'cluster', 'packaging', 'bundle.ts'), directory)

  expect(run(path.join(directory, 'main.js'), '--help')).toContain('NODE_ID')
  for (const file of ['admission/reading-thread.js', 'events/edge/read-publish.js'])
    expect(existsSync(path.join(directory, 'node', file))).toBe(true)
})
