// Finds out from the first bytes of a file how it was saved: as UTF-8, as UTF-16, compressed, or not
// as text at all.

import { isUtf8 } from 'node:buffer'

export type Encoding = 'utf-8' | 'utf-16le' | 'utf-16be'
export type Packing = 'gzip' | 'zstd'

/** A file that cannot be read. The text says what it is, and what to do. */
export interface Unreadable {
  readonly unreadable: string
}

type Found = Encoding | Packing | Unreadable

const bytes = (...values: (number | string)[]): Buffer =>
  Buffer.concat(values.map((value) => Buffer.from(typeof value === 'string' ? value : [value])))

const unpackWith = (what: string, command: string): Unreadable => ({
  unreadable: `is compressed with ${what}; unpack it first: ${command}`,
})

const BEGINNINGS: readonly (readonly [Buffer, Found])[] = [
  [bytes(0xff, 0xfe), 'utf-16le'],
  [bytes(0xfe, 0xff), 'utf-16be'],
  [bytes(0x1f, 0x8b), 'gzip'],
  [bytes(0x28, 0xb5, 0x2f, 0xfd), 'zstd'],
  // A skippable frame, with which pzstd begins its files.
  ...Array.from({ length: 16 }, (_, low) => [bytes(0x50 + low, '*M', 0x18), 'zstd'] as const),
  [bytes(0xfd, '7zXZ', 0), unpackWith('xz', 'xz -d')],
  [bytes('BZh91AY&SY'), unpackWith('bzip2', 'bzip2 -d')],
  [
    bytes('PK', 3, 4),
    { unreadable: 'is a ZIP archive or an Excel file; save its content as text' },
  ],
]

/** Of other files, so many bytes decide whether they are text. */
const SAMPLE_BYTES = 4_096
/** Text has nearly no control characters. In other data, about every tenth byte looks like one. */
const CONTROLS_SHARE_MAX = 0.05

const USUAL_CONTROLS = Buffer.from('\x07\b\t\n\v\f\r\x1b')

/** Null if more bytes are needed to know it. `isWhole`: there are no more. */
export function encodingOf(head: Buffer, isWhole: boolean): Found | null {
  for (const [beginning, found] of BEGINNINGS) {
    if (head.subarray(0, beginning.length).equals(beginning)) return found
    if (!isWhole && beginning.subarray(0, head.length).equals(head)) return null
  }
  const sample = head.subarray(0, SAMPLE_BYTES)
  return utf16WithoutMark(sample) ?? (isText(sample) ? 'utf-8' : NO_TEXT)
}

export const NO_TEXT: Unreadable = { unreadable: 'is not a text file' }

/** Western text in UTF-16 has a zero in every other byte, which no other text has. */
function utf16WithoutMark(sample: Buffer): Encoding | null {
  const zeros = [0, 0]
  for (const [place, byte] of sample.entries()) if (byte === 0) zeros[place % 2]! += 1
  const [even, odd] = zeros as [number, number]
  const most = sample.length / 2 / 2
  if (sample.length < 4 || Math.max(even, odd) <= most || Math.min(even, odd) > 0) return null
  return odd > even ? 'utf-16le' : 'utf-16be'
}

/** Also true for text in an old encoding, such as Windows-1252. */
function isText(sample: Buffer): boolean {
  if (isUtf8(sample)) return true
  const controls = sample.filter((byte) => byte < 0x20 && !USUAL_CONTROLS.includes(byte)).length
  return controls <= CONTROLS_SHARE_MAX * sample.length
}
