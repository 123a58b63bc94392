// The format of an outbox.
//
//   sekali-outbox 1                                  the first line: what the file is
//   4f1c09ab {"add":[[1,{…}],[2,{…}]],"done":[]}     one write: the CRC-32 of the rest of the line
//   03d2e7f0 {"add":[[3,{…}]],"done":[1,2]}
//
// Each event has a number, because the same event may be there twice. The numbers rise. An entry that
// breaks this rule repeats an earlier one, and is skipped.
//
// A write begins only when the last one is durable. So after a crash, only the last line can be
// incomplete, and no call was told that it is on disk. If another line is damaged, the file is refused.

import { crc32 } from 'node:zlib'
import { endOfObject } from '../../contract/json-text.ts'
import { OutboxError } from '../base/outcome.ts'
import type { DiskFile } from './disk.ts'
import { NumberSet } from './number-set.ts'

export const HEADER = Buffer.from('sekali-outbox 1\n')
const CHECKSUM_BYTES = '00000000 '.length
const WINDOW_BYTES = 1024 * 1024
const NEWLINE = 0x0a

export interface Numbered {
  readonly number: number
  readonly json: string
}

/** An event in some bytes of the file. It begins at `at`, and its JSON goes from `start` to `end`. */
export interface Entry {
  readonly number: number
  readonly at: number
  readonly start: number
  readonly end: number
}

export function lineOf(add: readonly Numbered[], done: readonly number[]): Buffer {
  const events = add.map(({ number, json }) => `[${number},${json}]`)
  const line = Buffer.from(`00000000 {"add":[${events.join(',')}],"done":[${done.join(',')}]}\n`)
  line.write(checksumOf(line))
  return line
}

function checksumOf(line: Buffer): string {
  const checksum = crc32(line.subarray(CHECKSUM_BYTES, -1))
  return `${checksum.toString(16).padStart(8, '0')} `
}

/** `bytes` begin and end between events, in any lines. The JSON is not parsed: its numbers could lose digits. */
export function* entriesOf(bytes: Buffer, after = 0): Generator<Entry> {
  // In Latin-1, the place of a character is that of its byte. Node.js keeps a long text off the heap.
  const text = bytes.toString('latin1')
  const opening = /\[(\d+),(?=\{)/g
  let last = after
  for (let found = opening.exec(text); found !== null; found = opening.exec(text)) {
    const start = opening.lastIndex
    const end = endOfObject(text, start)
    const number = Number(found[1])
    opening.lastIndex = end
    if (number > last) yield { number, at: found.index, start, end }
    last = Math.max(last, number)
  }
}

/** The whole lines up to `size`, some at a time. */
export async function* windowsOf(
  file: DiskFile,
  size: number,
): AsyncGenerator<{ readonly offset: number; readonly bytes: Buffer }> {
  let offset = HEADER.length
  let length = WINDOW_BYTES
  while (offset < size) {
    const read = await file.read(offset, Math.min(length, size - offset))
    const bytes = read.subarray(0, read.lastIndexOf(NEWLINE) + 1)
    if (bytes.length > 0) yield { offset, bytes }
    else if (offset + read.length === size) return
    offset += bytes.length
    length = bytes.length > 0 ? WINDOW_BYTES : 4 * length
  }
}

export interface Verified {
  /** Without an incomplete last line. */
  readonly size: number
  readonly done: NumberSet
  readonly highestDone: number
}

/** Throws if the file is no outbox, or if a line before the last one is damaged. */
export async function verify(file: DiskFile, name: string): Promise<Verified> {
  const damaged = (what: string) =>
    new OutboxError('outbox_damaged', `${name} ${what}; it is left alone`)
  if (!HEADER.equals(await file.read(0, Math.min(file.size, HEADER.length)))) {
    throw damaged('is not an outbox of this version')
  }
  const verified = { size: HEADER.length, done: new NumberSet(), highestDone: 0 }
  for await (const { bytes } of windowsOf(file, file.size)) {
    for (let start = 0; start < bytes.length;) {
      const line = bytes.subarray(start, bytes.indexOf(NEWLINE, start) + 1)
      if (line.toString('latin1', 0, CHECKSUM_BYTES) !== checksumOf(line)) {
        if (verified.size + line.length === file.size) return verified
        throw damaged(`is damaged at byte ${verified.size}`)
      }
      const done = line.toString('latin1', line.lastIndexOf('['), line.length - '}\n'.length)
      for (const number of JSON.parse(done) as number[]) {
        verified.done.add(number)
        verified.highestDone = Math.max(verified.highestDone, number)
      }
      start += line.length
      verified.size += line.length
    }
  }
  return verified
}
