// Runs the jobs that the plan of a start names (data-dir/steps.ts).

import { convertFirstRelease } from '../../legacy/first-release/upgrade.ts'
import type { Means } from '../execute.ts'
import { type Backup, openBackup } from './backup.ts'
import { repairStore } from './repair.ts'
import { storeFromBackup } from './rescue-from.ts'
import { storeFromFiles } from './rescue-store.ts'
import { type RestoreOptions, restore } from './restore.ts'

export function jobRunner(
  optionsIn: (directory: string) => RestoreOptions,
): NonNullable<Means['run']> {
  let opened: { backup: Backup; from: string }
  return async (job, directory) => {
    const options = optionsIn(directory)
    switch (job.type) {
      case 'convert':
        return convertFirstRelease(options)
      case 'repair':
        return repairStore(job.damage, options)
      case 'openBackup':
        opened = { ...job, backup: await openBackup({ ...options, ...job }, options.log) }
        return
      case 'restore':
        return restore(opened.backup, job.storeId, { ...options, from: opened.from })
      case 'rescueFromBackup':
        return storeFromBackup(job.from, options)
      case 'rescueFromFiles':
        return storeFromFiles(job.stores, options)
    }
  }
}
