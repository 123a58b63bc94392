// Answers whether erased content has left this node: its records, the files of its store, and its Raft log.
//
// The queue drops the reasons and keys of erased messages in later log entries. So the files must be clean up to
// an entry at which the records quote nothing that is forgotten.

import type { Index } from '../../raft/core/types.ts'
import type { LogErasing } from '../background/log-erasing.ts'
import { type Duty, pauseAfter } from '../background/pace.ts'
import { quotesForgotten } from '../capabilities/queue/index.ts'
import { keptCopies } from '../data-dir/marks.ts'
import type { PurgeControl } from '../front/api.ts'
import type { DedupStateMachine } from '../machine/dedup-state-machine.ts'

/** A look reads all records of the queue. */
const LOOKING: Duty = { cycle: 0.1 }

interface Parts {
  readonly machine: DedupStateMachine
  readonly logErasing: Pick<LogErasing, 'hurry' | 'cleanIndex' | 'health'>
  readonly directory: string
  readonly monotonicMs: () => number
}

export function purgeControl({ machine, logErasing, directory, monotonicMs }: Parts): PurgeControl {
  let unquoted: Index = 0
  let confirmed: Index = 0
  let hasQuotes = false
  let nextLookMs = 0
  const look = async (): Promise<void> => {
    const [index, startMs] = [machine.appliedIndex, monotonicMs()]
    nextLookMs = Number.POSITIVE_INFINITY
    try {
      const hadQuotes = hasQuotes
      hasQuotes = await quotesForgotten(machine.records.store.lines(), machine)
      if (hasQuotes) return
      // A worker may have ended the message, which leaves its record in the older images.
      if (hadQuotes) machine.maintenance.expungeImages()
      unquoted = machine.maintenance.awaitedIndex = index
      logErasing.hurry(index)
    } finally {
      nextLookMs = monotonicMs() + pauseAfter(monotonicMs() - startMs, LOOKING)
    }
  }
  return {
    cleanIndex() {
      const inFiles = Math.min(machine.maintenance.cleanIndex, logErasing.cleanIndex)
      if (inFiles >= unquoted) confirmed = unquoted
      return Math.min(confirmed, inFiles)
    },
    hurry(index) {
      // One at a time, or steady questions would move the goal for ever.
      const isDue = index > unquoted && index <= machine.appliedIndex && confirmed === unquoted
      if (isDue && monotonicMs() >= nextLookMs)
        look().catch((error) => logErasing.health.failed(error))
    },
    copies: () => keptCopies(directory),
  }
}
