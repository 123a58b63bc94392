// Applies a whole log to an empty state machine, with the code in `root`.

import path from 'node:path'
import { MemoryLevel } from 'memory-level'

export async function replayed(root: string, logDirectory: string) {
  const of = (file: string) => import(path.join(root, file))
  const { realFiles } = await of('raft/log/files.ts')
  const { LogOnDisk } = await of('raft/log/log-on-disk.ts')
  const { CAPABILITIES } = await of('node/capabilities/index.ts')
  const { DedupStateMachine } = await of('node/machine/dedup-state-machine.ts')
  const { tenantsOf } = await of('node/machine/records/replicated-records.ts')
  const log = new LogOnDisk({
    ...{ directory: logDirectory, nodeId: 'n1', members: ['n1'], files: realFiles },
    ...{ fsync: false, segmentBytes: 1024 * 1024, keepBytes: Number.POSITIVE_INFINITY },
  })
  const store = new MemoryLevel({ keyEncoding: 'view', valueEncoding: 'view' })
  await store.open()
  const tenants = tenantsOf(CAPABILITIES)
  const machine = await DedupStateMachine.open(store, async () => {}, { tenants })
  try {
    const { entries, checkpoint } = await log.load()
    const last = entries.at(-1)?.index ?? checkpoint.index
    while (machine.appliedIndex < last)
      await machine.apply(await log.read(machine.appliedIndex + 1, last, 1024 * 1024))
    return { index: last, format: machine.records.format, ...machine.digestsAt(last) }
  } finally {
    await machine.close()
    await log.close()
  }
}
