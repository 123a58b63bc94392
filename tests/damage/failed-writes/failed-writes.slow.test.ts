// Fails each create, write, sync, rename and unlink of a short history in turn (history.ts). Nothing that was
// acknowledged may be lost, no store may be given up, and the only voter must start again.

import { expect, test, vi } from 'vitest'
import { directoryOfFile } from '../../fixture.ts'
import { program } from '../../programs.ts'
import { IS_FULL, volume } from '../../volume.ts'
import { KINDS, MODES, prepare } from './run.ts'

program('cc', 'gcc')
vi.setConfig({ maxConcurrency: volume(1, 3) })
const directory = directoryOfFile()
const run = await prepare(directory)
const { calls } = await run({ kind: KINDS[0], at: 0, mode: 'once' })

const points = Object.keys(MODES).flatMap((mode) =>
  KINDS.flatMap((kind, place) =>
    Array.from({ length: calls[place] }, (_, call) => ({ kind, at: call + 1, mode })),
  ),
)

test.concurrent.for(points.filter((_, place) => place % volume(149, 1) === 0))(
  'call $at to a $kind fails $mode',
  async (point) => {
    const { failed } = await run(point)

    expect(failed).toBeGreaterThan(0)
  },
)

const SWALLOWED_CHECKPOINT = [
  { file: 'node/leveldb/write-guard.ts', find: 'this.fail(cause)', put: 'cause' },
  { file: 'node/machine/images.ts', find: '|| this.#lacksChanges', put: '' },
]

test.runIf(IS_FULL)(
  'a planted bug is caught: a checkpoint fails, and the next one lacks its changes',
  async () => {
    const planted = await prepare(directory, SWALLOWED_CHECKPOINT)

    const hunt = async () => {
      for (let at = 1; at <= calls[1]; at++) await planted({ kind: KINDS[1], at, mode: 'once' })
    }

    await expect(hunt()).rejects.toThrow(/does not hold it/)
  },
)
