// What real programs have logged, shipped plain and as container runtimes wrap it, by each of the four ways in.

import { execFile } from 'node:child_process'
import { mkdirSync, realpathSync, writeFileSync } from 'node:fs'
import path from 'node:path'
import { promisify } from 'node:util'
import { beforeAll, describe, expect, test } from 'vitest'
import { levelOf } from '../../../../client/contract/logs/log-record.mjs'
import { clusterOfFile, directoryOfFile } from '../../../fixture.ts'
import { type Line, type LogRecord, SAMPLES } from '../../../log-samples/samples.ts'
import { IS_FULL } from '../../../volume.ts'

const SEKALI = path.join(import.meta.dirname, '../../../../cluster/sekali.mjs')
/** A printed time may lack its fraction, and its line needs a moment to come. Records are 3 s apart. */
const EARLIER_MS_MAX = 2_000
/** Of the shipping machine, and of no recording. */
const OTHER_ZONE = 'Pacific/Auckland'

const inNanoseconds = (time: string): string => time.replace('Z', '000001Z')
const WRAPPERS: Record<string, (line: Line) => string> = {
  plain: ({ text }) => text,
  cri: ({ cameAt, stream, text }) => `${inNanoseconds(cameAt)} ${stream} F ${text}`,
  docker: ({ cameAt, stream, text }) =>
    JSON.stringify({ log: `${text}\n`, stream, time: inNanoseconds(cameAt) }).replace(
      /[<>&]/g,
      (sign) => `\\u00${sign.charCodeAt(0).toString(16)}`,
    ),
}
/** No sender adds a time or a level. */
const BODIES: Record<string, (lines: string[]) => string> = {
  '/v1/lines': (lines) => lines.join('\n'),
  '/loki/api/v1/push': (lines) =>
    JSON.stringify({
      streams: [{ stream: { app: 'shop' }, values: lines.map((line) => ['0', line]) }],
    }),
  '/v1/logs': (lines) => {
    const logRecords = lines.map((stringValue) => ({ body: { stringValue } }))
    return JSON.stringify({ resourceLogs: [{ scopeLogs: [{ logRecords }] }] })
  },
}

const directory = realpathSync(directoryOfFile())
const cluster = await clusterOfFile({ count: 1 })
const sekali = cluster.client()

const FILES = SAMPLES.flatMap(({ zone, program, records: all }) =>
  Object.entries(WRAPPERS).flatMap(([wrapper, wrap]) => {
    const isWrapped = wrapper !== 'plain'
    // Outside a container, nginx has two files.
    const parts = Map.groupBy(all, ({ lines }) =>
      program === 'nginx' && !isWrapped ? `nginx-${lines[0]!.stream}` : program,
    )
    return Array.from(parts, ([part, records]) => {
      const name = `${part}-${path.basename(zone)}-${wrapper}`
      const neededZone = !isWrapped && records.some(({ time }) => time === 'local') ? zone : ''
      const file = path.join(directory, 'log', neededZone || 'any', `${name}.log`)
      const textOf = ({ lines }: LogRecord): string => lines.map(wrap).join('\n')
      return { name, file, zone, records, isWrapped, neededZone, textOf }
    })
  }),
)

beforeAll(async () => {
  const env = {
    ...process.env,
    SEKALI_NODES: cluster.urls[0],
    XDG_STATE_HOME: directory,
    TZ: OTHER_ZONE,
  }
  for (const [zone, files] of Map.groupBy(FILES, ({ neededZone }) => neededZone)) {
    const folder = path.dirname(files[0]!.file)
    mkdirSync(folder, { recursive: true })
    for (const { file, records, textOf } of files)
      writeFileSync(file, `${records.map(textOf).join('\n')}\n`)
    const options = [folder, '--once', '--topic', 'files', ...(zone ? ['--zone', zone] : [])]
    await promisify(execFile)(process.execPath, [SEKALI, 'ship', ...options], { env })
  }
})

describe.for(FILES)('$name', ({ name, file, zone, records, isWrapped, neededZone, textOf }) => {
  const queries = [
    ...new Set(records.flatMap(({ terms }) => terms)),
    'level:>=error',
    'status:>=500',
  ]
  const shipped = () => read('files', queries, `file:"${file}"`)
  const readingOf = ({ level, terms }: LogRecord) => ({
    level: level === 'crash' ? expect.stringMatching(/^(error|fatal)$/) : level,
    isError: ['error', 'fatal', 'crash'].includes(level!),
    is5xx: terms.some((term) => term.startsWith('status:5')),
    foundBy: expect.arrayContaining([...terms]),
  })

  test('each record is one event, with its time, level and fields', async () => {
    const events = await shipped()

    expect(events.map(({ line }) => line)).toEqual(
      records.map((record) => textOf(record).trimEnd()),
    )
    for (const [index, record] of records.entries()) {
      const { line, timeMs, reading } = events[index]!
      expect.soft(reading, line).toEqual(readingOf(record))
      const earlierMs = Date.parse(record.lines[0]!.cameAt) - timeMs
      // A crash has no time of its own, but directly follows a record.
      if (isWrapped) expect.soft(earlierMs, line).toBe(0)
      else if (records[0]!.time !== 'none')
        expect.soft(earlierMs, line).toSatisfy((ms) => ms >= 0 && ms < EARLIER_MS_MAX)
    }
  })

  const singles = records.filter(({ lines }) => lines.length === 1)
  if (singles.length === 0 || (isWrapped && zone !== 'UTC' && !IS_FULL)) return

  test('the three routes read each single line as --parse does', async () => {
    const parsed = await shipped()
    for (const [route, bodyOf] of Object.entries(BODIES)) {
      const topic = `${name}.${path.basename(route)}`
      const isLines = route === '/v1/lines'
      const told = isLines && neededZone ? `&zone=${neededZone}` : ''
      const response = await fetch(`${cluster.urls[0]}${route}?topic=${topic}${told}`, {
        method: 'POST',
        headers: { 'content-type': isLines ? 'text/plain' : 'application/json' },
        body: bodyOf(singles.map(textOf)),
      })
      expect(response.ok, await response.text()).toBe(true)

      const events = await read(topic, queries)

      expect(events, route).toHaveLength(singles.length)
      // The other routes cannot be told a zone.
      const knowsZone = isLines || ['', 'UTC'].includes(neededZone)
      for (const [index, record] of singles.entries()) {
        const ofFile = parsed.find(({ line }) => line === textOf(record))
        const what = `${route}: ${textOf(record)}`
        expect.soft(events[index]!.reading, what).toEqual(ofFile?.reading)
        if (isWrapped || (record.time !== 'none' && knowsZone))
          expect.soft(events[index]!.timeMs, what).toBe(ofFile?.timeMs)
      }
    }
  })
})

/** The events in their order, each with the queries that find it. */
async function read(topic: string, queries: readonly string[], scope = `topic:"${topic}"`) {
  const [events, ...found] = await Promise.all(
    ['', ...queries].map((query) =>
      Array.fromAsync(sekali.events({ topic, q: `${scope} ${query}` })),
    ),
  )
  return events!.map(({ event_id, payload, timestamp }) => {
    const foundBy = queries.filter((_, at) => found[at]!.some((one) => one.event_id === event_id))
    const [isError, is5xx] = [foundBy.includes('level:>=error'), foundBy.includes('status:>=500')]
    const reading = { level: levelOf(payload), isError, is5xx, foundBy }
    // Java ends a trace with an empty line, which an event need not keep.
    return { line: payload.line?.trimEnd(), timeMs: Date.parse(timestamp), reading }
  })
}
