// RESCUE=on: a node that has the last copy serves what can still be read, with its whole log applied.
// Opening LevelDB and replaying the log both write, so it runs on a disposable copy (node/README.md, rule 9).

import { join } from 'node:path'
import { ConfigError } from '../config/config.ts'
import { ENTRY, IN_STORE } from './entries.ts'
import type { Found } from './look.ts'
import type { Job, Plan, Rescue, Step } from './steps.ts'

export function copyForRescue(found: Found, { from, hasFailed }: Rescue): Plan {
  const [hasLog, hasStore] = [ENTRY.log, ENTRY.store].map((name) => found.names.includes(name))
  const copy = (name: string, how: 'copy' | 'link' = 'copy'): Step => [
    how,
    name,
    join(ENTRY.rescueCopy, name),
  ]
  const steps: Step[] = [['mkdir', join(ENTRY.rescueCopy, ENTRY.store)]]
  const filledBy = (job: Job | null): Plan => ({ steps, next: { type: 'fillCopy', job } })
  if (hasLog) steps.push(copy(ENTRY.log))

  const mayStart = from === null && hasLog && hasStore && !hasFailed
  if (!mayStart && found.sources.length > 0)
    return filledBy({ type: 'rescueFromFiles', stores: found.sources })
  if (!hasLog || (from === null && !hasStore))
    throw new ConfigError([`RESCUE=on needs the folders log and state in ${found.path}`])
  if (found.names.includes(ENTRY.catchingUp)) steps.push(copy(ENTRY.catchingUp))
  if (from !== null) return filledBy({ type: 'rescueFromBackup', from })

  // The count of starts would call for the table check. LevelDB never changes a live table, so a hard
  // link is as good as a copy, and needs no space.
  const tables = new Set(found.tables)
  for (const name of found.store.filter((name) => name !== IN_STORE.starts))
    steps.push(copy(join(ENTRY.store, name), tables.has(name) ? 'link' : 'copy'))
  return filledBy(null)
}
