// The progress and the counters of this node, as `/stats` and its reports give them.

import type { Backend } from '../../front/api.ts'

export function figuresOf(backend: Pick<Backend, 'standing' | 'process' | 'events'>) {
  const { role, term, leader, ...standing } = backend.standing()
  const { uptimeSeconds, fsync } = backend.process()
  const counts = backend.events.stats()
  return {
    role,
    term,
    leader_id: leader?.node_id ?? null,
    commit_index: standing.commitIndex,
    applied_index: standing.appliedIndex,
    last_position: standing.lastPosition,
    received: counts.received,
    unique_processed: counts.unique,
    duplicate_dropped: counts.duplicates,
    conflicts: counts.conflicts,
    digest: counts.digest,
    uptime_seconds: roundSeconds(uptimeSeconds),
    fsync,
  }
}

export function roundSeconds(seconds: number): number {
  return Math.round(seconds * 1_000) / 1_000
}
