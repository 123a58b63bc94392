// The recordings, cut into the records that their programs were told to write. It uses no code of our reader.

import { globSync, readFileSync } from 'node:fs'
import path from 'node:path'
import type { Level } from '../../client/contract/logs/log-record.mjs'

export interface Line {
  readonly cameAt: string
  readonly stream: string
  readonly text: string
}

export interface LogRecord {
  readonly lines: Line[]
  /** Undefined if nothing in the output tells it. */
  readonly level: Level | 'crash' | undefined
  /** Terms of a query that find it. */
  readonly terms: readonly string[]
  readonly time: Time
}

/** A zoned time has an offset, or the name of its zone. */
type Time = 'none' | 'local' | 'zoned'
/** A record begins in the line in which a match of `start` begins, and lasts until the next one. */
type Told = [start: RegExp, level: LogRecord['level'], time: Time, terms?: string]

const shop = (time: Time, hasFields = false): Told[] => [
  [/shop opens|last order/, 'info', time],
  [/stock is low/, 'warn', time, hasFields ? 'left:3' : ''],
  [/card declined/, 'error', time, hasFields ? 'status:502' : ''],
]
const requests = (time: Time, failure: number, ofHome = ''): Told[] => [
  [/" 200 /, 'info', time, `method:GET path:"/" status:200 client:127.0.0.1 ${ofHome}`],
  [/" 404 /, 'info', time, 'method:GET path:"/missing" status:404 client:127.0.0.1'],
  [/" 50\d /, 'error', time, `method:POST path:"/pay" status:${failure} client:127.0.0.1`],
]
const PYTHON_CRASH: Told = [/(?<=last order\n)Traceback/, 'crash', 'none']
const GO_CRASH: Told = [/^panic: /, 'crash', 'none']
const NODE_CRASH: Told = [/^file:/, 'crash', 'none']

const TOLD: Readonly<Record<string, Told[]>> = {
  nginx: [...requests('zoned', 502, 'bytes:5'), [/ failed \(/, 'error', 'local']],
  uvicorn: [
    ...requests('none', 500),
    [/^INFO: /, 'info', 'none'],
    [/Exception in ASGI/, 'crash', 'none'],
  ],
  postgres: [
    [/pg_sleep/, 'info', 'zoned', 'duration_ms:>=250 duration_ms:<2000'],
    [/ LOG: /, 'info', 'zoned'],
    [/duplicate key|function total/, 'error', 'zoned'],
    [/no transaction/, 'warn', 'zoned'],
    [/database "missing"/, 'fatal', 'zoned'],
  ],
  python: [...shop('none'), PYTHON_CRASH],
  'python-timed': [...shop('local'), PYTHON_CRASH],
  java: [
    [/main\n.*(shop opens|last order)/, 'info', 'local'],
    [/main\n.*stock is low/, 'warn', 'local'],
    [/main\n.*card declined/, 'error', 'local'],
    [/^Exception in thread/, 'crash', 'none'],
  ],
  'go-log': [[/shop opens/, undefined, 'local'], ...shop('local'), GO_CRASH],
  'go-text': [...shop('zoned', true), GO_CRASH],
  'go-json': [...shop('zoned', true), GO_CRASH],
  'node-text': [
    [/shop opens|stock is low|last order/, undefined, 'none'],
    [/card declined/, 'error', 'none'],
    NODE_CRASH,
  ],
  'node-json': [...shop('zoned', true), NODE_CRASH],
}

const RECORDED = path.join(import.meta.dirname, 'recorded')

export const SAMPLES = globSync('**/*.txt', { cwd: RECORDED })
  .sort()
  .map((file) => {
    const { dir: zone, name: program } = path.parse(file)
    const rows = readFileSync(path.join(RECORDED, file), 'utf8').matchAll(/^(\S+) (\S+) (.*)$/gm)
    const lines = Array.from(rows, ([, cameAt, stream, text]) => ({ cameAt, stream, text }) as Line)
    return { zone, program, records: recordsOf(lines, TOLD[program]!) }
  })

function recordsOf(lines: readonly Line[], told: readonly Told[]): LogRecord[] {
  const output = lines.map(({ text }) => text).join('\n')
  const starts = told.map(([start]) => {
    const matches = [...output.matchAll(new RegExp(start, 'gm'))]
    if (matches.length === 0) throw new Error(`${start} is missing in:\n${output}`)
    return matches.map(({ index }) => output.slice(0, index).split('\n').length - 1)
  })
  const records: LogRecord[] = []
  for (const [index, line] of lines.entries()) {
    const [start, level, time, terms] = told.find((_, rule) => starts[rule]!.includes(index)) ?? []
    if (start) records.push({ lines: [], level, time: time!, terms: terms?.match(/\S+/g) ?? [] })
    records.at(-1)!.lines.push(line)
  }
  return records
}
