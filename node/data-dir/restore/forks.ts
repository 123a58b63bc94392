// Finds the later backups that have other events than an earlier one. A cluster whose disks were rolled
// back keeps its id, and once it has overtaken its abandoned backups, only the events tell the two apart.

import { BrokenBackupError } from '../../../client/contract/files/backup.ts'
import {
  type Backup,
  type Catalog,
  type EventsFile,
  orDamage,
} from '../../../client/contract/files/backup-folder.ts'
import { EMPTY_SUM, sameDigest, sumOf } from '../../machine/digest-sum.ts'
import { chunkGroups } from '../../machine/events/snapshot-chunk.ts'
import { isGap, shareOf } from '../../machine/formats/gaps.ts'
import { decodeState } from '../../machine/formats/state.ts'
import { decodeTotals, type Totals } from '../../machine/formats/totals.ts'

/** The newest backups, up to the first one that may continue `backup`. Damage proves no fork. */
export async function forksAfter(catalog: Catalog, backup: Backup): Promise<Backup[]> {
  const forks: Backup[] = []
  const verdicts = new Map<EventsFile, boolean>()
  const chainOf = async (one: Backup) => catalog.chainOf(one, await catalog.labelOf(one))
  const isFork = async (later: Backup): Promise<boolean> => {
    const chain = (await chainOf(later)).filter(({ first }) => first <= backup.position)
    const last = chain.at(-1)
    if (last === undefined || last === (await chainOf(backup)).at(-1)) return false
    if (!verdicts.has(last)) {
      const { summary } = await catalog.stateOf(backup)
      const totals = decodeTotals(decodeState(Buffer.from(summary.state, 'base64')).events)
      verdicts.set(last, await contradict(catalog, chain, totals))
    }
    return verdicts.get(last)!
  }
  for (const later of catalog.backups.slice(0, catalog.backups.indexOf(backup))) {
    const verdict = await orDamage(isFork(later))
    if (verdict instanceof BrokenBackupError) continue
    if (!verdict) break
    forks.push(later)
  }
  return forks
}

async function contradict(
  catalog: Catalog,
  files: readonly EventsFile[],
  { position, digest }: Totals,
): Promise<boolean> {
  let sum = EMPTY_SUM
  for (const file of files) {
    for await (const chunk of catalog.eventsIn(file)) {
      for (const group of chunkGroups(chunk)) {
        const last = group.firstPosition + group.cursor.count - 1
        // A backup ends with a whole group. Only the purge joins groups, and then nothing is left to compare.
        if (last > position) return !isGap(group.cursor)
        sum = sumOf(sum, shareOf(group))
        if (last === position) return !sameDigest(sum, digest)
      }
    }
  }
  return false
}
