// A log continues only a backup of its own cluster. tests/damage/remedies.slow.test.ts runs whole rescues.

import { expect, test } from 'vitest'
import { storeFromBackup } from '../../../../node/data-dir/restore/rescue-from.ts'
import { LogOnDisk } from '../../../../raft/log/log-on-disk.ts'
import { backup, newFolder, publish, servedNode } from '../../../cluster/commands/backup/tools.ts'
import { into, newDirectory } from './tools.ts'

/** Its log has a checkpoint after the second event, and its backup has `saved` events. */
async function clusterWith(events: number, saved: number) {
  const node = await servedNode()
  const folder = newFolder()
  const options = into(newDirectory(), null)
  let checkpoint = null
  for (let count = 1; count <= events; count += 1) {
    await publish(node, 'orders')
    if (count === 2) checkpoint = await node.machine.checkpoint()
    if (count === saved) await backup(node, folder)
  }
  const { entries } = node.sequencer
  const hardState = { term: entries.at(-1)!.term, vote: null }
  const log = new LogOnDisk(options.logOptions)
  await log.load()
  await log.append({ hardState, identity: null, checkpoint: null, base: false, entries })
  await log.append({ hardState, identity: null, checkpoint, base: false, entries: [] })
  await log.close()
  return { folder, options }
}

test.each([
  ['older', 1],
  ['newer', 3],
])('a backup that is %s than the checkpoint must have the same events', async (_, saved) => {
  const [one, other] = [await clusterWith(4, saved), await clusterWith(4, saved)]

  await storeFromBackup(one.folder, one.options)

  await expect(storeFromBackup(one.folder, other.options)).rejects.toThrow('of another cluster')
})

test('a backup beyond the end of the log, and a folder without one, are refused by name', async () => {
  const [{ folder }, { options }] = [await clusterWith(4, 4), await clusterWith(2, 2)]

  await expect(storeFromBackup(folder, options)).rejects.toThrow(/RESCUE_FROM.*adds nothing/)
  await expect(storeFromBackup(newDirectory(), options)).rejects.toThrow(/RESCUE_FROM.*no backup/)
})
