// After a power cut, some changes of the state machine may be missing. So at each start, the node
// applies the newest entries of its log again. This file decides where to begin (raft/README.md,
// "Redo from the last checkpoint").

import { termAt } from './core/log.ts'
import type { Checkpoint, Entry, EntryId, Index, NodeId, Term } from './core/types.ts'
import { configOf, hasOwnConfig, namesOf, sameNames } from './core/voters.ts'
import { readAll } from './log/read-run.ts'
import {
  LastCopyError,
  type LoadedLog,
  type LogStorage,
  StateDamagedError,
  type StateMachine,
  StoreBehindError,
} from './ports.ts'
import type { ReplicaOptions } from './replica-options.ts'

export interface Redone {
  readonly checkpoint: Checkpoint | null
  readonly entries: readonly Entry[]
  readonly commit: Index
  readonly lostEnd: boolean
  readonly rebuilding: boolean
}

type Circumstances = Pick<
  ReplicaOptions<unknown>,
  'onStateDamaged' | 'onStoreOutdated' | 'onLostEnd' | 'isRescue' | 'hadData'
> & { readonly config: { readonly id: NodeId } }

const EMPTY_BESIDE_OLD_STORE =
  'the log and the store are empty, but state.damaged or first-release holds earlier data ' +
  '(to start empty, or to restore a backup here, move all folders out of DATA_DIR)'

export async function redo(
  log: LogStorage,
  stateMachine: StateMachine<unknown>,
  loaded: LoadedLog,
  { config, onStateDamaged, onStoreOutdated, onLostEnd, isRescue, hadData }: Circumstances,
): Promise<Redone> {
  const lastIndex = lastIndexIn(loaded)
  const shown = stateMachine.shownApplied()
  const lostEnd = lacksEntry(loaded, shown)
  const { checkpoint, entries, savedCommit } = loaded
  const isAlone = isRescue || isOnlyVoter(loaded, config.id)
  const lastCopy = (cause: unknown) => new LastCopyError(cause, namesOf(loaded.identity.pins))
  // Otherwise it would found an empty cluster beside the last copy of the old one.
  if (isAlone && hadData && lastIndex === 0 && shown.index === 0)
    throw lastCopy(new Error(EMPTY_BESIDE_OLD_STORE))
  if (lostEnd && isRescue && lastIndex > 0) {
    await stateMachine.redoFrom(checkpoint).catch((error) => {
      throw lastCopy(error)
    })
    onLostEnd?.(lastIndex, shown.index)
    return { checkpoint, entries, commit: lastIndex, lostEnd: false, rebuilding: false }
  }
  if (lostEnd && isAlone)
    throw lastCopy(new Error(`the store has applied entry ${shown.index}; the log lacks it`))
  if (!lostEnd) {
    try {
      await stateMachine.redoFrom(checkpoint)
      // The tail of the log may have been acknowledged, and no leader is left to say so.
      const commit = isRescue ? lastIndex : Math.max(shown.index, savedCommit)
      return { checkpoint, entries, commit, lostEnd, rebuilding: false }
    } catch (error) {
      if (!(error instanceof StateDamagedError || error instanceof StoreBehindError)) throw error
      // An empty log beside a used store has been lost.
      if (isAlone && (loaded.base.index > 0 || lastIndex === 0)) throw lastCopy(error)
      if (error instanceof StateDamagedError) onStateDamaged?.(error)
      const awaitsSnapshot = error instanceof StoreBehindError && loaded.base.index > 0
      const isOutdated = shown.index > 0 && shown.index < (checkpoint?.index ?? 0)
      if (awaitsSnapshot && isOutdated) await onStoreOutdated?.()
      if (!awaitsSnapshot || !(await resumesRebuild(stateMachine))) await stateMachine.empty()
    }
  }
  const commit = isRescue ? lastIndex : Math.max(checkpoint?.index ?? 0, savedCommit)
  if (loaded.base.index > 0) return { checkpoint, entries, commit, lostEnd, rebuilding: true }
  if (!lostEnd) await stateMachine.redoFrom(null)
  const all = await readAll(log, 1, lastIndex)
  return { checkpoint: null, entries: all, commit, lostEnd, rebuilding: false }
}

async function resumesRebuild(stateMachine: StateMachine<unknown>): Promise<boolean> {
  try {
    return (await stateMachine.resumeRebuild?.()) === true
  } catch (error) {
    if (error instanceof StateDamagedError || error instanceof StoreBehindError) return false
    throw error
  }
}

/** Suspect at each start: otherwise, nodes that all lost their logs would found a new cluster. */
export function hasLostLog(loaded: LoadedLog, { config, hadData }: Circumstances): boolean {
  return hadData === true && !isOnlyVoter(loaded, config.id) && lastIndexIn(loaded) === 0
}

/** A node that has just joined may know only of one founder: another node, or its earlier store. */
function isOnlyVoter({ identity, entries }: LoadedLog, self: NodeId): boolean {
  const { voters, open } = configOf(identity, entries)
  return identity.member && sameNames(voters, [self]) && hasOwnConfig(identity, open, self)
}

/** False for an entry that is compacted. */
export function lacksEntry(loaded: LoadedLog, { index, term }: EntryId): boolean {
  return index > lastIndexIn(loaded) || (termIn(loaded, index) ?? term) !== term
}

export function lastIndexIn({ entries, checkpoint, base }: LoadedLog): Index {
  return entries.at(-1)?.index ?? checkpoint?.index ?? base.index
}

function termIn({ base, terms }: LoadedLog, index: Index): Term | null {
  return index === base.index ? base.term : termAt(terms, index)
}
