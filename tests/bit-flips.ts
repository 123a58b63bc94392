// Flips bits in the tables of LevelDB. It writes in place, so that a process which has mapped a table sees it.

import { closeSync, openSync, readdirSync, readFileSync, readSync, writeSync } from 'node:fs'
import path from 'node:path'

/** The newest first. */
export const tablesIn = (directory: string): string[] =>
  readdirSync(directory)
    .filter((name) => name.endsWith('.ldb'))
    .map((name) => path.join(directory, name))
    .reverse()

export function flipBit(file: string, bit: number): void {
  const descriptor = openSync(file, 'r+')
  const byte = Buffer.alloc(1)
  readSync(descriptor, byte, 0, 1, bit >>> 3)
  writeSync(descriptor, Buffer.of(byte[0]! ^ (1 << (bit & 7))), 0, 1, bit >>> 3)
  closeSync(descriptor)
}

/** Flips the lowest bit in the last byte of `text`, where `behind` follows it. Returns the table. */
export function flipLastOf(directory: string, text: string, behind = ''): string {
  for (const file of tablesIn(directory)) {
    const at = readFileSync(file).indexOf(text + behind, 0, 'latin1')
    if (at === -1) continue
    flipBit(file, 8 * (at + text.length - 1))
    return file
  }
  throw new Error(`no table in ${directory} has ${JSON.stringify(text)}`)
}
