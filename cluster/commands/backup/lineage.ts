// Decides whether a node continues the backups of a folder: it must belong to the same cluster, in the
// same history, and must not be behind. A node that is behind may not know why the folder lacks the
// content of an event, and then the new backup could not be restored.

import type { Summary } from '../../../client/contract/files/backup.ts'

export type Consistency = 'linearizable' | 'local'

/** The folder has events that the cluster does not have. */
export class OtherHistoryError extends Error {
  override readonly name = 'OtherHistoryError'
}

export type Origin = Pick<Summary, 'cluster' | 'history' | 'position' | 'index'>

/** `known`: the newest backup of the folder. Without an id of its own, it takes that of the node. */
export function refuseStranger(known: Origin | null, node: Origin, consistency: Consistency): void {
  if (known === null) return
  const hasOtherId = known.cluster !== undefined && node.cluster !== known.cluster
  if (node.history !== known.history || (hasOtherId && node.cluster !== undefined)) {
    throw new OtherHistoryError()
  }
  const isBehind = node.position < known.position || node.index < known.index
  if (isBehind && consistency === 'local') {
    throw new Error(`it is behind the newest backup of the folder, at position ${node.position}`)
  }
  if (isBehind || hasOtherId) throw new OtherHistoryError()
}
