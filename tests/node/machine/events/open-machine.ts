// The state machine as a node opens it: on a directory, through LevelDB, or in memory for tests
// that need no disk.

import { MemoryLevel } from 'memory-level'
import { openLevel } from '../../../../node/leveldb/open-level.ts'
import { DedupStateMachine } from '../../../../node/machine/dedup-state-machine.ts'
import type { EventReader } from '../../../../node/machine/queries/types.ts'
import type { Tenants } from '../../../../node/machine/records/replicated-records.ts'

export async function openMachine(
  directory?: string,
  tenants: Tenants = {},
  newestFormat?: number,
): Promise<DedupStateMachine> {
  if (directory !== undefined) {
    const { store, makeDurable, compact } = await openLevel(directory)
    return DedupStateMachine.open(store, makeDurable, { tenants, newestFormat, compact })
  }
  const store = new MemoryLevel<Uint8Array, Uint8Array>({
    keyEncoding: 'view',
    valueEncoding: 'view',
  })
  await store.open()
  return DedupStateMachine.open(store, async () => {}, { tenants, newestFormat })
}

/** The event as JSON text, by its topic and id. Null if it was never accepted. */
export async function eventAt(
  events: Pick<EventReader, 'positionsOf' | 'at'>,
  topic: string,
  eventId: string,
): Promise<Uint8Array | null> {
  const [position = null] = await events.positionsOf([{ topic, event_id: eventId }])
  return position === null ? null : (await events.at([position]))[0]!
}
