// What the segments of a store must be.

import { pairsOf } from '../../../../node/leveldb/sorted-store.ts'
import { Blocks, sizeOf } from '../../../../node/machine/columns/blocks.ts'
import { SegmentBuilder } from '../../../../node/machine/columns/builder.ts'
import { decodeHead } from '../../../../node/machine/columns/head.ts'
import { extentIn, keyRanges } from '../../../../node/machine/columns/keys.ts'
import { EventGroups, positionsIn } from '../../../../node/machine/formats/event-groups.ts'
import { unpacking } from '../../../unpacked.ts'

/** By `FROM-TO`. */
export async function storedSegments(store, { blockPositions, spanBlocks }) {
  const blocks = new Blocks(blockPositions, spanBlocks)
  const parts = []
  for (const range of keyRanges(blocks, 1))
    for await (const [key, value] of pairsOf(store, range))
      parts.push({ ...extentIn(blocks, key), key, value, part: 256 * key.at(-2) + key.at(-1) })
  return Map.groupBy(parts, ({ from, to }) => `${from}-${to}`)
}

/** Those with a part that is not made of the events which their positions hold now. */
export async function wrongSegments(store, sizes): Promise<string[]> {
  const wrong: string[] = []
  for (const [name, parts] of await storedSegments(store, sizes)) {
    const [{ from, to, part, value }] = parts
    const [span, builder] = [{ from, to, descending: false }, new SegmentBuilder()]
    for await (const group of new EventGroups(unpacking(store)).all(span))
      for (const at of positionsIn(group, span)) builder.add(group.cursor, at - from)
    const right = builder.finish(sizeOf(span), part === 0 && decodeHead(value).isProvisional)
    if (parts.some((one) => !right[one.part] || Buffer.compare(right[one.part], one.value) !== 0))
      wrong.push(name)
  }
  return wrong
}
