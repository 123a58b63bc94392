// The jobs that keep the store of a node small and quick to search. The scrubber is in upkeep.ts.

import type { Maintenance } from '../machine/maintenance.ts'
import { Chore } from './chore.ts'
import type { Job } from './job.ts'
import { Packing, type PackingOptions } from './packing.ts'
import { Purging, type PurgingOptions } from './purging.ts'

export function jobsOf(options: PackingOptions & PurgingOptions & { machine: Maintenance }): Job[] {
  const { machine, disk } = options
  return [
    new Purging(options),
    new Chore('sweep', options, () => machine.sweep()),
    new Chore('summarize', options, () => machine.loadCatalog()),
    new Packing(options),
    new Chore('filter', options, async () => !disk.isLow && machine.saveFilter()),
  ]
}
