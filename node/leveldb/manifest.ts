// Reads which tables belong to a LevelDB database, without opening it.
//
// LevelDB writes a table under its final name and only then adds it to the MANIFEST, so any other
// `.ldb` file is an unfinished flush or compaction, which the next open deletes.
//
// CURRENT names the MANIFEST. That is a sequence of 32 KiB blocks of fragments (CRC u32, length u16,
// type u8), which add up to version edits: tagged fields that add and remove tables.

import { readdir, readFile } from 'node:fs/promises'
import { join } from 'node:path'
import { Varints } from './varints.ts'

const BLOCK_BYTES = 32 * 1024
const FRAGMENT_HEAD_BYTES = 7
const FRAGMENT = { full: 1, first: 2, middle: 3, last: 4 } as const
const TAG = { comparator: 1, log: 2, compactPointer: 5, deletedTable: 6, newTable: 7 } as const

interface Version {
  readonly tables: Set<number>
  /** The number of the oldest write-ahead log that is still needed. */
  log: number
}

/** File names. Empty if the MANIFEST cannot be read: LevelDB reports that itself when it opens. */
export async function liveTablesIn(directory: string): Promise<string[]> {
  const version = await versionIn(directory)
  return Array.from(version?.tables ?? [], (number) => fileName(number, 'ldb'))
}

/**
 * LevelDB takes a MANIFEST that lost its end for a torn write, and deletes the tables that it no longer
 * names. But a write-ahead log is deleted only after a durable edit names a newer one.
 */
export async function hasLostEdits(directory: string): Promise<boolean> {
  const version = await versionIn(directory)
  if (version === null || version.log === 0) return false
  const names = await readdir(directory)
  if (names.includes(fileName(version.log, 'log'))) return false
  return names.some(
    (name) => name.endsWith('.ldb') && !version.tables.has(Number.parseInt(name, 10)),
  )
}

const fileName = (number: number, kind: string) => `${String(number).padStart(6, '0')}.${kind}`

async function versionIn(directory: string): Promise<Version | null> {
  const version: Version = { tables: new Set(), log: 0 }
  try {
    const current = await readFile(join(directory, 'CURRENT'), 'utf8')
    for (const edit of editsIn(await readFile(join(directory, current.trim())))) {
      applyEdit(edit, version)
    }
  } catch {
    return null
  }
  return version
}

/** A torn last edit was never in force, and is left out. */
function* editsIn(manifest: Buffer): Generator<Buffer> {
  let fragments: Buffer[] = []
  for (let block = 0; block < manifest.length; block += BLOCK_BYTES) {
    const end = Math.min(block + BLOCK_BYTES, manifest.length)
    for (let at = block; at + FRAGMENT_HEAD_BYTES <= end; ) {
      const type = manifest[at + FRAGMENT_HEAD_BYTES - 1]
      const start = at + FRAGMENT_HEAD_BYTES
      at = start + manifest.readUInt16LE(at + 4)
      if (at > end) return
      if (type === FRAGMENT.full || type === FRAGMENT.first) fragments = []
      fragments.push(manifest.subarray(start, at))
      if (type === FRAGMENT.full || type === FRAGMENT.last) yield Buffer.concat(fragments)
    }
  }
}

/** An edit lists its deletions first, so a table that only changes its level stays. */
function applyEdit(edit: Buffer, version: Version): void {
  const { tables } = version
  const fields = new Varints(edit, 0)
  while (fields.at < edit.length) {
    const tag = fields.next()
    if (tag === TAG.comparator) {
      fields.skipBytes()
      continue
    }
    const first = fields.next() // a level, or the whole value of a counter
    if (tag === TAG.log) version.log = first
    else if (tag === TAG.compactPointer) fields.skipBytes()
    else if (tag === TAG.deletedTable) tables.delete(fields.next())
    else if (tag === TAG.newTable) {
      tables.add(fields.next())
      fields.next() // size
      fields.skipBytes() // smallest key
      fields.skipBytes() // largest key
    }
  }
}
