// A store that is older than the log's checkpoint was copied at another time than the log. A snapshot
// replaces both, and no applied events can show whether it is of this history (raft/README.md, rule 16).
// So the log goes into quarantine together with the store, where a rescue can still read it.

import { copyFile, link, mkdir, readdir, rm } from 'node:fs/promises'
import { join } from 'node:path'
import { realFiles, syncDirectory } from '../../raft/log/files.ts'
import { parseSegmentName } from '../../raft/log/segment.ts'
import type { Log } from '../util/log.ts'
import type { Storage } from './storage.ts'

/** Call it before the first append, while the log has no spare segment for a snapshot to begin in. */
export async function keepLogWithStore({ directories }: Storage, log: Log): Promise<void> {
  const kept = join(directories.store, 'raft-log')
  await rm(kept, { recursive: true, force: true })
  await mkdir(kept)
  for (const name of await readdir(directories.log)) {
    if (parseSegmentName(name) === null) continue
    const segment = join(directories.log, name)
    await link(segment, join(kept, name)).catch(() => copyFile(segment, join(kept, name)))
  }
  for (const folder of [kept, directories.store]) await syncDirectory(realFiles, folder)
  log.error('the store is an old copy, so this node copies the data of the leader', {
    remedy:
      'if other nodes were started on old copies too, state.damaged may have the last copy of acknowledged events: follow "When the history has forked" in docs/operations/repair.md',
  })
}
