// Turns the chosen backup into the state with which a new cluster begins.

import { BrokenBackupError, NewerBackupError } from '../../../client/contract/files/backup.ts'
import type { Checkpoint } from '../../../raft/core/types.ts'
import { restoredLine } from '../../capabilities/backup/history.ts'
import { MEMBERS } from '../../capabilities/members/index.ts'
import { restoredRetention } from '../../capabilities/retention/index.ts'
import { ConfigError } from '../../config/config.ts'
import { HISTORY_LOG_FORMAT } from '../../legacy/log-formats.ts'
import { added, type DigestSum, digestText, EMPTY_SUM } from '../../machine/digest-sum.ts'
import { decodeState, encodeState } from '../../machine/formats/state.ts'
import { decodeTotals } from '../../machine/formats/totals.ts'
import { chunkOfRecords, linesOfChunk } from '../../machine/install.ts'
import type { PeerReport } from '../../peers/report.ts'
import type { Log } from '../../util/log.ts'
import { type Chosen, choose, type Wanted } from './choice.ts'

/**
 * The old cluster may have given out more numbers after the backup, such as tokens of locks. The new
 * cluster must not give them out again.
 */
const NUMBERS_SKIPPED = 2 ** 32

const CHUNK_BYTES_MAX = 256 * 1024
const MEMBERS_HEAD = `["${MEMBERS}",`

export interface SavedState {
  readonly checkpoint: Checkpoint
  /** The log format that the old cluster used. */
  readonly logFormat: number
  /** The last event. */
  readonly position: number
  /** The records, and then the erasures. */
  readonly lines: readonly string[]
  /** As the folder has them, in the form of `StateMachine.installChunk`. */
  events(): AsyncIterable<Uint8Array>
}

export interface Backup extends SavedState {
  /** What this node tells the other nodes before it has restored the backup. */
  readonly report: PeerReport
}

/** Throws a ConfigError if there is no such backup, and a BrokenBackupError if a file is missing. */
export async function openBackup(wanted: Wanted, log: Pick<Log, 'info' | 'warn'>): Promise<Backup> {
  const chosen = await choose(wanted, log)
  const { catalog, backup } = chosen
  const { position } = backup
  const advise = (error: unknown) => withAdvice(error, chosen)
  const { state, events } = await filesOf(chosen).catch(advise)
  const { summary, records } = state
  const later = wanted.forgotten ? [] : await laterRecords(chosen, log)
  log.info(
    wanted.forgotten
      ? 'this restore brings back all that was forgotten after its backup'
      : 'this restore brings back what was forgotten after the newest backup: forget it again',
    { backup: backup.name, saved_at: state.label?.saved_at },
  )
  const { index, term } = summary
  const old = decodeState(Buffer.from(summary.state, 'base64'))
  const lastNumber = old.records.lastNumber + NUMBERS_SKIPPED
  const retention = restoredRetention({
    // The members are those of PEERS: no address of the old cluster is dialled, and its ids are free.
    lines: linesOf(records).filter((line) => !line.startsWith(MEMBERS_HEAD)),
    ...{ later: linesOf(later), position },
    pausesRules: wanted.forgotten,
  })
  const { logFormatMax = Number.POSITIVE_INFINITY } = wanted
  if (retention.format > Math.max(old.records.format, logFormatMax)) {
    throw new ConfigError([
      `LOG_FORMAT_MAX=${logFormatMax}: this restore takes over what the newest backup has forgotten, which needs log format ${retention.format}. Remove LOG_FORMAT_MAX; the last release then cannot open the restored data`,
    ])
  }
  const lines = [...retention.records, restoredLine(lastNumber, { position, name: '' })]
  const totals = {
    ...old.records,
    format: Math.max(old.records.format, HISTORY_LOG_FORMAT, retention.format),
    lastNumber,
    count: lines.length,
    digest: lines.reduce<DigestSum>((sum, line) => added(sum, line), EMPTY_SUM),
  }
  const { duplicates, conflicts, digest } = decodeTotals(old.events)
  const checkpoint = { index, term, state: encodeState({ ...old, records: totals }) }
  return {
    checkpoint,
    logFormat: old.records.format,
    report: {
      ...{ role: 'follower', term, leader_id: null, standing: 'forming', rebuilding: true },
      ...{ commit_index: index, applied_index: index, last_position: position },
      ...{ received: position + duplicates, unique_processed: position, conflicts },
      ...{ duplicate_dropped: duplicates, digest: digestText(digest), fsync: true },
      state_digest: digestText(totals.digest),
      ...{ uptime_seconds: 0, lags: [] },
    },
    position,
    lines: [...lines, ...retention.erasures],
    async *events() {
      try {
        for (const file of events) yield* catalog.eventsIn(file)
      } catch (error) {
        await advise(error)
      }
    },
  }
}

/** Without the changes for a new cluster, so that the log of the old one can continue it. */
export async function openAsSaved(wanted: Wanted, log: Pick<Log, 'warn'>): Promise<SavedState> {
  const chosen = await choose(wanted, log)
  const { state, events } = await filesOf(chosen)
  const { index, term } = state.summary
  const checkpoint = { index, term, state: Buffer.from(state.summary.state, 'base64') }
  return {
    checkpoint,
    logFormat: decodeState(checkpoint.state).records.format,
    position: chosen.backup.position,
    lines: linesOf(state.records),
    async *events() {
      for (const file of events) yield* chosen.catalog.eventsIn(file)
    },
  }
}

/** No chunk has both records and erasures. */
export function* chunksOfLines({ checkpoint, lines }: SavedState): Generator<Uint8Array> {
  const { count } = decodeState(checkpoint.state).records
  for (const part of [lines.slice(0, count), lines.slice(count)]) {
    for (let at = 0; at < part.length;) {
      const { next, data } = chunkOfRecords(checkpoint, part, at, CHUNK_BYTES_MAX)
      yield data
      at = next
    }
  }
}

const linesOf = (chunks: readonly Uint8Array[]): string[] => chunks.flatMap(linesOfChunk)

async function filesOf({ catalog, backup }: Chosen) {
  const state = await catalog.stateOf(backup)
  return { state, events: catalog.chainOf(backup, state.label) }
}

/** The records that say what was forgotten after this backup. */
async function laterRecords({ catalog, backup }: Chosen, log: Pick<Log, 'warn'>) {
  if (backup === catalog.backups[0]) return []
  const newest = (await catalog.newestState())!
  if (newest.backup !== catalog.backups[0]) {
    log.warn('the newest backup is damaged, so the erasures that only it knows are undone', {
      erasures_from: newest.backup.name,
    })
  }
  return newest.records
}

async function withAdvice(error: unknown, { catalog }: Chosen): Promise<never> {
  if (!(error instanceof BrokenBackupError) || error instanceof NewerBackupError) throw error
  const intact = await catalog.lastIntact()
  const advice =
    intact === null
      ? 'No backup in this folder is intact'
      : `The last good backup is at position ${intact.position}: set RESTORE_TO=${intact.name} on all nodes`
  throw new BrokenBackupError(`${error.message}. ${advice}`)
}
