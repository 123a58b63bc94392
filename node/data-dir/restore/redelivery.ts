// From which time on senders must deliver their events again after a restore.
//
// The log is ordered, so every event that a backup lacks was acknowledged after the backup's last
// event had arrived. The time at which the backup was saved is no such bound: events arrive while it
// is downloaded, and a node that was saved with --local may have lagged for hours.

import { valuesIn } from '../../../client/contract/files/backup.ts'
import { receivedAtMsOf } from '../../machine/formats/command.ts'
import type { SavedState } from './backup.ts'

/** A sender notes when a request began, which is before its acknowledgement, and clocks differ. */
const MARGIN_MS = 60_000

/** `redeliverFrom` is known when the events of `watched` have been read. Without any, it is 1970. */
export function watchArrivals(backup: SavedState): {
  readonly watched: SavedState
  readonly redeliverFrom: () => Date
} {
  let lastArrivalMs = 0
  async function* events() {
    for await (const chunk of backup.events()) {
      for (const { value } of valuesIn(chunk)) lastArrivalMs = receivedAtMsOf(value)
      yield chunk
    }
  }
  return {
    watched: { ...backup, events },
    redeliverFrom: () => new Date(Math.max(0, lastArrivalMs - MARGIN_MS)),
  }
}
