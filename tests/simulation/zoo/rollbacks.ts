// Zoo: the saved commit index, which guards against disks that were rolled back.

import { core, type Plant, raft } from './plant.ts'

const inRollback = (plant: Plant): Plant => ({ ...plant, scenario: 'volume-snapshots' })

export const ROLLBACKS: readonly Plant[] = [
  inRollback(
    raft(
      'redo.ts',
      'a start takes the commit index from the unsynced store alone',
      'Math.max(shown.index, savedCommit)',
      'shown.index',
    ),
  ),
  inRollback(
    core(
      'persistence.ts',
      'a quiet node never saves its last commit',
      'if (!this.#isSaveDue(log.commit)) return null',
      'return null',
    ),
  ),
  core(
    'persistence.ts',
    'the end of the log is saved as the commit index',
    'commit: log.commit',
    'commit: log.last.index',
  ),
]
