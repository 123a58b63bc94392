// A rescue from the files of a store that no node can start with: it is damaged, has lost its records, or
// does not belong to the log. Unlike a repair, it goes on without what is lost, and logs each loss.

import { rename, rm } from 'node:fs/promises'
import { join } from 'node:path'
import type { Checkpoint } from '../../../raft/core/types.ts'
import { LogOnDisk } from '../../../raft/log/log-on-disk.ts'
import { LastCopyError, type LoadedLog, LogDamageError } from '../../../raft/ports.ts'
import { lacksEntry, lastIndexIn } from '../../../raft/redo.ts'
import { withClusterId } from '../../capabilities/backup/history.ts'
import { restoredRetention } from '../../capabilities/retention/index.ts'
import {
  added,
  type DigestSum,
  differenceOf,
  EMPTY_SUM,
  sameDigest,
} from '../../machine/digest-sum.ts'
import { receivedAtMsOf } from '../../machine/formats/command.ts'
import type { EventGroup } from '../../machine/formats/event-groups.ts'
import { gapsFor } from '../../machine/formats/gaps.ts'
import { decodeState, encodeState } from '../../machine/formats/state.ts'
import { withBorrowedTombstones } from '../../machine/formats/stripped.ts'
import type { Log } from '../../util/log.ts'
import { ENTRY } from '../entries.ts'
import type { SavedState } from './backup.ts'
import { installState, type RestoreOptions } from './restore.ts'
import { type Hole, holesText, Salvage, savedStateOf, totalsOf } from './salvage.ts'

const PART_BYTES = 4 * 1024 * 1024
/** An outdated version of such a record is harmless: watermarks only rise, and a history never changes. */
const SELF_CONTAINED_RECORD = /^\["(retention|backup)",/

const LOG_FOLLOWS =
  'the rest of the log is applied to this store; if that log is of another cluster, rescue in an empty DATA_DIR'

interface Options extends Pick<RestoreOptions, 'dataDir' | 'stateDirectory' | 'logOptions'> {
  readonly log: Pick<Log, 'info' | 'warn' | 'error'>
}

/** Of several stores, it takes the one with most events. It writes only to the rescue's disposable copy. */
export async function storeFromFiles(stores: readonly string[], options: Options): Promise<void> {
  const { logOptions, log } = options
  const eventsOf = ({ applied }: Salvage): number => (applied ? totalsOf(applied).position : 0)
  const found = await Promise.all(stores.map(Salvage.open))
  const salvage = found.reduce((best, other) => (eventsOf(other) > eventsOf(best) ? other : best))
  if (salvage.isEmpty) throw nothingIn(salvage)
  log.warn('the rescue reads the events from the files of a store', { store: salvage.directory })

  const old = new LogOnDisk(logOptions)
  const directory = join(options.dataDir, ENTRY.rescuedLog)
  const fresh = new LogOnDisk({ ...logOptions, directory })
  try {
    const loaded = await continuation(old, salvage, log)
    const saved = await readableState(salvage, await startOf(salvage, loaded), options)
    await installState(saved, { ...options, task: 'reading the store' })
    await copyLog(saved.checkpoint, loaded, old, fresh)
  } finally {
    await old.close()
    await fresh.close()
  }
  await rm(logOptions.directory, { recursive: true })
  await rename(directory, logOptions.directory)
}

/** Null unless the log goes on where the store ends. */
async function continuation(
  old: LogOnDisk,
  { applied }: Salvage,
  log: Options['log'],
): Promise<LoadedLog | null> {
  let reason = 'it has lost entries, is compacted, or belongs to another history'
  try {
    const loaded = await old.load()
    if (applied === null) return loaded
    if (applied.index >= loaded.base.index && !lacksEntry(loaded, applied)) {
      const entries = lastIndexIn(loaded) - applied.index
      if (entries > 0) log.warn(LOG_FOLLOWS, { entries })
      return loaded
    }
  } catch (error) {
    if (!(error instanceof LogDamageError)) throw error
    reason = 'it is damaged'
  }
  log.error('the log does not continue this store: later events and erasures are missing', {
    reason,
  })
  return null
}

/** The log is replayed from here. Without the records, a replay can decide otherwise, so it is kept short. */
async function startOf(salvage: Salvage, loaded: LoadedLog | null): Promise<Checkpoint> {
  const checkpoint = loaded?.checkpoint ?? null
  const applied = salvage.applied ?? checkpoint
  if (applied === null) throw nothingIn(salvage)
  if (checkpoint === null || checkpoint.index >= applied.index) return applied
  if ((await salvage.recordsAt(checkpoint)).hasAllRecords) return checkpoint
  const { holes } = await salvage.survey(totalsOf(applied).position)
  const canLogFillHole = holes.some(([, to]) => to > totalsOf(checkpoint).position)
  return canLogFillHole ? checkpoint : applied
}

async function readableState(
  salvage: Salvage,
  start: Checkpoint,
  { log, logOptions }: Options,
): Promise<SavedState> {
  const { position, digest } = totalsOf(start)
  const { holes, digest: readable } = await salvage.survey(position)
  if (holes[0]?.[0] === 1 && holes[0][1] === position) throw nothingIn(salvage)
  if (holes.length > 0)
    log.error('some events cannot be read, and are left out', { positions: holesText(holes) })
  else if (!sameDigest(readable, digest))
    throw new LastCopyError(new Error(`the events in ${salvage.directory} have a wrong digest`))
  const groups = () => withGaps(salvage.groups(position), holes, differenceOf(digest, readable))
  const lines = await salvage.recordsAt(start)
  if (lines.hasAllErasures && holes.length === 0) return savedStateOf(start, lines, groups)

  // In an existing folder, its backup would hide the gaps for good, or undo older erasures.
  const clusterId = logOptions.drawStoreId()
  log.warn('this rescue has losses, so its backup needs a new folder')
  if (lines.hasAllErasures) {
    const records = withClusterId(lines.records, clusterId)
    return savedStateOf(withRecords(start, records), { ...lines, records }, groups)
  }

  log.error(
    lines.hasAllRecords
      ? 'some erasures are lost: repeat those of the last minutes'
      : 'the records are lost: consumer groups, locks and the cache are empty, and retention rules are paused or missing. Erasures may be lost, too: repeat those of the last minutes',
  )
  const kept = restoredRetention({
    lines: lines.records.filter((line) => lines.hasAllRecords || SELF_CONTAINED_RECORD.test(line)),
    later: lines.erasures,
    position,
    pausesRules: !lines.hasAllRecords,
  })
  const records = withClusterId(kept.records, clusterId)
  return savedStateOf(
    withRecords(start, records, kept.format),
    { ...kept, records },
    async function* () {
      for await (const group of groups())
        yield { ...group, cursor: withBorrowedTombstones(group.cursor) }
    },
  )
}

function withRecords(start: Checkpoint, records: readonly string[], format = 0): Checkpoint {
  const old = decodeState(start.state)
  const totals = {
    ...old.records,
    format: Math.max(old.records.format, format),
    count: records.length,
    digest: records.reduce<DigestSum>((sum, line) => added(sum, line), EMPTY_SUM),
  }
  const state = encodeState({ records: totals, events: old.events })
  return { ...start, state }
}

/**
 * The first gap gets what all lost events have added to the digest. With another digest, the erasures in
 * the rest of the log would be refused (machine/basis.ts).
 */
async function* withGaps(
  groups: AsyncIterable<EventGroup>,
  holes: readonly Hole[],
  lostShare: DigestSum,
): AsyncGenerator<EventGroup> {
  let filled = 0
  let receivedAtMs = 0
  const fillNext = (): EventGroup[] => {
    const share = filled === 0 ? lostShare : EMPTY_SUM
    return gapsFor(...holes[filled++]!, share, receivedAtMs)
  }
  for await (const group of groups) {
    receivedAtMs = receivedAtMsOf(group.cursor.bytes)
    if (holes[filled]?.[1] === group.firstPosition - 1) yield* fillNext()
    yield group
  }
  if (filled < holes.length) yield* fillNext()
}

async function copyLog(
  checkpoint: Checkpoint,
  loaded: LoadedLog | null,
  old: LogOnDisk,
  fresh: LogOnDisk,
): Promise<void> {
  const nothing = { hardState: null, identity: null, checkpoint: null, base: false, entries: [] }
  const hardState = { term: loaded?.hardState.term ?? checkpoint.term, vote: null }
  await fresh.load()
  await fresh.append({ ...nothing, hardState, checkpoint, base: true })
  const last = loaded === null ? 0 : lastIndexIn(loaded)
  for (let next = checkpoint.index + 1; next <= last;) {
    const entries = await old.read(next, last, PART_BYTES)
    if (entries === 'compacted') throw new Error('the log lost entries while it was read')
    await fresh.append({ ...nothing, entries })
    next += entries.length
  }
}

const nothingIn = ({ directory }: Salvage): LastCopyError =>
  new LastCopyError(
    new Error(
      `no event can be read in ${directory} (a store from before 0.3 needs RESCUE=on without RESCUE_FROM)`,
    ),
  )
