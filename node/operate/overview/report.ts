// The report that each node sends to the other nodes about itself. A new field must be optional.
// Otherwise nodes could not read the reports of an older release.

import { z } from 'zod'
import { type NodeReport, nodeReportSchema } from '../../../client/contract/overview.ts'
import type { Backend } from '../../api.ts'

export interface PeerReport extends NodeReport {
  readonly lags: readonly { readonly node_id: string; readonly lag: number }[]
  readonly annexes?: Readonly<Record<string, unknown>> | undefined
}

const schema: z.ZodType<PeerReport> = nodeReportSchema.extend({
  lags: z.array(z.object({ node_id: z.string(), lag: z.int().nonnegative() })),
  annexes: z.record(z.string(), z.unknown()).optional(),
})

const UTF8 = new TextDecoder('utf-8', { fatal: true })

export function encodeReport(report: PeerReport): Uint8Array {
  return Buffer.from(JSON.stringify(report))
}

export function decodeReport(bytes: Uint8Array): PeerReport | null {
  try {
    return schema.parse(JSON.parse(UTF8.decode(bytes)))
  } catch {
    return null
  }
}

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
