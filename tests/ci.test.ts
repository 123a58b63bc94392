// No test file is left out: each belongs to a suite that CI always runs, or to a turn of its rotation.

import { execFileSync } from 'node:child_process'
import { globSync, readFileSync } from 'node:fs'
import path from 'node:path'
import { expect, test } from 'vitest'
import { HEAVY, LONG, NEED_MORE_THAN_NPM, PROCESSES } from './suites.ts'

const ROOT = path.dirname(import.meta.dirname)
const RUN = readFileSync(path.join(ROOT, '.ci/run'), 'utf8')
const filesOf = (pattern) => globSync(pattern, { cwd: ROOT }).sort()

test('the turns that the seed chooses from run each file of the other suites exactly once', () => {
  const turns = Number(/\.ci\/turn \$\(\(seed % (\d+)\)\)/.exec(RUN)[1])
  const commands = Array.from({ length: turns }, (_, turn) =>
    execFileSync(path.join(ROOT, '.ci/turn'), [String(turn), '--print'], { encoding: 'utf8' }),
  ).join('')

  const files = [...commands.matchAll(/^npm run test:(\w+)(?: -- (.+))?$/gm)].flatMap(
    ([, suite, named]) => named?.split(' ') ?? filesOf(`tests/${suite}/**/*.test.ts`),
  )

  expect(files.sort()).toEqual(filesOf(NEED_MORE_THAN_NPM))
  expect(commands.match(/(?<=--zoo --tenth )\d+/g).join('')).toBe('0123456789')
})

test('every run has the two suites that need only npm', () => {
  expect(RUN.split('\n')).toEqual(expect.arrayContaining(['npm test', 'npm run test:processes']))
  for (const pattern of [...PROCESSES, ...LONG, ...HEAVY])
    expect(filesOf(pattern), pattern).not.toEqual([])
})
