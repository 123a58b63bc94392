// The house is in order, and the rules would notice if it were not.

import { readdirSync, readFileSync } from 'node:fs'
import path from 'node:path'
import { describe, expect, test } from 'vitest'
import { brokenRules, FUNCTION_LINES_MAX, longFunctions, ORDER, type Sources } from './layering.ts'

const ROOT = path.join(import.meta.dirname, '../..')
const FOLDERS = ['raft', 'node', 'client', 'cluster', 'tests']
const HEADER = '// What it is for.\n\n'

function sourcesOfRepository(): Sources {
  const files = FOLDERS.flatMap((folder) =>
    readdirSync(path.join(ROOT, folder), { recursive: true, encoding: 'utf8' })
      .filter((name) => /\.(ts|mjs)$/.test(name))
      .map((name) => path.posix.join(folder, name.split(path.sep).join('/'))),
  )
  return new Map(files.map((file) => [file, readFileSync(path.join(ROOT, file), 'utf8')]))
}

function dependenciesOfRepository(): Set<string> {
  const manifest = JSON.parse(readFileSync(path.join(ROOT, 'package.json'), 'utf8'))
  return new Set(Object.keys(manifest.dependencies))
}

/** What the rules say of these files, given their text below the header. */
function judged(files: Record<string, string>): string[] {
  const sources = new Map(Object.entries(files).map(([file, text]) => [file, HEADER + text]))
  return brokenRules(sources, new Set(['undici']))
}

test('the house is in order', () => {
  const sources = sourcesOfRepository()

  expect(sources.size).toBeGreaterThan(30)
  expect(brokenRules(sources, dependenciesOfRepository())).toEqual([])
})

test('a package whose private files we import has an exact version', () => {
  const { dependencies } = JSON.parse(readFileSync(path.join(ROOT, 'package.json'), 'utf8'))

  for (const name of ['classic-level', 'undici']) expect(dependencies[name]).toMatch(/^[\d.]+$/)
})

test('commands write to the terminal only through commands/common/terminal.ts', () => {
  const writes = /\bconsole\.\w+\(|\bprocess\.std(?:out|err)\b(?!\.(?:fd|isTTY)\b)/
  const writers = [...sourcesOfRepository()]
    .filter(([file]) => file.startsWith('cluster/') && file.endsWith('.ts'))
    .filter(([, text]) => writes.test(text.replaceAll(/new Screen\(process\.\w+\)/g, '')))

  expect(writers.map(([file]) => file)).toEqual(['cluster/commands/common/terminal.ts'])
})

/** A ratchet: lower these figures when you shorten a function, and never raise them. */
const LONG = { functions: 11, longest: 199 }

test(`functions of more than ${FUNCTION_LINES_MAX} lines only become fewer and shorter`, () => {
  const found = longFunctions(sourcesOfRepository())

  expect({ functions: found.length, longest: found[0]?.lines }, JSON.stringify(found)).toEqual(LONG)
})

test('CONTRIBUTING.md shows the order', () => {
  const page = readFileSync(path.join(ROOT, 'CONTRIBUTING.md'), 'utf8').replaceAll(/\s+/g, ' ')

  for (const [top, line] of Object.entries(ORDER)) expect(page).toContain(`${top}/: ${line}`)
})

describe('a planted violation is caught', () => {
  test.each([
    ['raft/core/a.ts', "import { x } from '../ports.ts'", 'imports raft/ports.ts'],
    ['raft/core/a.ts', "import type { x } from '../ports.ts'", 'imports raft/ports.ts'],
    ['node/machine/packs/a.ts', "import '../columns/b.ts'", 'imports node/machine/columns/b.ts'],
    ['node/machine/search/a.ts', "import '../queries/b.ts'", 'imports node/machine/queries/b.ts'],
    ['raft/core/a.ts', "import { x } from 'node:fs'", 'imports node:fs'],
    ['raft/core/a.ts', "export * from 'undici'", 'imports undici'],
    ['raft/core/a.ts', "type X = import('undici').Pool", 'imports undici'],
    ['raft/a.ts', "import { x } from '../node/b.ts'", 'imports node/b.ts'],
    ['raft/a.ts', "import { x } from 'left-pad'", 'imports left-pad'],
    ['raft/a.ts', 'export const x = import(name)', 'imports a computed name'],
    ['node/a.ts', "import { x } from '../cluster/b.ts'", 'imports cluster/b.ts'],
    [
      'node/capabilities/page/status/a.mjs',
      "import { x } from '../b.ts'",
      'imports node/capabilities/page/b.ts',
    ],
    ['node/capabilities/page/status/a.mjs', "import { x } from 'undici'", 'imports undici'],
    [
      'node/front/http/a.ts',
      "import type { x } from '../../capabilities/events/b.ts'",
      'imports node/capabilities/events/b.ts',
    ],
    [
      'node/front/http/a.ts',
      "import { x } from '../../capabilities/events/index.ts'",
      'imports node/capabilities/events/index.ts',
    ],
    [
      'node/machine/a.ts',
      "import { x } from '../capabilities/events/b.ts'",
      'imports node/capabilities/events/b.ts',
    ],
    [
      'node/machine/a.ts',
      "import { x } from '../front/access/b.ts'",
      'imports node/front/access/b.ts',
    ],
    ['node/leveldb/a.ts', "import { x } from '../machine/b.ts'", 'imports node/machine/b.ts'],
    ['node/util/a.ts', "import { x } from '../front/api.ts'", 'imports node/front/api.ts'],
    [
      'node/capabilities/page/common/a.mjs',
      "import '../status/b.mjs'",
      'imports node/capabilities/page/status/b.mjs',
    ],
    [
      'node/capabilities/page/explorer/a.mjs',
      "import '../status/b.mjs'",
      'imports node/capabilities/page/status/b.mjs',
    ],
    [
      'node/capabilities/queue/replicated/a.ts',
      "import '../local/b.ts'",
      'imports node/capabilities/queue/local/b.ts',
    ],
    [
      'node/capabilities/queue/replicated/a.ts',
      "import '../../../front/api.ts'",
      'imports node/front/api.ts',
    ],
    ['node/capabilities/queue/replicated/a.ts', "import 'node:fs'", 'imports node:fs'],
    ['node/capabilities/queue/replicated/a.ts', 'const now = Date.now()', 'names Date'],
    [
      'node/capabilities/queue/local/a.ts',
      "import '../routes/b.ts'",
      'imports node/capabilities/queue/routes/b.ts',
    ],
    ['client/contract/logs/a.ts', "import '../api/b.ts'", 'imports client/contract/api/b.ts'],
    ['client/contract/api/a.ts', "import '../files/b.ts'", 'imports client/contract/files/b.ts'],
    ['cluster/shipper/a.ts', "import '../verify/ledger/b.ts'", 'imports cluster/verify/ledger/'],
    ['cluster/local/a.ts', "import '../commands/start.ts'", 'imports cluster/commands/start.ts'],
    ['cluster/verify/new/a.ts', '', 'has no place in the order'],
    ['client/sdk/new/a.ts', '', 'has no place in the order'],
    ['node/new/a.ts', '', 'has no place in the order'],
    ['node/a.ts', "import { x } from '../client/index.ts'", 'imports client/index.ts'],
    ['node/a.ts', "import { x } from 'vitest'", 'imports vitest'],
    [
      'cluster/commands/common/a.ts',
      "import { x } from '../../local/b.ts'",
      'imports cluster/local/b.ts',
    ],
    ['client/a.ts', "import { x } from '../node/b.ts'", 'imports node/b.ts'],
    ['client/a.ts', "import { x } from 'hono'", 'imports hono'],
    ['client/sdk/a.ts', "import { x } from 'node:fs'", 'imports node:fs'],
    ['cluster/a.ts', "import { x } from '../node/main.ts'", 'imports node/main.ts'],
    ['cluster/a.ts', "import { x } from '../raft/ports.ts'", 'imports raft/ports.ts'],
    ['raft/core/a.ts', 'const now = Date.now()', 'names Date'],
    ['raft/core/a.ts', 'const x = Math.random()', 'names Math.random'],
    ['raft/core/a.ts', 'setTimeout(f, 1)', 'names setTimeout'],
    ['raft/core/a.ts', 'export async function f() {}', 'names async'],
    ['raft/core/a.ts', 'await f()', 'names await'],
    ['raft/core/a.ts', 'for await (const x of y) f(x)', 'names await'],
    ['raft/core/a.ts', 'const x: Promise<void> = f()', 'names Promise'],
    ['raft/core/a.ts', "console.log('x')", 'names console'],
    ['raft/core/a.ts', "Buffer.from('x')", 'names Buffer'],
    ['raft/core/a.ts', 'process.exit(1)', 'names process'],
  ])('%s: %s', (file, text, complaint) => {
    const broken = judged({ [file]: text })

    expect(broken).toHaveLength(1)
    expect(broken[0]).toContain(complaint)
  })

  test('a room that imports the inside of another, or what only puts rooms together', () => {
    const rooms = { 'node/capabilities/locks/index.ts': '', 'node/capabilities/queue/index.ts': '' }
    const broken = judged({
      ...rooms,
      'node/capabilities/queue/take.ts': [
        "import { held } from '../locks/held.ts'",
        "import { locks } from '../locks/index.ts'",
        "import { answer } from '../../front/http/answer.ts'",
        "import { Group } from '../../group/group.ts'",
      ].join('\n'),
    })

    expect(broken).toEqual([
      'node/capabilities/queue/take.ts imports node/capabilities/locks/held.ts, which node/capabilities/queue/ may not',
      'node/capabilities/queue/take.ts imports node/group/group.ts, which node/capabilities/queue/ may not',
    ])
  })

  test('the inside of another room, from a subfolder or in one', () => {
    const rooms = ['locks', 'queue', 'hooks'].map((name) => [
      `node/capabilities/${name}/index.ts`,
      '',
    ])
    const broken = judged({
      ...Object.fromEntries(rooms),
      'node/capabilities/queue/routes/a.ts': "import '../../locks/b.ts'",
      'node/capabilities/hooks/a.ts': "import '../queue/local/b.ts'",
    })

    expect(broken).toEqual([
      'node/capabilities/queue/routes/a.ts imports node/capabilities/locks/b.ts, which node/capabilities/queue/routes/ may not',
      'node/capabilities/hooks/a.ts imports node/capabilities/queue/local/b.ts, which node/capabilities/hooks/ may not',
    ])
  })

  test('a long function, also inside a class', () => {
    const method = (lines: number) => `class A {\nf() {\n${'g()\n'.repeat(lines - 2)}}\n}`
    const sources = new Map([70, 71].map((lines) => [`raft/${lines}.ts`, method(lines)]))

    expect(longFunctions(sources)).toEqual([{ at: 'raft/71.ts:2', lines: 71 }])
  })

  test('a circle of imports', () => {
    const broken = judged({
      'raft/a.ts': "import { b } from './b.ts'",
      'raft/b.ts': "import { a } from './a.ts'",
    })

    expect(broken).toEqual(['a circle of imports: raft/a.ts → raft/b.ts → raft/a.ts'])
  })

  test('a file without a header, and a line that is too long', () => {
    const sources = new Map([
      ['raft/c.ts', `${HEADER}// ${'x'.repeat(98)}`],
      ['raft/b.ts', 'export const b = 1\n'],
    ])

    expect(brokenRules(sources, new Set())).toEqual([
      'raft/c.ts:3 is longer than 100 columns',
      'raft/b.ts does not begin with a header comment',
    ])
  })
})

test('comments and strings may name what code may not', () => {
  expect(judged({ 'raft/core/a.ts': "// Date and Promise\nconst x = 'await process'" })).toEqual([])
})

test('types may refer to each other in a circle only in tests', () => {
  const circle = (folder: string) =>
    judged({
      [`${folder}/a.ts`]: "import { b } from './b.ts'",
      [`${folder}/b.ts`]: "import type { A } from './a.ts'",
    })

  expect(circle('raft')).toEqual(['a circle of imports: raft/a.ts → raft/b.ts → raft/a.ts'])
  expect(circle('tests')).toEqual([])
})
