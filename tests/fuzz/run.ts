// `npm run fuzz`: feeds our parsers with mutated input, and with one part repeated up to 100,000 times.
// It fails on a crash, on more than linear time, and on an input within the limits that fills a heap.

import { spawn } from 'node:child_process'
import { randomInt } from 'node:crypto'
import { once } from 'node:events'
import path from 'node:path'
import { createInterface } from 'node:readline'
import { text } from 'node:stream/consumers'
import { parseArgs } from 'node:util'
import type { Note } from './cases.ts'
import { TARGETS } from './targets.ts'

const USAGE = `Usage: npm run fuzz -- [options]
  --seconds N   for how long (60)
  --cases N     for so many cases instead
  --seed S      of the first case; the next has S + 1 (random)
  --only A,B    of ${Object.keys(TARGETS).join(', ')}
`
/** With what the fuzzer itself holds. A node of 512 MiB has room for one such parser. */
const HEAP_MIB = 192
/** On the wall clock, so it must also do for a busy machine. */
const HANG_MS = 300_000

const string = { type: 'string' } as const
const { values } = parseArgs({
  options: {
    seconds: string,
    cases: string,
    seed: string,
    only: string,
    help: { type: 'boolean' },
  },
})
const names = values.only?.split(',') ?? Object.keys(TARGETS)
const first = Number(values.seed ?? randomInt(2 ** 30))
const last = first + Number(values.cases ?? 2 ** 31) - 1
const seconds = Number(values.seconds ?? (values.cases === undefined ? 60 : 86_400))
if (values.help || !(last >= first && seconds > 0) || names.some((name) => !(name in TARGETS))) {
  process.stderr.write(USAGE)
  process.exit(2)
}
const endMs = performance.now() + 1_000 * seconds
let cases = 0

/** Until the time is over or a case fails. Returns the last note. */
async function runFrom(seed: number): Promise<Note | null> {
  // With a small young generation, the growth of the heap is what a parser keeps.
  const flags = [
    `--max-old-space-size=${HEAP_MIB}`,
    '--max-semi-space-size=1',
    '--single-threaded-gc',
  ]
  const parameters = [path.join(import.meta.dirname, 'cases.ts'), `${seed}`, `${last}`, ...names]
  const child = spawn(process.execPath, [...flags, ...parameters], {
    stdio: ['ignore', 'ignore', 'pipe', 'pipe'],
  })
  const ended = Promise.all([once(child, 'close'), text(child.stderr)])
  const hang = setTimeout(() => child.kill('SIGKILL'), HANG_MS)
  let note: Note | null = null
  let isOver = false
  for await (const line of createInterface(child.stdio[3])) {
    hang.refresh()
    const next: Note = JSON.parse(line)
    if (next.seed !== note?.seed) {
      isOver = performance.now() > endMs
      if (isOver) break
      cases += 1
    }
    note = next
  }
  if (isOver) child.kill('SIGKILL')
  const [[code, signal], errors] = await ended
  clearTimeout(hang)
  if (isOver || code === 0) return note
  if (note === null) throw new Error(`the fuzzer does not start: ${errors}`)
  if (errors.includes('out of memory'))
    return { ...note, fault: `it needs more than ${HEAP_MIB} MiB of heap` }
  return { ...note, fault: signal === 'SIGKILL' ? 'it hangs' : errors.slice(0, 1_000) }
}

console.log(`seed ${first}`)
let faults = 0
for (let seed = first; seed <= last && performance.now() < endMs;) {
  const note = await runFrom(seed)
  if (note?.fault === undefined) break
  faults += 1
  console.log(
    `${note.target}: ${note.step}\n  ${note.fault}\n  npm run fuzz -- --seed ${note.seed} --cases 1`,
  )
  seed = note.seed + 1
}
console.log(`${cases} cases of ${names.length} parsers, ${faults} failed`)
process.exitCode = faults === 0 ? 0 : 1
