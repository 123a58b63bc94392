// Checks the checksums in the table files of LevelDB, which LevelDB itself writes but never reads.
//
// A table with a changed key can end the process: LevelDB asserts the order of the keys when it
// compacts. It would do so again after every start, so a node that ends again and again looks here.
//
// A table is a row of blocks. After each block stand its type (1 byte) and a CRC-32C over both. The
// last 48 bytes say where two indexes are (one for the data, one for the filter), and these say where
// all other blocks are.

import { readFile } from 'node:fs/promises'
import { join } from 'node:path'
import { liveTablesIn } from './manifest.ts'
import { isRefusalOfTheSystem, StoreDamagedError } from './store-errors.ts'
import { Varints } from './varints.ts'

const FOOTER_BYTES = 48
const TYPE_BYTES = 1
/** LevelDB stores a checksum turned and moved, since a block may itself contain checksums. */
const CRC_MOVED_BY = 0xa282ead8

/** Throws a StoreDamagedError that names the first damaged table. Reads all of the database. */
export async function checkTables(
  directory: string,
  read: (file: string) => Promise<Buffer> = readFile,
): Promise<void> {
  for (const name of await liveTablesIn(directory)) {
    const file = join(directory, name)
    // LevelDB maps its tables into memory, so it meets an unreadable sector (EIO) as SIGBUS.
    const table = await read(file).catch((cause) => {
      if (isRefusalOfTheSystem(cause)) throw cause
      throw new StoreDamagedError(`${file} cannot be read`, { cause })
    })
    if (!isWhole(table)) throw new StoreDamagedError(`${file} is damaged`)
  }
}

export function isWhole(table: Buffer): boolean {
  try {
    const footer = new Varints(table, table.length - FOOTER_BYTES)
    const metaIndex = handleAt(footer)
    const index = handleAt(footer)
    const areWhole = (blocks: Handle[]) => blocks.every((block) => isBlockWhole(table, block))
    const indexes = [metaIndex, index]
    return areWhole(indexes) && indexes.every((block) => areWhole(blocksOf(table, block)))
  } catch (error) {
    // A changed length leads out of the file.
    if (error instanceof RangeError) return false
    throw error
  }
}

interface Handle {
  readonly offset: number
  readonly size: number
}

function isBlockWhole(table: Buffer, { offset, size }: Handle): boolean {
  const end = offset + size + TYPE_BYTES
  return table.readUInt32LE(end) === storedFormOf(crc32c(table, offset, end))
}

/** An index has an entry for each block: a key, which shares its beginning with the one before. */
function blocksOf(table: Buffer, { offset, size }: Handle): Handle[] {
  const restarts = table.readUInt32LE(offset + size - 4)
  const end = offset + size - 4 * (restarts + 1)
  const reader = new Varints(table, offset)
  const blocks: Handle[] = []
  while (reader.at < end) {
    reader.next()
    const keyBytes = reader.next()
    reader.next()
    reader.at += keyBytes
    blocks.push(handleAt(reader))
  }
  return blocks
}

const handleAt = (reader: Varints): Handle => ({ offset: reader.next(), size: reader.next() })

const CRC_TABLE = Int32Array.from({ length: 256 }, (_, byte) => {
  let crc = byte
  for (let bit = 0; bit < 8; bit += 1) crc = crc & 1 ? (crc >>> 1) ^ 0x82f63b78 : crc >>> 1
  return crc
})

/** Node.js has only the CRC-32 of zlib, which has another polynomial. */
function crc32c(bytes: Uint8Array, from: number, to: number): number {
  let crc = -1
  for (let at = from; at < to; at += 1) {
    crc = CRC_TABLE[(crc ^ bytes[at]!) & 0xff]! ^ (crc >>> 8)
  }
  return ~crc >>> 0
}

function storedFormOf(crc: number): number {
  return (((crc >>> 15) | (crc << 17)) + CRC_MOVED_BY) >>> 0
}
