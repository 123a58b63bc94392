// Reads the database of the first release, and stores its events in a new one.

import { Level } from 'level'
import { type Checkpoint, type EntryId, ORIGIN } from '../../../raft/core/types.ts'
import { APPLIED_MARK, encodeAppliedMark, FORMAT_VERSION } from '../../leveldb/marks.ts'
import { openLevel } from '../../leveldb/open-level.ts'
import { isRefusalOfTheSystem, StoreLockedError } from '../../leveldb/store-errors.ts'
import { added, EMPTY_SUM, sameDigest } from '../../machine/digest-sum.ts'
import { EventJournal } from '../../machine/event-journal.ts'
import { encodeState, type RecordTotals } from '../../machine/formats/state.ts'
import { EMPTY_TOTALS, encodeTotals } from '../../machine/formats/totals.ts'
import type { Log } from '../../util/log.ts'
import { FIRST_LOG_FORMAT } from '../log-formats.ts'
import {
  newCommand,
  OLD_APPLIED_KEY,
  type OldState,
  oldKey,
  readOldApplied,
  readOldState,
} from './format.ts'

export type OldStore = Level<Uint8Array, Uint8Array>

/** So many values are read, and written, at once. */
const VALUES_MAX = 1_000
const VALUE_BYTES_MAX = 1024 * 1024

/** The first release had no locks, no queue and no cache. */
const NO_RECORDS: RecordTotals = {
  format: FIRST_LOG_FORMAT,
  now: { run: 0, wall: 0 },
  lastNumber: 0,
  count: 0,
  digest: EMPTY_SUM,
}

const NO_EVENTS: OldState = { position: 0, duplicates: 0, conflicts: 0, digest: EMPTY_SUM }

/** Null if the database is missing or damaged. Keeps other processes away from it until it is closed. */
export async function openOldStore(directory: string): Promise<OldStore | null> {
  const options = { keyEncoding: 'view', valueEncoding: 'view', createIfMissing: false } as const
  const store: OldStore = new Level(directory, { ...options, compression: false })
  try {
    await store.open()
    return store
  } catch (error) {
    const { code } = ((error as Error).cause ?? {}) as NodeJS.ErrnoException
    if (code === 'LEVEL_LOCKED') {
      throw new StoreLockedError(`another process uses the store in ${directory}`, { cause: error })
    }
    if (isRefusalOfTheSystem(error)) throw error
    return null
  }
}

/**
 * Writes the events up to the checkpoint into a new database, and returns the new state of the
 * checkpoint. If events are missing, the new database stays empty. The node then sees at its start
 * that it lacks them, and gets them from its log or from the other nodes.
 */
export async function convertStore(
  old: OldStore | null,
  checkpoint: Checkpoint | null,
  directory: string,
  log: Pick<Log, 'info' | 'warn'>,
): Promise<Uint8Array> {
  const state = checkpoint === null ? NO_EVENTS : readOldState(checkpoint.state)
  const { store, makeDurable } = await openLevel(directory)
  const journal = new EventJournal({ store, makeDurable }, FORMAT_VERSION)
  const tell = (events: number): void => {
    log.info('converting the data of the first release', { events, of: state.position })
  }
  try {
    tell(0)
    const { duplicates, conflicts } = state
    await journal.goTo(encodeTotals({ ...EMPTY_TOTALS, duplicates, conflicts }), 0)
    if (old !== null && (await hasAllEvents(old, state))) {
      await copyEvents(old, state, journal, await lastApplied(old, checkpoint), tell)
      await makeDurable()
    } else log.warn('the old database lacks events; they come from the log or from other nodes')
    return stateOf(journal.state)
  } finally {
    journal.close()
    await store.close()
  }
}

/** Adds up the digest of the old database. It proves that nothing is missing or damaged. */
async function hasAllEvents(old: OldStore, { position, digest }: OldState): Promise<boolean> {
  let sum = EMPTY_SUM
  try {
    for await (const pairs of valuesIn(old, position)) {
      for (const pair of pairs) sum = added(sum, Buffer.concat(pair))
    }
  } catch (error) {
    if (isRefusalOfTheSystem(error)) throw error
    return false
  }
  return sameDigest(sum, digest)
}

/** The entry up to which the node certainly applies its log at the next start. */
async function lastApplied(old: OldStore, checkpoint: Checkpoint | null): Promise<EntryId> {
  const value = await old.get(OLD_APPLIED_KEY)
  const applied = value === undefined ? ORIGIN : readOldApplied(value)
  return checkpoint !== null && checkpoint.index > applied.index ? checkpoint : applied
}

async function copyEvents(
  old: OldStore,
  { position }: OldState,
  journal: EventJournal,
  { index, term }: EntryId,
  tell: (events: number) => void,
): Promise<void> {
  const copy = async (commands: readonly Uint8Array[]): Promise<void> => {
    const step = await journal.prepare(commands)
    for (const _ of commands) step.decide()
    const value = encodeAppliedMark({ index, term, state: stateOf(step.state) })
    journal.advance(step, { key: APPLIED_MARK, value })
    await journal.stored()
  }
  let tenths = 0
  for await (const pairs of valuesIn(old, position)) {
    await copy(pairs.map(([, value]) => newCommand(value)))
    const done = Math.floor((10 * journal.position) / position)
    if (done > tenths) tell(journal.position)
    tenths = done
  }
  if (position === 0) await copy([]) // writes only the mark
}

async function* valuesIn(
  old: OldStore,
  position: number,
): AsyncGenerator<[Uint8Array, Uint8Array][]> {
  const range = { gte: oldKey(1), lte: oldKey(position), highWaterMarkBytes: VALUE_BYTES_MAX }
  const iterator = old.iterator(range)
  try {
    for (;;) {
      const pairs = await iterator.nextv(VALUES_MAX)
      if (pairs.length === 0) return
      yield pairs
    }
  } finally {
    await iterator.close()
  }
}

const stateOf = (events: Uint8Array): Uint8Array => encodeState({ records: NO_RECORDS, events })
