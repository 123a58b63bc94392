// Repeats in the log what an empty node waits for, so that it is among the last lines when somebody looks.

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
