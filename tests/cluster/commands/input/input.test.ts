// Files as programs and people really save them: compressed, in UTF-16, as an array, or no text at all.

import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { gzipSync, zstdCompressSync } from 'node:zlib'
import { afterEach, beforeEach, describe, expect, test, vi } from 'vitest'
import type { Event } from '../../../../client/contract/api/event.ts'
import { payloads as asText } from '../../../../cluster/commands/common/payload-text.ts'
import { openInput } from '../../../../cluster/commands/input/file.ts'
import { type Input, lineInput, ndjsonInput } from '../../../../cluster/commands/publish/input.ts'

let directory: string
let file: string

beforeEach(() => {
  directory = mkdtempSync(path.join(tmpdir(), 'sekali-input-'))
  file = path.join(directory, 'input')
  vi.stubEnv('XDG_STATE_HOME', path.join(directory, 'state'))
})

afterEach(() => {
  vi.unstubAllEnvs()
  rmSync(directory, { recursive: true, force: true })
})

const STOP = { asked: new Promise<void>(() => {}), isAsked: () => false, sleep: async () => {} }
const OPTIONS = { topic: 'logs', source: '', fileId: null, tell() {} }

interface Item {
  readonly type: string
  readonly place: string
  readonly reason?: string
  readonly event?: { readonly event_id: string; readonly payload?: object }
}

async function all(source: Input['source'], items: Item[] = []): Promise<Item[]> {
  for await (const item of source) if (item.type !== 'barrier') items.push(item as Item)
  return items
}

/** What `publish --lines FILE` would publish, and what it would report. */
async function linesOf(
  content: string | Uint8Array,
  complete = false,
  items: Item[] = [],
): Promise<Item[]> {
  writeFileSync(file, content)
  const wanted = { paths: [file], follow: false, complete, emptied: false }
  const { source } = await lineInput(wanted, OPTIONS, STOP as never)
  return all(source, items)
}

async function ndjsonOf(content: string | Uint8Array): Promise<Item[]> {
  writeFileSync(file, content)
  return all((await ndjsonInput(file, STOP as never)).source)
}

/** The event as a node gets it. */
const sent = ({ event }: Item): unknown => JSON.parse(asText.stringifyEvent(event as Event))

const payloads = (items: readonly Item[]) => items.map(({ event }) => event?.payload)

const TEXT = 'server started\nlogin of Müller failed\n\n🦀\n'
const LINES = [
  { line: 'server started' },
  { line: 'login of Müller failed' },
  { line: '' },
  { line: '🦀' },
]

const utf16be = (text: string) => Buffer.from(text, 'utf16le').swap16()

describe('the lines of a text', () => {
  test.each([
    ['UTF-8', TEXT],
    ['UTF-8 with a byte order mark', `\ufeff${TEXT}`],
    ['UTF-8 of Windows', `\ufeff${TEXT.replaceAll('\n', '\r\n')}`],
    ['UTF-16', Buffer.from(`\ufeff${TEXT}`, 'utf16le')],
    ['UTF-16 of Windows', Buffer.from(`\ufeff${TEXT.replaceAll('\n', '\r\n')}`, 'utf16le')],
    ['big-endian UTF-16', utf16be(`\ufeff${TEXT}`)],
    ['UTF-16 without a byte order mark', Buffer.from(TEXT, 'utf16le')],
    ['gzip', gzipSync(TEXT)],
    [
      'two gzip files, one after the other',
      Buffer.concat([gzipSync(TEXT.slice(0, 20)), gzipSync(TEXT.slice(20))]),
    ],
    ['zstd', zstdCompressSync(Buffer.from(TEXT))],
    [
      'two zstd files, one after the other',
      Buffer.concat([zstdCompressSync(TEXT.slice(0, 20)), zstdCompressSync(TEXT.slice(20))]),
    ],
    [
      'zstd that begins with a skippable frame',
      Buffer.concat([Buffer.from('502a4d180100000007', 'hex'), zstdCompressSync(TEXT)]),
    ],
    ['UTF-16 in gzip', gzipSync(Buffer.from(`\ufeff${TEXT}`, 'utf16le'))],
  ])('are the same in %s', async (_, content) => {
    expect(payloads(await linesOf(content))).toEqual(LINES)
  })

  test('keep the ids that they had in earlier releases', async () => {
    const ids = async (text: string) => {
      writeFileSync(file, text)
      const wanted = { paths: [file], follow: false, complete: false, emptied: false }
      const { source } = await lineInput(wanted, { ...OPTIONS, fileId: 'app' }, STOP as never)
      return (await all(source)).map(({ event }) => event?.event_id)
    }

    expect(await ids('a\nb\n')).toEqual([
      '0-23e577c6858f4503928090ced893bbde',
      '2-665078d47131316d6bffd53b089301f8',
    ])
    expect(await ids('\ufeffa\r\nb\r\n')).toEqual([
      '0-7e955bc870432f797a038dbd95e14417',
      '6-2d04db5be7690367c2d275aa61f153ba',
    ])
  })

  test('in an old encoding keep their bytes', async () => {
    const [line] = payloads(await linesOf(Buffer.from('caf\xe9\n', 'latin1')))

    expect(line).toEqual({ line_base64: 'Y2Fm6Q==', line: 'caf\ufffd' })
  })
})

describe('what is no text is refused before anything is published', () => {
  test.each([
    ['a ZIP archive', 'PK\x03\x04…', /Excel/],
    ['a file of xz', Buffer.from('fd377a585a000004', 'hex'), /xz -d/],
    ['a file of bzip2', 'BZh91AY&SY…', /bzip2 -d/],
    ['a picture', Buffer.from('89504e470d0a1a0a0000000d4948445200000010', 'hex'), /no.* text file/],
    ['a damaged gzip file', gzipSync(TEXT.repeat(9)).subarray(0, 30), /damaged or incomplete/],
  ])('%s', async (_, content, reason) => {
    await expect(linesOf(content)).rejects.toThrow(reason)
    await expect(ndjsonOf(content)).rejects.toThrow(reason)
  })

  test('a directory, and a file that does not exist', async () => {
    await expect(openInput(directory)).rejects.toThrow(/is a directory/)
    await expect(openInput(file)).rejects.toThrow(/cannot be read \(ENOENT\)/)
  })
})

describe.each([
  ['gzip', gzipSync],
  ['zstd', zstdCompressSync],
])('a file of %s fails, and no part of a line becomes an event,', (_, pack) => {
  const whole = pack('order 1 paid\norder 2 pa')
  const rest = pack('id\n')

  test.each([
    ['if it is cut', rest.subarray(0, 8)],
    ['if text follows its data', Buffer.from('id\n')],
    ['if it has a hole of zeros', Buffer.concat([Buffer.alloc(9), rest])],
  ])('%s', async (_, end) => {
    const items: Item[] = []

    const reading = linesOf(Buffer.concat([whole, end]), true, items)

    await expect(reading).rejects.toThrow(/input is damaged or incomplete \(.+\)$/)
    // An error of the decompressor may discard its last output.
    expect([[], [{ line: 'order 1 paid' }]]).toContainEqual(payloads(items))
  })
})

describe('a last line without a newline', () => {
  const WHOLE = { line: 'order 1 paid' }

  test('of a file is left alone, because a program may be writing it', async () => {
    const [first, half] = await linesOf('order 1 paid\norder 2 pa')

    expect(first?.event?.payload).toEqual(WHOLE)
    expect(half).toMatchObject({ type: 'bad', place: 'line 2' })
    expect(half?.reason).toMatch(/no newline yet.*--complete/)
  })

  test('counts if the user says that the file is complete, and in a compressed file', async () => {
    const text = 'order 1 paid\norder 2 paid'

    expect(payloads(await linesOf(text, true))).toEqual([WHOLE, { line: 'order 2 paid' }])
    expect(payloads(await linesOf(gzipSync(text)))).toEqual([WHOLE, { line: 'order 2 paid' }])
  })
})

describe('events as JSON', () => {
  const events = [
    { topic: 'orders', event_id: '1', payload: { total: 1, note: 'a } and a \\" [' } },
    { topic: 'orders', event_id: '2', payload: { items: [{ n: 1 }, { n: 2 }] } },
    { topic: 'orders', event_id: '3', payload: {} },
  ]
  const one = events.map((event) => JSON.stringify(event))
  const pretty = events.map((event) => JSON.stringify(event, null, 2))

  test.each([
    ['one in a line', `${one.join('\n')}\n`],
    ['an array with an item in each line', `[${one.join(',\n')}]\n`],
    ['an array in one line', JSON.stringify(events)],
    ['an array that a formatter has written', JSON.stringify(events, null, 2)],
    ['each over several lines', `${pretty.join('\n')}\n`],
    ['each over several lines, of Windows', `\ufeff${pretty.join('\n').replaceAll('\n', '\r\n')}`],
    ['the line ends of an old Mac', one.join('\r')],
    ['UTF-16', Buffer.from(`\ufeff${one.join('\n')}`, 'utf16le')],
    ['gzip', gzipSync(one.join('\n'))],
    ['the output of npm before them', `\n> sekali@0.1.0 tail\n> node tail\n\n${one.join('\n')}`],
  ])('are found in %s', async (_, content) => {
    const found = (await ndjsonOf(content)).filter(({ type }) => type === 'event')

    expect(found.map(sent)).toEqual(events)
  })

  test('are named by the line in which they begin, if one is wrong', async () => {
    const [good, bad] = await ndjsonOf(`[${pretty[0]},\n{"topic":\n"orders"}\n]`)

    expect(good).toMatchObject({ type: 'event', place: 'line 1' })
    expect(bad).toMatchObject({ type: 'bad', place: `line ${pretty[0]!.split('\n').length + 1}` })
  })

  test('go on after a first line that is cut', async () => {
    const items = await ndjsonOf(`{"topic":"orders",\n${one.join('\n')}\n`)

    expect(items.map(({ type }) => type)).toEqual(['bad', 'event', 'event', 'event'])
  })

  test('can be those that `sekali tail --json` has printed', async () => {
    const stored = { position: 7, received_at: '2026-01-01T00:00:00.000Z', ...events[0] }
    const cloudEvent = { ...stored, cloudevent: true }

    const [event, other] = await ndjsonOf(
      `${JSON.stringify(stored)}\n${JSON.stringify(cloudEvent)}`,
    )

    expect(sent(event!)).toEqual(events[0])
    expect(other?.reason).toContain('CloudEvent')
  })

  test.each([
    ['a table', 'topic,event_id\norders,1\norders,2\n', /"topic,event_id"\. It looks like a table/],
    ['one of a spreadsheet', 'topic;event_id\r\norders;1\r\n', /table/],
    ['a log file', 'started\nready\nstopped\n', /--lines/],
  ])('are not looked for in %s: one message names the cause', async (_, content, reason) => {
    await expect(ndjsonOf(content)).rejects.toThrow(reason)
  })
})

describe('a file that is published as a log', () => {
  const event = { topic: 'orders', event_id: '1', payload: { total: 1 } }
  const line = `${JSON.stringify(event)}\n`

  async function adviceOn(content: string | Uint8Array): Promise<string[]> {
    const paths = [path.join(directory, 'input')]
    writeFileSync(paths[0]!, content)
    const told: string[] = []
    const options = { ...OPTIONS, tell: (text: string) => void told.push(text) }
    const wanted = { paths, follow: false, complete: false, emptied: false }
    await all((await lineInput(wanted, options, STOP as never)).source)
    return told.flatMap((text) => text.match(/--ndjson|--csv/g) ?? [])
  }

  test.each([
    ['events', line, '--ndjson'],
    ['compressed events', gzipSync(line), '--ndjson'],
    ['events behind the output of npm', `\n> sekali tail\n\n${line}`, '--ndjson'],
    ['an array of events', `${JSON.stringify([event], null, 2)}\n`, '--ndjson'],
    ['a table', 'id,total\n1,"2,50"\n', '--csv'],
    ['a table with a title', '\ufeffOrders\r\nOrder ID;Total\r\n1;2,50\r\n', '--csv'],
  ])('gets advice if it has %s', async (_, content, option) => {
    expect(await adviceOn(content)).toEqual([option])
  })

  test.each([
    ['a topic and an id among its fields', '{"level":30,"topic":"a","event_id":"1"}\n'.repeat(2)],
    ['commas in its times', '2026-03-04 10:00:00,123 INFO started\n'.repeat(2)],
    ['tabs', '2026-03-04T10:00:00Z\tINFO\tstarted\n'.repeat(2)],
    ['sentences', 'Starting, please wait\nready\nstopped\n'],
  ])('gets none if it has %s', async (_, content) => {
    expect(await adviceOn(content)).toEqual([])
  })
})
