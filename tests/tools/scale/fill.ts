// Fills a store in steps, and records the cost of each in a journal. The next run continues after the last record,
// and sekali deduplicates what it already has of the interrupted step.

import { appendFileSync, existsSync, readFileSync } from 'node:fs'
import { table } from '../../../cluster/commands/common/format.ts'
import { holdsWithin } from '../../../cluster/commands/common/poll.ts'
import { anonymousBytesOf, diskBytesOf, usageOf } from '../../../cluster/verify/bench/accounting.ts'
import { figure } from '../../../cluster/verify/bench/report.ts'

const STEP_LINES = 1_000_000
/** The first and the last lines of a store are reported apart. */
const END_LINES = 5_000_000
/** VictoriaLogs writes its buffers every five seconds. */
const REST = { ms: 6_000, msMax: 3_600_000 }

export async function fill(store, shape, lines) {
  const journal = existsSync(store.journal) ? readFileSync(store.journal, 'utf8') : ''
  const steps = journal.match(/.+\n/g)?.map((line) => JSON.parse(line)) ?? []
  let from = steps.at(-1)?.to ?? 0
  if (from > 0) await rest(store)
  while (from < lines) {
    const to = Math.min(lines, from - (from % STEP_LINES) + STEP_LINES)
    // Otherwise, the compression of one end's lines would count for their neighbours.
    const shouldRest = [END_LINES, lines - END_LINES, lines].includes(to)
    const step = await stepOf(store, () => store.fill(shape, from, to), shouldRest)
    steps.push({ from, to, ...step })
    appendFileSync(store.journal, `${JSON.stringify(steps.at(-1))}\n`)
    console.log(`${figure(to)} lines, ${figure((to - from) / step.seconds)} a second`)
    from = to
  }
  return steps
}

export async function stepOf(store, work, shouldRest) {
  const { pid, files } = store
  const before = { cpuSeconds: usageOf(pid).cpuSeconds, writtenBytes: writtenBytesOf(pid) }
  const startMs = performance.now()
  let memoryBytes = 0
  const sampling = setInterval(() => {
    memoryBytes = Math.max(memoryBytes, anonymousBytesOf(pid))
  }, 1_000)
  await work()
  const seconds = (performance.now() - startMs) / 1_000
  if (shouldRest) await rest(store)
  clearInterval(sampling)
  return {
    seconds,
    cpuSeconds: usageOf(pid).cpuSeconds - before.cpuSeconds,
    writtenBytes: writtenBytesOf(pid) - before.writtenBytes,
    storedBytes: diskBytesOf(files),
    memoryBytes,
  }
}

/** It includes what goes to sockets. `write_bytes` counts each page that is dirtied, which can be 30 times more. */
const writtenBytesOf = (pid) =>
  Number(/^wchar: (\d+)/m.exec(readFileSync(`/proc/${pid}/io`, 'utf8'))[1])

export async function rest(store) {
  let bytes = null
  const isAtRest = async () => {
    const before = bytes
    bytes = diskBytesOf(store.files)
    return bytes === before && store.isPacked()
  }
  if (!(await holdsWithin(REST.msMax, isAtRest, REST.ms)))
    throw new Error(`the files in ${store.files} keep changing`)
}

export function costsOf(steps) {
  const lines = steps.at(-1).to
  const columns = { 'all lines': steps }
  if (lines >= 2 * END_LINES && lines % STEP_LINES === 0) {
    columns['the first 5 million'] = steps.filter(({ to }) => to <= END_LINES)
    columns['the last 5 million'] = steps.filter(({ to }) => to > lines - END_LINES)
  }
  const costs = Object.values(columns).map((some) => figuresOf(some, steps))
  const rows = Object.keys(costs[0]).map((name) => [name, ...costs.map((of) => figure(of[name]))])
  return table([['', ...Object.keys(columns)], ...rows])
}

function figuresOf(steps, all) {
  const sum = (name) => steps.reduce((total, step) => total + step[name], 0)
  const lines = sum('to') - sum('from')
  const storedBefore = all.find(({ to }) => to === steps[0].from)?.storedBytes ?? 0
  return {
    'lines a second': lines / sum('seconds'),
    'µs of CPU time for a line': (1e6 * sum('cpuSeconds')) / lines,
    'bytes written for a line': sum('writtenBytes') / lines,
    'bytes stored for a line': (steps.at(-1).storedBytes - storedBefore) / lines,
    'MB of anonymous memory at most': Math.max(...steps.map((step) => step.memoryBytes)) / 1e6,
  }
}
