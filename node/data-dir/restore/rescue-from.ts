// RESCUE_FROM: a rescue that does not read the node's store at all. A backup is the state at
// one log index, so the backup and the entries after that index give the newest state.

import { termAt } from '../../../raft/core/log.ts'
import type { Checkpoint, Index } from '../../../raft/core/types.ts'
import { LogOnDisk } from '../../../raft/log/log-on-disk.ts'
import type { LoadedLog } from '../../../raft/ports.ts'
import { ConfigError } from '../../config/config.ts'
import type { DedupStateMachine } from '../../machine/dedup-state-machine.ts'
import { EMPTY_SUM, sameDigest } from '../../machine/digest-sum.ts'
import { chunkValues } from '../../machine/events/snapshot-chunk.ts'
import { isGap } from '../../machine/formats/gaps.ts'
import { decodeState } from '../../machine/formats/state.ts'
import { addToDigest, decodeTotals } from '../../machine/formats/totals.ts'
import { openAsSaved } from './backup.ts'
import { installState, type RestoreOptions } from './restore.ts'

const PART_BYTES = 4 * 1024 * 1024

type Options = Pick<RestoreOptions, 'stateDirectory' | 'logOptions' | 'shard' | 'log'>

/** Leaves a store and a log with a common checkpoint. Both are in the rescue's disposable copy. */
export async function storeFromBackup(from: string, options: Options): Promise<void> {
  const { logOptions, shard } = options
  const refusal = (reason: string) => new ConfigError([`RESCUE_FROM=${from}: ${reason}`])
  const wanted = { from, setting: 'RESCUE_FROM', to: null, forgotten: false, shard }
  const backup = await openAsSaved(wanted, options.log)
  const saved = backup.checkpoint
  const log = new LogOnDisk(logOptions)
  try {
    const loaded = await log.load()
    const fault = gapBetween(saved, loaded)
    if (fault !== null) throw refusal(fault)
    const { checkpoint } = loaded
    // The log is complete then, and the start replays all of it.
    if (checkpoint === null) return
    await installState(backup, options, async (machine) => {
      await machine.restore(saved)
      await replay(log, checkpoint.index, machine)
      if (!(await hasEventsOf(checkpoint, machine)))
        throw refusal('the newest backup is of another cluster than this log')
      const reached = machine.appliedIndex === saved.index ? saved : await machine.checkpoint()
      const nothingElse = { hardState: null, identity: null, base: false, entries: [] }
      await log.append({ ...nothingElse, checkpoint: reached })
    })
  } finally {
    await log.close()
  }
}

function gapBetween({ index, term }: Checkpoint, loaded: LoadedLog): string | null {
  const { base, terms, entries, checkpoint } = loaded
  const last = entries.at(-1) ?? checkpoint ?? base
  const ends = `the newest backup ends at log index ${index}`
  if (index < base.index)
    return `${ends}, but this log begins at ${base.index + 1}. Take a newer backup first, from another node or with RESCUE=on alone`
  if (index > last.index) return `${ends}, so this log, which ends at ${last.index}, adds nothing`
  const ownTerm = index === base.index ? base.term : termAt(terms, index)
  return ownTerm === term ? null : `${ends} of term ${term}, but this log has term ${ownTerm} there`
}

async function replay(log: LogOnDisk, to: Index, machine: DedupStateMachine): Promise<void> {
  while (machine.appliedIndex < to) {
    const entries = await log.read(machine.appliedIndex + 1, to, PART_BYTES)
    if (entries === 'compacted') throw new Error('the log lost entries while it was read')
    await machine.apply(entries)
    await machine.stored()
  }
}

/** Records are not compared, because a backup omits what they quote of forgotten events. */
async function hasEventsOf({ state }: Checkpoint, machine: DedupStateMachine): Promise<boolean> {
  const expected = decodeTotals(decodeState(state).events)
  if (machine.stats().lastPosition < expected.position) return false
  const offer = machine.offer()
  let position = 0
  let digest = EMPTY_SUM
  while (position < expected.position) {
    const { data } = await machine.readChunk(offer, position, PART_BYTES)
    for (const group of chunkValues(data)) {
      if (position === expected.position) break
      digest = addToDigest(digest, position + 1, group.bytes)
      position += group.count
      // No digest is known for a place inside a gap of expired ids.
      if (position > expected.position) return isGap(group)
    }
  }
  return sameDigest(digest, expected.digest)
}
