// Log lines as events: where lines begin and end, and how their ids are made.

import { describe, expect, test } from 'vitest'
import { LineSplitter, type RawLine } from '../../../cluster/commands/input/lines.ts'
import { Destination } from '../../../cluster/shipper/lines/destination.ts'
import { LINE_BYTES_MAX, LineIds } from '../../../cluster/shipper/lines/line.ts'
import { streamEvents } from '../../../cluster/shipper/lines/stream.ts'
import type { OutgoingEvent, SourceItem } from '../../../cluster/shipper/outgoing.ts'
import fc from '../../properties.ts'

const OPTIONS = { topic: 'logs', source: '', fileId: null }

function split(chunks: readonly (string | Buffer)[], lineBytesMax = 1_000): RawLine[] {
  const splitter = new LineSplitter(lineBytesMax)
  const lines = chunks.flatMap((chunk) => splitter.push(Buffer.from(chunk)))
  const last = splitter.end()
  return last === null ? lines : [...lines, last]
}

async function itemsOf(chunks: readonly Buffer[], id = '7'): Promise<SourceItem[]> {
  const batches = streamEvents(
    { id, text: () => chunks },
    new Destination(OPTIONS, undefined, false),
  )
  return (await Array.fromAsync(batches)).flat()
}

const bytes = (text: string | Buffer) => Buffer.from(text)

async function idsOf(text: string | Buffer, fileId?: string): Promise<string[]> {
  const items = await itemsOf([bytes(text)], fileId)
  return items.map((item) => (item as OutgoingEvent).event.event_id)
}

describe('lines', () => {
  test('are the same however the bytes arrive', async () => {
    await fc.assert(
      fc.property(
        fc.array(fc.constantFrom('a', 'bb', '\n', '\r\n', 'ä', ''), { maxLength: 40 }),
        fc.integer({ min: 1, max: 7 }),
        (parts, size) => {
          const whole = Buffer.from(parts.join(''))
          const chunks = Array.from({ length: Math.ceil(whole.length / size) }, (_, place) =>
            whole.subarray(place * size, (place + 1) * size),
          )

          const lines = split(chunks)

          expect(lines).toEqual(split([whole]))
          for (const line of lines) {
            const end = line.offset + line.length
            expect(whole.subarray(line.offset, end)).toEqual(line.bytes)
          }
        },
      ),
    )
  })

  test('know their number and the offset at which they begin, empty ones too', () => {
    const lines = split(['one\n\nthr', 'ee\r\nfour'])

    expect(lines.map((line) => [line.number, line.offset, line.bytes.toString()])).toEqual([
      [1, 0, 'one'],
      [2, 4, ''],
      [3, 5, 'three\r'],
      [4, 12, 'four'],
    ])
  })

  test('too long to keep keep their beginning and their length', () => {
    const [long, next] = split(['x'.repeat(30), 'y'.repeat(30), '\nz\n'], 40)

    expect(long).toMatchObject({ length: 60 })
    expect(long?.bytes.toString()).toBe('x'.repeat(30) + 'y'.repeat(10))
    expect(next).toMatchObject({ number: 2, offset: 61, length: 1 })
  })
})

describe('the id of a line', () => {
  test('is the same each time the file is shipped, also after it has grown', async () => {
    const once = await idsOf('a\nb\n')
    const grown = await idsOf('a\nb\nc\n')

    expect(grown.slice(0, 2)).toEqual(once)
    expect(once[1]).toMatch(/^2-[0-9a-f]{32}$/)
  })

  test('differs for equal lines at different places', async () => {
    expect(new Set(await idsOf('same\nsame\nsame\n')).size).toBe(3)
  })

  test('differs between files, and behind the first difference in files with one id', async () => {
    const [first, second] = await idsOf('header\nx\n')

    expect(await idsOf('header\nx\n', '8')).not.toContain(first)
    expect(await idsOf('header\ny\n')).toEqual([first, expect.not.stringMatching(second!)])
    expect(await idsOf('HEADER\nx\n')).not.toContain(second)
  })

  test('does not change when the newline of the last line arrives later', async () => {
    expect(await idsOf('a\nlast')).toEqual(await idsOf('a\nlast\n'))
  })

  test.each([3, LINE_BYTES_MAX + 3])('counts the %i zeros before its text', async (zeros) => {
    const text = `${'\0'.repeat(zeros)}a\n`

    expect(await idsOf(text)).toEqual([new LineIds('7').next(split([text], LINE_BYTES_MAX)[0])])
  })

  test('keeps too long lines apart by their length', () => {
    const [one] = split(['x'.repeat(50)], 10)
    const [two] = split(['x'.repeat(51)], 10)

    expect(new LineIds('7').next(one!)).not.toBe(new LineIds('7').next(two!))
  })
})

describe('the payload of a line', () => {
  test.each(['', 'plain', 'tab\tand \\ and "', 'nul \0', '\ufeffmark', 'a \r inside', '🦀'])(
    '%j comes back as it was',
    async (text) => {
      const [, item] = await itemsOf([bytes(`first\n${text}\n`)])

      expect(item.event.payload).toEqual({ line: text })
    },
  )

  test('that is not UTF-8 is kept byte for byte, and its text follows', async () => {
    const [item] = await itemsOf([bytes(Buffer.from('M\xfcller\n', 'latin1'))])

    expect(JSON.stringify(item.event.payload)).toBe(
      '{"line_base64":"TfxsbGVy","line":"M\ufffdller"}',
    )
  })

  test('is part of an event of the configured topic', async () => {
    const [item] = await itemsOf([bytes('hello\n')])

    expect((item as OutgoingEvent).event).toEqual({
      topic: 'logs',
      event_id: expect.stringMatching(/^0-/),
      payload: { line: 'hello' },
    })
  })

  test('larger than an event may be is told by its line, and the next one goes on', async () => {
    const items = await itemsOf([bytes(`${'x'.repeat(2 * LINE_BYTES_MAX)}\nnext\n`)])

    expect(items).toMatchObject([
      { type: 'bad', place: 'line 1', reason: expect.stringContaining('too long') },
      { type: 'event', place: 'line 2' },
    ])
  })
})
