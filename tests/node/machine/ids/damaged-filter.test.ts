// The saved filter is only a cache, so a flipped bit in it must not cost the store.

import { statSync } from 'node:fs'
import { expect, vi } from 'vitest'
import { openLevel } from '../../../../node/leveldb/open-level.ts'
import { DedupStateMachine } from '../../../../node/machine/dedup-state-machine.ts'
import { encodeRaise } from '../../../../node/machine/formats/entry.ts'
import { NEWEST_LOG_FORMAT } from '../../../../node/machine/formats/log-format.ts'
import { flipBit, tablesIn } from '../../../bit-flips.ts'
import { test } from '../../../fixture.ts'
import { logOf, TERM } from '../events/logs.ts'

const EVENTS = Array.from({ length: 100 }, (_, id) => ({ topic: 't', event_id: `${id}` }))

test.for(['a start', 'the scrubber'])(
  '%s meets it, and the filter is saved anew',
  async (who, { directory }) => {
    const onFilterDamaged = vi.fn()
    const open = async (checkpoint) => {
      const { store, makeDurable, verifier } = await openLevel(directory)
      const opened = await DedupStateMachine.open(store, makeDurable, {
        verifier,
        onFilterDamaged,
        filterSavedAfter: 1,
      })
      await opened.redoFrom(checkpoint)
      return opened
    }
    let machine = await open(null)
    const save = async () => {
      await machine.stored()
      await expect.poll(() => machine.maintenance.saveFilter()).toBe(true)
      while (await machine.maintenance.saveFilter());
    }
    const data = encodeRaise({ term: TERM, format: NEWEST_LOG_FORMAT })
    await machine.apply([{ index: 1, term: TERM, proposal: null, type: 'normal', data }])
    await machine.apply(logOf([EVENTS], 2))
    await save()
    const checkpoint = await machine.checkpoint()
    // Its keys sort before all others, so its tables are the first large value of the largest file.
    const [table] = tablesIn(directory).sort(
      (one, other) => statSync(other).size - statSync(one).size,
    )
    flipBit(table, 8 * 1_000)

    if (who === 'a start') machine = await machine.close().then(() => open(checkpoint))
    while (!(await machine.maintenance.scrub()));
    const [outcome] = await machine.apply(logOf([[...EVENTS, { topic: 't', event_id: 'new' }]], 3))
    await save()
    machine = await machine.close().then(() => open(checkpoint))
    await machine.close()

    expect(outcome.accepted).toBe(1)
    expect(onFilterDamaged).toHaveBeenCalledOnce()
  },
)
