// Zoo: packed groups and the text index.

import { node, type Plant } from './plant.ts'

const packing = (...plant: Parameters<typeof node>): Plant => ({
  ...node(...plant),
  scenario: 'packing',
})

/** Without a purge, checkpoints are rare, and a power cut meets many packs behind the last one. */
const withoutPower = (...plant: Parameters<typeof node>): Plant => ({
  ...node(...plant),
  scenario: 'packing-without-power',
})

export const PACKS: readonly Plant[] = [
  withoutPower(
    'machine/replicated-state.ts',
    'a redo writes its groups over packs',
    'await this.#changing.run(() => packs.unpackAbove(position))',
    '',
  ),
  packing(
    'machine/packs/packs.ts',
    'the purge replaces a pointer, and leaves the content in its pack',
    'if (stored === undefined || !isPacked(stored)) continue',
    'if (stored === undefined || !isPack(stored)) continue',
  ),
  withoutPower(
    'machine/packs/packs.ts',
    'a power cut undoes one write of packs, and keeps the next',
    'sync = this.#hasPacks',
    'sync = false',
  ),
  packing(
    'machine/packs/pack.ts',
    'a gap is packed, and then joined with its neighbours',
    'if (isGap(openCommand(value))) continue',
    '',
  ),
  packing(
    'leveldb/store-format.ts',
    'a store gets packs without its new format',
    'batch.put(FORMAT_MARK, Uint8Array.of(format))',
    '',
  ),
  packing('machine/purge/purge.ts', 'columns outlive their purge', 'dropSegments(batch)', ''),
  packing(
    'machine/queries/column-filter.ts',
    'columns count events that wait for their purge',
    'this.#hide(view, mask)',
    '',
  ),
  packing(
    'machine/columns/builder.ts',
    'columns count tombstones',
    'isDense: count === rows',
    'isDense: true',
  ),
  packing(
    'machine/columns/segments.ts',
    'the purge deletes the heads of columns, and leaves their pages',
    'for (const key of keys) batch.del(key)',
    'for (const key of keys) if (key[0] === 0x73) batch.del(key)',
  ),
]
