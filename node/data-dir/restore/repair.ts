// Builds the store of the only voter again from its own events, if the damage has spared them. The new
// store is verified against the checkpoint of the log. Then data-dir/plan.ts puts it in the place of the
// old one, which is kept (node/README.md, rule 9).

import { existsSync } from 'node:fs'
import { statfs } from 'node:fs/promises'
import { join } from 'node:path'
import { LogOnDisk } from '../../../raft/log/log-on-disk.ts'
import { LastCopyError } from '../../../raft/ports.ts'
import { lacksEntry } from '../../../raft/redo.ts'
import { bytesIn } from '../../front/metrics/disk-usage.ts'
import { sameDigest } from '../../machine/digest-sum.ts'
import { spaceIn } from '../../util/file-system.ts'
import { ENTRY } from '../entries.ts'
import { installState, type RestoreOptions } from './restore.ts'
import { holesText, Salvage, savedStateOf, totalsOf } from './salvage.ts'

/** The new store needs room for its compactions, too. */
const SPACE_FACTOR = 1.25

type Options = Pick<RestoreOptions, 'dataDir' | 'stateDirectory' | 'logOptions' | 'log'>

/** Throws a LastCopyError, and changes no file of the store, if anything would be lost. */
export async function repairStore(damage: string, options: Options): Promise<void> {
  const { dataDir, stateDirectory, logOptions, log } = options
  const raftLog = new LogOnDisk(logOptions)
  const loaded = await raftLog.load().finally(() => raftLog.close())
  const { checkpoint, identity } = loaded
  const refusal = (reason: string): LastCopyError =>
    new LastCopyError(
      new Error(`${damage}. It cannot be repaired from its own events: ${reason}`),
      identity.pins.map(({ node }) => node),
    )
  if (checkpoint === null) throw refusal('the log has no checkpoint to verify them against')
  if (!existsSync(stateDirectory)) throw refusal(`${stateDirectory} is missing`)
  const neededBytes = Math.ceil(SPACE_FACTOR * (await bytesIn(stateDirectory)))
  if (spaceIn(await statfs(dataDir)).freeBytes < neededBytes)
    throw Object.assign(new Error(`${damage}. Its repair needs ${neededBytes} free bytes`), {
      code: 'ENOSPC',
    })

  const salvage = await Salvage.open(stateDirectory)
  if (salvage.applied !== null && lacksEntry(loaded, salvage.applied))
    throw refusal('the log has lost entries')
  const lines = await salvage.recordsAt(checkpoint)
  if (!lines.hasAllRecords)
    throw refusal('the records of the queue, locks and rules are incomplete')
  if (!lines.hasAllErasures) throw refusal('some erasures are missing')
  const { position, digest } = totalsOf(checkpoint)
  const found = await salvage.survey(position)
  if (found.holes.length > 0) throw refusal(`these positions are lost: ${holesText(found.holes)}`)
  if (!sameDigest(found.digest, digest)) throw refusal('they have another digest than the log')

  const unfinished = join(dataDir, ENTRY.repairing)
  const saved = savedStateOf(checkpoint, lines, () => salvage.groups(position))
  await installState(saved, { stateDirectory: unfinished, log, task: 'repairing the store' })
}
