// When a node starts, it reads a few marks from its database. They show whether the database, or
// the log, has lost something.

import { type Checkpoint, type EntryId, ORIGIN } from '../../raft/core/types.ts'
import { withChecksum } from './checksums.ts'
import type { SortedStore } from './sorted-store.ts'
import { StoreDamagedError, StoreFormatError } from './store-errors.ts'

export const FORMAT_MARK = Buffer.from('mformat')
export const FORMAT_VERSION = 2
/** A store gets this number with its first pack, which older releases would take for damage. */
export const FORMAT_WITH_PACKS = 3
/** With runs of ids and a saved filter. Older releases would accept duplicates, and let the filter go stale. */
export const FORMAT_WITH_RUNS = 4
/** With events that have `run_at`, short tombstones and runs with checks, which older releases would misread. */
export const FORMAT_WITH_SCHEDULE = 5
/** Releases of format 1 read only the first byte, and refuse the store. */
export const FORMAT_VALUE = withChecksum(FORMAT_MARK, Uint8Array.of(FORMAT_VERSION)).slice()
/** The last key that has a checksum. The mark is there only while old data are converted. */
export const CONVERTED_MARK = Buffer.from('mconverted')
export const APPLIED_MARK = Buffer.from('mapplied')
export const INSTALL_MARK = Buffer.from('minstall')
export const REFILL_MARK = Buffer.from('mrefill')

export interface StoreMarks {
  readonly applied: EntryId
  readonly install: InstallMark | null
  readonly refilling: boolean
  readonly format: number
  /** If a mark cannot be read, nobody knows what the store has. */
  readonly damage: StoreDamagedError | null
}

export async function readMarks(store: SortedStore): Promise<StoreMarks> {
  const keys = [APPLIED_MARK, INSTALL_MARK, REFILL_MARK, FORMAT_MARK]
  let damage: StoreDamagedError | null = null
  const [applied, install, refill, format] = await store.getMany(keys).catch((error) => {
    if (!(error instanceof StoreDamagedError)) throw error
    damage = error
    return []
  })
  return {
    damage,
    applied: applied === undefined ? ORIGIN : decodeAppliedMark(applied),
    install: install === undefined ? null : decodeInstallMark(install),
    refilling: refill !== undefined,
    format: format?.[0] ?? FORMAT_VERSION,
  }
}

/**
 * The steps when this node installs a snapshot. `emptying`: the data of the node are wrong, so it
 * deletes everything and gets the data again.
 */
export type InstallPhase = 'receiving' | 'verified' | 'emptying'

export interface InstallMark {
  readonly phase: InstallPhase
  readonly offer: Checkpoint
}

const PHASES: readonly InstallPhase[] = ['receiving', 'verified', 'emptying']
const HEAD_BYTES = 17

export function encodeInstallMark(mark: InstallMark): Uint8Array {
  return encode(PHASES.indexOf(mark.phase), mark.offer)
}

function decodeInstallMark(bytes: Uint8Array): InstallMark {
  const phase = PHASES[bytes[0]!]
  if (phase === undefined) throw new StoreFormatError(`install phase ${bytes[0]}`)
  return { phase, offer: decode(bytes) }
}

const APPLIED_VERSION = 1

export function encodeAppliedMark(applied: Checkpoint): Uint8Array {
  return encode(APPLIED_VERSION, applied)
}

export function decodeAppliedMark(bytes: Uint8Array): EntryId {
  const { index, term } = decodeAppliedState(bytes)
  return { index, term }
}

export function decodeAppliedState(bytes: Uint8Array): Checkpoint {
  if (bytes[0] !== APPLIED_VERSION) throw new StoreFormatError(`applied mark ${bytes[0]}`)
  return decode(bytes)
}

function encode(head: number, checkpoint: Checkpoint): Uint8Array {
  const bytes = Buffer.alloc(HEAD_BYTES + checkpoint.state.length)
  bytes[0] = head
  bytes.writeBigUInt64BE(BigInt(checkpoint.index), 1)
  bytes.writeBigUInt64BE(BigInt(checkpoint.term), 9)
  bytes.set(checkpoint.state, HEAD_BYTES)
  return bytes
}

function decode(bytes: Uint8Array): Checkpoint {
  const buffer = Buffer.from(bytes)
  return {
    index: Number(buffer.readBigUInt64BE(1)),
    term: Number(buffer.readBigUInt64BE(9)),
    state: buffer.subarray(HEAD_BYTES),
  }
}
