// A rescue of a node whose rebuild was interrupted, resumed, and interrupted again.

import { cpSync, readdirSync, readFileSync } from 'node:fs'
import path from 'node:path'
import { expect, test } from 'vitest'
import { CAPABILITIES } from '../../../../node/capabilities/index.ts'
import { storeFromFiles } from '../../../../node/data-dir/restore/rescue-store.ts'
import { openLevel } from '../../../../node/leveldb/open-level.ts'
import { DedupStateMachine } from '../../../../node/machine/dedup-state-machine.ts'
import { tenantsOf } from '../../../../node/machine/records/replicated-records.ts'
import { LogOnDisk } from '../../../../raft/log/log-on-disk.ts'
import {
  backup,
  newFolder,
  publish,
  served,
  servedNode,
  shown,
} from '../../../cluster/commands/backup/tools.ts'
import { NOTHING } from '../../../raft/log-contract.ts'
import { into, newDirectory, started } from './tools.ts'

const filesOf = (folder) =>
  readdirSync(folder).map((name) => [name, readFileSync(path.join(folder, name), 'hex')])

async function open(directory) {
  const { store, makeDurable } = await openLevel(directory)
  return DedupStateMachine.open(store, makeDurable, {
    tenants: tenantsOf(CAPABILITIES),
    unsavedBytesMax: 0,
  })
}

/** The cluster has four events, and three have arrived. */
async function halfRebuilt() {
  const oldStore = newDirectory()
  const leader = await servedNode({ directory: oldStore })
  const folder = newFolder()
  await publish(leader, 'orders', 4)
  await backup(leader, folder)
  await leader.machine.checkpoint()
  const offer = leader.machine.offer()
  const store = newDirectory()
  for (const end of [2, 3]) {
    const machine = await open(store)
    if (end === 2) await machine.empty()
    else expect(await machine.resumeRebuild()).toBe(true)
    for (let at = await machine.beginInstall(offer); at < end;)
      at = await machine.installChunk((await leader.machine.readChunk(offer, at, 1)).data)
    await machine.close()
  }
  const errors = []
  const options = into(newDirectory(), null)
  options.log.error = (...line) => errors.push(JSON.stringify(line))
  const log = new LogOnDisk(options.logOptions)
  await log.load()
  await log.append({
    ...NOTHING,
    hardState: { term: offer.term, vote: null },
    checkpoint: offer,
    base: true,
  })
  await log.close()
  return { oldStore, store, folder, options, errors }
}

test('it takes the store that was moved aside, which has every event', async () => {
  const { oldStore, store, options, errors } = await halfRebuilt()
  const quarantined = newDirectory()
  cpSync(oldStore, quarantined, { recursive: true })

  await storeFromFiles([store, quarantined], options)

  expect(await shown(await started(options))).toHaveLength(4)
  expect(errors).toEqual([])
})

test('without that store, it names what is missing, and changes neither the files nor a backup', async () => {
  const { store, folder, options, errors } = await halfRebuilt()
  const before = [store, folder].map(filesOf)

  await storeFromFiles([store], options)

  const rescued = await served(await started(options))
  expect(await shown(rescued)).toEqual(['1 orders', '2 orders', '3 orders'])
  expect(errors.join()).toMatch(/"positions":"4".*Erasures may be lost/)
  await expect(backup(rescued, folder, { consistency: 'local' })).rejects.toThrow('new folder')
  expect([store, folder].map(filesOf)).toEqual(before)
})
