// Very short lines are read in parts, because each line takes memory, and one chunk holds thousands.

import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { gzipSync } from 'node:zlib'
import { expect, onTestFinished, test } from 'vitest'
import { TimeZone } from '../../../client/contract/logs/time-zone.ts'
import { PART_LINES_MAX } from '../../../cluster/commands/input/lines.ts'
import { LineCursor, LogFile } from '../../../cluster/shipper/files/log-file.ts'
import { Destination } from '../../../cluster/shipper/lines/destination.ts'
import { streamEvents } from '../../../cluster/shipper/lines/stream.ts'

// In UTF-16, one byte of Ċ is that of a newline.
const LINES = Array.from({ length: 40_000 }, (_, n) => (n % 7 === 0 ? `Ċ${n}` : ''))
const TEXT = `${LINES.join('\n')}\n`

const longest = (parts) => Math.max(...parts.map((part) => part.length))

test.each([
  ['UTF-8', Buffer.from(TEXT)],
  ['UTF-16', Buffer.from(`\ufeff${TEXT}`, 'utf16le')],
  ['UTF-16 BE', Buffer.from(`\ufeff${TEXT}`, 'utf16le').swap16()],
  ['gzip', gzipSync(TEXT)],
])('a file in %s', async (_, content) => {
  const folder = mkdtempSync(path.join(tmpdir(), 'sekali-short-lines-'))
  onTestFinished(() => rmSync(folder, { recursive: true }))
  writeFileSync(path.join(folder, 'a.log'), content)
  const file = new LogFile(path.join(folder, 'a.log'))
  onTestFinished(() => file.close())
  const cursor = new LineCursor(file)

  const parts = []
  for (let part = await cursor.next(); typeof part !== 'string'; part = await cursor.next())
    parts.push(part)

  expect(longest(parts)).toBeLessThanOrEqual(PART_LINES_MAX)
  expect(parts.flat().map(({ bytes }) => String(bytes))).toEqual(LINES)
  expect(cursor.bytesRead).toBe(content.length)
})

test.each([
  ['a pipe', null],
  ['a redirected file', '7'],
])('%s', async (_, id) => {
  const lines = LINES.slice(0, PART_LINES_MAX + 100)
  const stream = { id, text: () => ReadableStream.from([Buffer.from(lines.join('\n'))]).values() }
  const destination = new Destination({ topic: 'logs', source: '', fileId: 'a' }, undefined, false)

  const parts = await Array.fromAsync(streamEvents(stream, destination))

  expect(longest(parts)).toBeLessThanOrEqual(PART_LINES_MAX)
  expect(parts.flat().map(({ event }) => event.payload.line)).toEqual(lines.slice(0, -1))
})

test('an ambiguous date behind thousands of short lines is refused before any of them is sent', async () => {
  const numbers = Array.from({ length: 5_000 }, (_, n) => n).join('\n')
  const text = Buffer.from(`${numbers}\n03/04/2026 10:00:00 INFO x\n`)
  const stream = { id: '7', text: () => ReadableStream.from([text]).values() }
  const options = { topic: 'logs', source: '', fileId: 'a', tell() {} }
  const destination = new Destination(options, { zone: new TimeZone('UTC'), nowMs: () => 0 }, false)

  await expect(streamEvents(stream, destination).next()).rejects.toThrow('Give --time-format')
})
