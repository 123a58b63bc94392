// Refuses a write that would damage the log, for example because an entry is missing. After such a
// write, the node could not start again.

import type { Index } from '../core/types.ts'
import type { LogWrite } from '../ports.ts'

export function checkWrite(
  { base, checkpoint, entries, commit = 0 }: LogWrite,
  lastIndex: Index,
  lastCheckpoint: Index,
): void {
  if (base && checkpoint === null) throw new Error('a base is a checkpoint')
  if (checkpoint !== null && !base && checkpoint.index < lastCheckpoint) {
    throw new Error(
      `a checkpoint at ${checkpoint.index} is older than the one at ${lastCheckpoint}`,
    )
  }
  const before = base ? checkpoint!.index : lastIndex
  const floor = base ? before : lastCheckpoint
  let next = entries[0]?.index ?? before + 1
  if (next > before + 1) throw new Error(`entry ${next} does not follow ${before}`)
  if (next <= floor) throw new Error(`entry ${next} would override what a checkpoint covers`)
  for (const { index } of entries) {
    if (index !== next) throw new Error(`entry ${index} stands where ${next} belongs`)
    next += 1
  }
  if (commit >= next) throw new Error(`commit index ${commit} is beyond the log's end, ${next - 1}`)
  if (checkpoint !== null && checkpoint.index >= next) {
    throw new Error(`a checkpoint at ${checkpoint.index} is beyond the log's end, ${next - 1}`)
  }
}
