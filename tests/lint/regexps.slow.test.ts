// No regular expression of the product needs more than linear time. recheck decides most of them by
// their automaton, and tries the others with a seeded search for slow inputs.

import { execFileSync } from 'node:child_process'
import { globSync, readFileSync } from 'node:fs'
import path from 'node:path'
import { runInNewContext } from 'node:vm'
import { check } from 'recheck'
import ts from 'typescript'
import { expect, test } from 'vitest'
import { TEXT_FORMATS } from '../../client/contract/logs/log-formats.ts'
import { ACCESS_LOG_FORMAT, KNOWN_FORMATS } from '../../client/contract/logs/time-formats.ts'
import { PREVIOUS } from '../released/releases.ts'
import { IS_FULL, volume } from '../volume.ts'

const ROOT = path.join(import.meta.dirname, '../..')
/** Its expression is made of a query: at most 48 literal bytes, without a quantifier. */
const BUILT_FROM_INPUT = 'node/machine/search/needle.ts'
/** Imported constants and parameters for which `name` cannot stand. */
const KNOWN = { flags: '', parts: [{ raw: [''] }] }
/** A function makes these, so its source does not show them. */
const FOLDER_OF_FORMATS = 'client/contract/logs/'
const COMPILED = [
  ...KNOWN_FORMATS,
  ACCESS_LOG_FORMAT,
  ...TEXT_FORMATS.map(({ pattern }) => pattern),
].map((expression) => ({
  place: 'a table of formats',
  expression,
}))

/** Each literal, and each `new RegExp` with the constants of its file filled in. */
function expressionsIn(file) {
  const text = readFileSync(path.join(ROOT, file), 'utf8')
  const source = ts.createSourceFile(file, text, ts.ScriptTarget.Latest, true)
  const constants = new Map(
    source.statements
      .filter(ts.isVariableStatement)
      .flatMap(({ declarationList }) => declarationList.declarations)
      .map(({ name, initializer }) => [name.getText(), initializer]),
  )
  const evaluate = (node) => runInNewContext(node.getText(), scope)
  // A parameter stands for a name that the program itself gives.
  const scope = new Proxy(
    {},
    {
      has: () => true,
      get: (_, name) =>
        constants.has(name)
          ? evaluate(constants.get(name))
          : (KNOWN[name] ?? globalThis[name] ?? 'name'),
    },
  )
  const found = []
  const visit = (node) => {
    const isCall = ts.isNewExpression(node) || ts.isCallExpression(node)
    const isBuilt = isCall && node.expression.getText() === 'RegExp' && file !== BUILT_FROM_INPUT
    if (isBuilt || ts.isRegularExpressionLiteral(node)) {
      const { line } = source.getLineAndCharacterOfPosition(node.getStart())
      found.push({ place: `${file}:${line + 1}`, expression: evaluate(node) })
    }
    ts.forEachChild(node, visit)
  }
  visit(source)
  return found
}

/** The search takes an input that runs out of time for a slow one. On a busy machine, only its steps may decide. */
const LIMITS_MS = {
  timeout: 240_000,
  seedingTimeout: 30_000,
  incubationTimeout: 30_000,
  attackTimeout: 30_000,
}

const SEARCH = { maxIteration: volume(1, 10), maxInitialGenerationSize: volume(50, 500) }

/** Null for an expression that is linear. */
async function faultOf({ source, flags }) {
  const { status, complexity, error } = await check(source, flags, { ...LIMITS_MS, ...SEARCH })
  return status === 'safe' ? null : (complexity?.summary ?? error.kind)
}

/** The files that are as the previous release had them. The small volume does not search their expressions again. */
function releasedFiles() {
  const git = (...words) => execFileSync('git', words, { cwd: ROOT, encoding: 'utf8' }).split('\n')
  const changed = new Set(git('diff', '--name-only', '--no-renames', PREVIOUS))
  return new Set(git('ls-tree', '-r', '--name-only', PREVIOUS)).difference(changed)
}

test('the check tells a quadratic expression from a linear one', async () => {
  expect([await faultOf(/0+$/), await faultOf(/^0+/)]).toEqual(['2nd degree polynomial', null])
})

test('every regular expression of the product is linear', async () => {
  const files = globSync('{raft,node,client,cluster}/**/*.{ts,mjs}', { cwd: ROOT })
  const expressions = [...files.flatMap(expressionsIn), ...COMPILED]
  const released = IS_FULL ? new Set() : releasedFiles()
  const isDue = ({ place }) =>
    place.includes(':')
      ? !released.has(place.split(':')[0])
      : files.some((file) => file.startsWith(FOLDER_OF_FORMATS) && !released.has(file))

  const slow = []
  const checked = new Set()
  for (const { place, expression } of expressions.filter(isDue)) {
    if (checked.has(String(expression))) continue
    checked.add(String(expression))
    const fault = await faultOf(expression)
    if (fault !== null) slow.push(`${place} ${expression}: ${fault}`)
  }

  expect(expressions.length).toBeGreaterThan(150)
  expect(slow).toEqual([])
}, 1_200_000)
