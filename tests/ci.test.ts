// No test file is left out: each belongs to a suite that CI always runs, or to a turn of its rotation.

import { execFileSync } from 'node:child_process'
import { globSync, readFileSync } from 'node:fs'
import path from 'node:path'
import { expect, test } from 'vitest'
import { HEAVY, LONG, NEED_MORE_THAN_NPM, PROCESSES, ROTATED } from './suites.ts'

const ROOT = path.dirname(import.meta.dirname)
const RUN = readFileSync(path.join(ROOT, '.ci/run'), 'utf8')
const filesOf = (pattern) => globSync(pattern, { cwd: ROOT }).sort()
const turn = (...args: string[]) =>
  execFileSync(path.join(ROOT, '.ci/turn'), args, { encoding: 'utf8' })

test('the turns that the seed chooses from run each rotated file and each part of the zoo exactly once', () => {
  const turns = Array.from({ length: Number(turn('--count')) }, (_, number) => String(number))
  const commands = turns.map((number) => turn(number, '--print')).join('')

  const files = [...commands.matchAll(/^npm run test:(\w+)(?: -- (.+))?$/gm)].flatMap(
    ([, suite, named]) => named?.split(' ') ?? filesOf(`tests/${suite}/**/*.test.ts`),
  )

  expect(files.sort()).toEqual(filesOf([NEED_MORE_THAN_NPM, ...ROTATED]))
  expect(commands.match(/(?<=--zoo --part ).+/g)).toEqual(
    turns.map((number) => `${number}/${turns.length}`),
  )
  expect(RUN).toContain('turns=$(.ci/turn --count)')
  expect(RUN).toContain('.ci/turn $((seed % turns))')
})

test('every run checks each release', () => {
  const checked = RUN.match(/(?<=^ *npx node \$released\/)\w+(?=\/check.mjs$)/gm)

  expect(checked).toEqual(['f166053', '6b9bb8f', '2edddd3', '415e360'])
})

test('every run has all other files', () => {
  expect(RUN.split('\n')).toEqual(
    expect.arrayContaining(['npm test', 'npx vitest run --mode unrotated']),
  )
  for (const pattern of [...PROCESSES, ...LONG, ...HEAVY, ...ROTATED])
    expect(filesOf(pattern), pattern).not.toEqual([])
  expect(filesOf([...PROCESSES, ...LONG, ...HEAVY])).toEqual(
    expect.arrayContaining(filesOf(ROTATED)),
  )
})
