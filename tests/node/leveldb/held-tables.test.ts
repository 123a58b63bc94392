// The tables that a store holds open share the process's descriptors with its connections.

import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { openLevel } from '../../../node/leveldb/open-level.ts'
import { PROCESS_DESCRIPTORS as descriptors } from '../../../node/util/descriptors.ts'

test.runIf(Number.isFinite(descriptors.limit))(
  'a table takes its descriptor from the room for connections, unless they have filled it',
  async () => {
    const directory = mkdtempSync(path.join(tmpdir(), 'sekali-tables-'))
    onTestFinished(() => rmSync(directory, { recursive: true, force: true }))
    const { store, makeDurable } = await openLevel(directory)
    const addTable = async (key) => {
      const batch = store.batch()
      batch.put(Buffer.from(key), Buffer.from('value'))
      await batch.write()
      await makeDurable()
    }
    const { room } = descriptors

    await addTable('d-1')
    expect(descriptors.room).toBe(room - 1)

    const taken = descriptors.free()
    descriptors.connections += taken
    await addTable('d-2').finally(() => (descriptors.connections -= taken))
    expect(descriptors.room).toBe(room - 1)
    expect(String((await store.getMany([Buffer.from('d-2')]))[0])).toBe('value')

    await store.close()
    expect(descriptors.room).toBe(room)
  },
)
