// Measures what days of logs cost one node, and how fast it searches them. docs/design/performance.md has the method.

import { mkdirSync } from 'node:fs'
import path from 'node:path'
import { parseArgs } from 'node:util'
import { wholeNumber } from '../../../cluster/commands/common/args.ts'
import { table } from '../../../cluster/commands/common/format.ts'
import { figure } from '../../../cluster/verify/bench/report.ts'
import { spreadOf } from '../../../cluster/verify/chaos/meter.ts'
import { costsOf, fill } from './fill.ts'
import * as platform from './platform.ts'
import * as shop from './shop.ts'
import { REQUEST_LINES } from './shop.ts'
import { startSekali, startVictoriaLogs } from './stores.ts'
import { purgeOfDay, startAfterKill } from './upkeep.ts'
import { WAYS } from './ways.ts'

const SHAPES = { shop, platform }
const USAGE = `usage: node tests/tools/scale/main.ts --data DIR [--lines 32000000] [--victoria-logs PROGRAM]
  [--shape shop|platform] [--way ${Object.keys(WAYS).join('|')}] [--upkeep]
DIR is kept. The next run continues where this one ended, also up to more --lines. Only sekali's fill may be interrupted.
--upkeep ends with a kill -9 and the purge of the oldest day. After that, DIR is of no use for another run.`
const RUNS = 5

for (const signal of ['SIGINT', 'SIGTERM']) process.once(signal, () => process.exit(130))
const stores = new Map()
try {
  await main(optionsOf())
} catch (error) {
  console.error(error.message)
  process.exitCode = 1
}
await Promise.all([...stores.values()].map((store) => store.stop()))
process.exit()

function optionsOf() {
  const text = { type: 'string' }
  const options = {
    data: text,
    lines: text,
    way: text,
    shape: text,
    'victoria-logs': text,
    upkeep: { type: 'boolean' },
    help: { type: 'boolean' },
  }
  const {
    data,
    way = 'lines',
    shape = 'shop',
    help,
    upkeep,
    ...rest
  } = parseArgs({ options }).values
  if (help || !data || !Object.hasOwn(WAYS, way) || !Object.hasOwn(SHAPES, shape))
    throw new Error(USAGE)
  const lines = wholeNumber('--lines', rest.lines ?? '32000000', { min: 5_000, max: 2e9 })
  if (lines % REQUEST_LINES !== 0) throw new Error(`--lines must be a multiple of ${REQUEST_LINES}`)
  if (upkeep && way !== 'lines') throw new Error('--upkeep needs --way lines')
  return {
    data: path.resolve(data),
    way,
    shape: SHAPES[shape],
    lines,
    upkeep,
    peer: rest['victoria-logs'],
  }
}

async function main({ data, way, shape, lines, upkeep, peer }) {
  mkdirSync(data, { recursive: true })
  stores.set('sekali', await startSekali(path.join(data, way), way))
  if (peer)
    stores.set('VictoriaLogs', await startVictoriaLogs(path.join(data, 'victoria-logs'), peer))
  for (const [name, store] of stores) {
    console.log(`filling ${name} …`)
    console.log(costsOf(await fill(store, shape, lines)))
    const stored = await store.stored()
    if (stored !== lines) throw new Error(`${name} has ${stored} lines instead of ${lines}`)
  }
  // Without --parse, the lines of a file have neither their time nor fields.
  if (way === 'file') return
  const rows = [['median ms (first run)', ...stores.keys()]]
  for (const question of shape.questionsFor(lines)) rows.push(await timesOf(question))
  console.log(table(rows))
  if (!upkeep) return
  print(await startAfterKill(stores.get('sekali'), shape, lines))
  print(await purgeOfDay(stores.get('sekali')))
}

function print(figures) {
  console.log(table(Object.entries(figures).map(([what, n]) => [what, figure(n)])))
}

/** The stores take turns, so that a slow minute of the machine slows both. */
async function timesOf([question, ask, expected]) {
  const times = new Map(stores.keys().map((name) => [name, []]))
  for (let run = 0; run < RUNS; run++) {
    for (const [name, store] of stores) {
      const startMs = performance.now()
      const found = await ask(store)
      times.get(name).push(performance.now() - startMs)
      if (found !== expected) throw new Error(`${question}: ${name} found ${found} of ${expected}`)
    }
  }
  return [
    question,
    ...times.values().map((ms) => `${figure(spreadOf(ms).median)} (${figure(ms[0])})`),
  ]
}
