// The report that each node sends to the other nodes about itself. A new field must be optional.
// Otherwise nodes could not read the reports of an older release.

import { z } from 'zod'
import { type NodeReport, nodeReportSchema } from '../../client/contract/api/overview.ts'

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
