// Reads which tables belong to a LevelDB database, also while it is open.
//
// LevelDB writes a table under its final name and only then adds it to the MANIFEST, so any other
// `.ldb` file is an unfinished flush or compaction, which the next open deletes.
//
// CURRENT names the MANIFEST. Its records are version edits: tagged fields that add and remove tables.

import { readFileSync } from 'node:fs'
import { readdir } from 'node:fs/promises'
import { join } from 'node:path'
import { LogFile } from './log-file.ts'
import { Varints } from './varints.ts'

/** In its files, LevelDB appends a sequence number and a type to each key. */
export const KEY_SUFFIX_BYTES = 8
const TAG = { comparator: 1, log: 2, compactPointer: 5, deletedTable: 6, newTable: 7 } as const

export interface TableFacts {
  readonly name: string
  readonly level: number
  readonly bytes: number
  readonly smallest: Uint8Array
  readonly largest: Uint8Array
}

/** A table that only changes its level is both deleted and added. */
export interface VersionEdit {
  readonly deleted: string[]
  readonly added: TableFacts[]
  /** The oldest write-ahead log that is still needed. */
  log: string | null
}

/** Each open of the database begins a new MANIFEST, whose first edit adds all tables. */
export class Manifest extends LogFile {
  constructor(directory: string) {
    super(join(directory, readFileSync(join(directory, 'CURRENT'), 'utf8').trim()))
  }

  /** The edits since the last call, up to a torn or damaged one. */
  *newEdits(): Generator<VersionEdit> {
    for (const record of this.newRecords()) yield editIn(record)
  }
}

/** File names. */
export async function liveTablesIn(directory: string): Promise<string[]> {
  return [...versionIn(directory).tables.keys()]
}

/**
 * LevelDB takes a MANIFEST that lost its end for a torn write, and deletes the tables that it no longer
 * names. But a write-ahead log is deleted only after a durable edit names a newer one.
 */
export async function hasLostEdits(directory: string): Promise<boolean> {
  const { tables, log } = versionIn(directory)
  if (log === null) return false
  const names = await readdir(directory)
  return !names.includes(log) && names.some((name) => name.endsWith('.ldb') && !tables.has(name))
}

interface Version {
  readonly tables: Map<string, TableFacts>
  log: string | null
}

/** Empty if the MANIFEST cannot be read: LevelDB reports that itself when it opens. */
export function versionIn(directory: string): Version {
  const version: Version = { tables: new Map(), log: null }
  let manifest: Manifest | undefined
  try {
    manifest = new Manifest(directory)
    for (const { deleted, added, log } of manifest.newEdits()) {
      for (const name of deleted) version.tables.delete(name)
      for (const table of added) version.tables.set(table.name, table)
      version.log = log ?? version.log
    }
    return version
  } catch {
    return { tables: new Map(), log: null }
  } finally {
    manifest?.close()
  }
}

const fileName = (number: number, kind: string) => `${String(number).padStart(6, '0')}.${kind}`

function editIn(record: Buffer): VersionEdit {
  const edit: VersionEdit = { deleted: [], added: [], log: null }
  const fields = new Varints(record, 0)
  // A copy, because a view would keep a whole slab of Node's buffer pool alive.
  const key = () => new Uint8Array(fields.nextBytes().subarray(0, -KEY_SUFFIX_BYTES))
  while (fields.at < record.length) {
    const tag = fields.next()
    if (tag === TAG.comparator) {
      fields.nextBytes()
      continue
    }
    const first = fields.next() // a level, or the whole value of a counter
    if (tag === TAG.log && first > 0) edit.log = fileName(first, 'log')
    else if (tag === TAG.compactPointer) fields.nextBytes()
    else if (tag === TAG.deletedTable) edit.deleted.push(fileName(fields.next(), 'ldb'))
    else if (tag === TAG.newTable) {
      const name = fileName(fields.next(), 'ldb')
      edit.added.push({ name, level: first, bytes: fields.next(), smallest: key(), largest: key() })
    }
  }
  return edit
}
