// Statistics about this node since its last start, for example how many elections it has won.

import type { TraceEvent } from '../../../raft/core/types.ts'
import { BATCH_SIZES, Buckets, DISK_SECONDS } from './buckets.ts'

export class Meters {
  readonly appendSeconds = new Buckets(DISK_SECONDS)
  readonly syncSeconds = new Buckets(DISK_SECONDS)
  readonly entriesPerAppend = new Buckets(BATCH_SIZES)
  appendedBytes = 0

  readonly applySeconds = new Buckets(DISK_SECONDS)
  readonly checkpointSeconds = new Buckets(DISK_SECONDS)
  readonly eventsPerEntry = new Buckets(BATCH_SIZES)

  snapshotsOffered = 0
  snapshotsInstalled = 0
  snapshotBytesSent = 0
  snapshotBytesReceived = 0

  preVotes = 0
  elections = 0
  electionsWon = 0
  leaderChanges = 0
  damageFound = 0

  trace({ type }: TraceEvent): void {
    if (type === 'preCandidate') this.preVotes += 1
    else if (type === 'candidate') this.elections += 1
    else if (type === 'leader') this.electionsWon += 1
  }
}
