// What comments and documents cite exists in this repository: files, headings, rules and invariants.
//
// A citation is a name that ends with .md, from the root or from the citing file's own folder. It may be followed by a
// heading in quotes (raft/README.md, "Snapshots"). "rule 4" and "I7" stand in raft/README.md or node/README.md, whoever cites them.

import { existsSync, globSync, readFileSync, statSync } from 'node:fs'
import path from 'node:path'
import { expect, test } from 'vitest'

const ROOT = path.join(import.meta.dirname, '../..')
const RULES = ['raft/README.md', 'node/README.md']
  .map((file) => readFileSync(path.join(ROOT, file), 'utf8'))
  .join('')
const TEXTS =
  '{raft,node,client,cluster,tests,docs,.}/**/*.{ts,mjs,js,py,css,html,json,yml,conf,md}'
const SOURCES = /\.(ts|mjs)$/
const SELF = 'tests/docs/citations.test.ts'

interface Text {
  readonly file: string
  readonly text: string
}

/** One sentence for each citation that leads nowhere. */
function lostCitations({ file, text }: Text): string[] {
  const lost: string[] = []
  const cited = /(?<![\w/.#:*-])((?:\.{0,2}\/)?[\w./-]*\w\.md)(?:[,:] "([^"\n]+)")?/g
  for (const [, name = '', heading] of text.matchAll(cited)) {
    const places = [name, path.join(path.dirname(file), name)].map((at) => path.join(ROOT, at))
    const found = places.find((place) => existsSync(place))
    if (found === undefined) lost.push(`${file} cites ${name}, which does not exist`)
    else if (heading !== undefined && !headingsOf(found).includes(heading))
      lost.push(`${file} cites "${heading}" of ${name}, which has no such heading`)
  }
  if (!SOURCES.test(file)) return lost
  for (const [, rule] of text.matchAll(/\brule (\d+)\b/gi))
    if (!RULES.includes(`### Rule ${rule}:`)) lost.push(`${file} cites rule ${rule}`)
  for (const [, invariant] of text.matchAll(/\bI(\d{1,2})\b/g))
    if (!RULES.includes(`| I${invariant} |`)) lost.push(`${file} cites invariant I${invariant}`)
  return lost
}

function headingsOf(file: string): string[] {
  return [...readFileSync(file, 'utf8').matchAll(/^#+ (.+)$/gm)].map((found) => found[1]!)
}

function texts(): Text[] {
  const files = globSync(TEXTS, {
    cwd: ROOT,
    exclude: (name) => /(^|\/)(node_modules|data|dist|\.git)$/.test(name),
  })
  const named = new Set(files.map((file) => path.posix.normalize(file)))
  return [...named, 'Dockerfile']
    .filter((file) => file !== SELF && statSync(path.join(ROOT, file)).isFile())
    .map((file) => ({ file, text: readFileSync(path.join(ROOT, file), 'utf8') }))
}

test('every file, heading, rule and invariant that is cited exists', () => {
  const all = texts()

  expect(all.length).toBeGreaterThan(300)
  expect(all.flatMap(lostCitations)).toEqual([])
})

test('a citation that leads nowhere is found', () => {
  const lost = (text: string, file = 'raft/core/raft.ts') => lostCitations({ file, text })

  expect(lost('see DESIGN.md, rule 4')).toHaveLength(1)
  expect(lost('(raft/README.md, "No such heading")')).toHaveLength(1)
  expect(lost('rule 99 and I99')).toHaveLength(2)
  expect(lost('[no](../nowhere.md)', 'docs/guides/getting-started.md')).toHaveLength(1)
  expect(lost('raft/README.md, rule 4 and "Snapshots"; README.md; I7')).toEqual([])
  expect(lost('(raft/README.md, "Snapshots")')).toEqual([])
})
