// The bundles from which CI loads commands and nodes (tests/bundles). Without them it would only be slower, in silence.

import { execFileSync, spawnSync } from 'node:child_process'
import { readFileSync, writeFileSync } from 'node:fs'
import path from 'node:path'
import { beforeAll, expect, test } from 'vitest'
import { directoryOfFile } from '../fixture.ts'

const ROOT = path.join(import.meta.dirname, '..', '..')
const directory = directoryOfFile()
const inBundles = (file: string): string => path.join(directory, file)

beforeAll(() => {
  execFileSync(process.execPath, [path.join(ROOT, 'tests/bundles/build.ts'), directory])
  // These programs only name themselves.
  const programs = JSON.parse(readFileSync(inBundles('programs.json'), 'utf8'))
  programs.bundles[path.join(ROOT, 'node/main.ts')] = inBundles('node.mjs')
  writeFileSync(inBundles('programs.json'), JSON.stringify(programs))
  for (const name of ['node', 'tail'])
    writeFileSync(inBundles(`${name}.mjs`), `console.log('the bundle of ${name}')`)
})

test.each([
  ['cluster/sekali.mjs tail', 'tail'],
  ['cluster/commands/tail.ts', 'tail'],
  ['cluster/sekali.mjs node', 'node'],
  ['node/main.ts', 'node'],
])('`node %s` loads the bundle of %s', (words, name) => {
  const env = { ...process.env, NODE_OPTIONS: `--require "${inBundles('preload.cjs')}"` }

  const { stdout } = spawnSync(process.execPath, [...words.split(' '), '--no-such-option'], {
    cwd: ROOT,
    env,
    encoding: 'utf8',
  })

  expect(stdout).toBe(`the bundle of ${name}\n`)
})
