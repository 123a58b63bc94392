// Each test file lies where tests/README.md says, and CI runs it.

import { existsSync, globSync, readFileSync } from 'node:fs'
import path from 'node:path'
import { expect, test } from 'vitest'

const ROOT = path.join(import.meta.dirname, '../..')
const MIRRORS = ['raft', 'node', 'client', 'cluster']
/** They divide the many tests of the folder above them. */
const SUBFOLDERS = [
  'raft/core/paper',
  'raft/core/scenarios',
  'node/capabilities/events/routes',
  'client/sdk/outbox/model',
]

const filesOf = (pattern) => globSync(pattern, { cwd: path.join(ROOT, 'tests') })
const foldersOf = (pattern) => new Set(filesOf(pattern).map((file) => file.split('/')[0]))

test('a unit test lies in the mirror of a folder of the product', () => {
  const folders = new Set(filesOf(`{${MIRRORS}}/**/*.test.ts`).map(path.dirname))

  const strange = [...folders].filter((folder) => !existsSync(path.join(ROOT, folder)))

  expect(strange.sort()).toEqual(SUBFOLDERS.toSorted())
})

test('each folder with tests that `npm test` leaves out is a part of CI', () => {
  const script = readFileSync(path.join(ROOT, '.ci/run'), 'utf8').replaceAll(/^ *#.*/gm, '')
  const [, gate, onlyFull] = /^everything\(\) \{(.*)\|\| run (.*?)\n\}/ms.exec(script)
  const partsIn = (text) => new Set(text.match(/[a-z]+/g))
  const arms = readFileSync(path.join(ROOT, '.ci/part'), 'utf8').matchAll(
    /^ {2}([a-z |]+)\)(.*?);;/gms,
  )
  const withVitest = partsIn(
    [...arms]
      .flatMap(([, names, commands]) => (commands.includes('slow_tests') ? names : []))
      .join(),
  )
  const runBy = (text) => partsIn(text).intersection(withVitest)

  expect(foldersOf('**/*.slow.test.ts').difference(runBy(gate))).toEqual(new Set())
  expect(foldersOf('**/*.full.test.ts').difference(runBy(gate + onlyFull))).toEqual(new Set())
})
