// Prints the grouping accuracy of patterns: the share of messages whose group has exactly the messages of their template.
//
//   node tests/tools/benchmarks/loghub.ts DIR     DIR is a clone of https://github.com/logpai/loghub

import { globSync, readFileSync } from 'node:fs'
import path from 'node:path'
import { patternOf } from '../../../client/contract/query/patterns.mjs'

const SAMPLES = '**/*_2k.log_structured.csv'

const cellsOf = (line) =>
  Array.from(
    `,${line}`.matchAll(/,(?:"((?:[^"]|"")*)"|([^,]*))/g),
    ([, quoted, plain]) => plain ?? quoted.replaceAll('""', '"'),
  )

function accuracyOf(file) {
  const [head, ...rows] = readFileSync(file, 'utf8').match(/.+/g).map(cellsOf)
  const [content, template] = [head.indexOf('Content'), head.indexOf('EventId')]
  const templates = Map.groupBy(rows, (row) => row[template])
  const isRight = (group) =>
    templates.get(group[0][template]).length === group.length &&
    group.every((row) => row[template] === group[0][template])
  const groups = [...Map.groupBy(rows, (row) => patternOf(row[content])).values()]
  return (100 * groups.filter(isRight).flat().length) / rows.length
}

const cwd = process.argv[2] ?? '.'
const files = globSync(SAMPLES, { cwd }).sort()
if (files.length === 0) throw new Error(`${cwd} has no ${SAMPLES}`)
const shares = files.map((file) => accuracyOf(path.join(cwd, file)))
for (const [place, file] of files.entries()) console.log(`${shares[place].toFixed(1)} %\t${file}`)
console.log(`${(shares.reduce((a, b) => a + b) / files.length).toFixed(1)} %\tmean`)
