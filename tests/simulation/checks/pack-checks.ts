// A store's content without its packing, and what packs must be: each of their groups leads to them, and
// the node's figures are their sums. A group that no key leads to would be out of the purge's reach.

import { entryKey, entryPosition } from '../../../node/machine/formats/keys.ts'
import {
  contentBytesOf,
  isPack,
  isPacked,
  packIdOf,
  unpacked,
} from '../../../node/machine/packs/pack.ts'
import { ZSTD_IN_PLACE } from '../../../node/machine/packs/zstd.ts'
import type { SimNode } from '../world/sim-node.ts'
import { broken } from './broken.ts'

/** Without the checksum that each value ends with. */
export async function plainContentOf({ id, storeDisk }: SimNode): Promise<Map<string, Uint8Array>> {
  const content = new Map(
    [...storeDisk.content.entries()].map(([key, stored]) => [key, stored.subarray(0, -4)]),
  )
  const progress = JSON.parse(Buffer.from(content.get('packed') ?? '{}').toString())
  let { logicalBytes = 0, storedBytes = 0 } = progress
  for (const [key, pack] of [...content]) {
    if (key[0] !== 'e' || !isPack(pack)) continue
    const at = entryPosition(Buffer.from(key, 'latin1'))
    if (!storeDisk.hasPacks) broken('I12', `an older release would open the packs of ${id}`)
    if (at <= progress.to) {
      logicalBytes -= contentBytesOf(pack)
      storedBytes -= pack.length
    }
    for (const [position, value] of await unpacked(at, pack, ZSTD_IN_PLACE)) {
      const member = Buffer.from(entryKey(position)).toString('latin1')
      const stored = content.get(member)
      if (stored === undefined || !isPacked(stored) || packIdOf(stored) !== packIdOf(pack))
        broken('I12', `${id} keeps a second copy of position ${position} in the pack at ${at}`)
      content.set(member, value)
    }
  }
  if (logicalBytes !== 0 || storedBytes !== 0)
    broken('I12', `${id} counts ${logicalBytes} logical and ${storedBytes} stored bytes too many`)
  return content
}
