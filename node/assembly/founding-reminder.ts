// Repeats in the log what an empty node waits for, or that a founding has prevented a restore, so that it is among the last lines when somebody looks.

import type { Backend } from '../group/backend.ts'
import type { Log } from '../util/log.ts'

/** A member that has lost its disk has met its cluster by then, and needs no advice. */
const FIRST_REMINDER_MS = 1_000
const REMINDER_EVERY_MS = 60_000

/** Returns what ends the reminders. */
export function remindOfFounding(backend: Backend, log: Log): () => void {
  const remind = (): void => {
    if (!backend.awaitsFounding) return
    log.warn(backend.readRefusal()!.message)
    timer = setTimeout(remind, REMINDER_EVERY_MS)
  }
  let timer = setTimeout(remind, FIRST_REMINDER_MS)
  return () => clearTimeout(timer)
}

/** For a node with RESTORE_FROM. Only a ready node knows whether its cluster was restored. */
export function remindOfSkippedRestore(backend: Backend, log: Log): () => void {
  const remind = (): void => {
    const isReady = backend.unready().length === 0
    const { history, lastPosition } = backend.standing()
    if (history !== null) return
    if (isReady) {
      log.error('the backup was not restored: RESTORE_FROM is set, but this cluster was founded', {
        events: lastPosition,
        remedy:
          'to restore, export any events that you need, stop all nodes, empty DATA_DIR on each, and start them again; to keep this cluster, remove RESTORE_FROM',
      })
    }
    timer = setTimeout(remind, isReady ? REMINDER_EVERY_MS : FIRST_REMINDER_MS)
  }
  let timer = setTimeout(remind, FIRST_REMINDER_MS)
  return () => clearTimeout(timer)
}
