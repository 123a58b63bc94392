// I12 to the last byte: what stands in a store is a function of the log, so stores that have applied the same log hold
// the same keys and values, whatever snapshots, redos and refills lie behind them. Digests and counters would not show
// what nobody has asked for yet: a key that a damaged snapshot left behind, a topic's count that was added twice.

import { digestText, EMPTY_SUM, sumOf } from '../../../node/machine/digest-sum.ts'
import {
  FINGERPRINT_AT,
  IS_BORROWED,
  IS_SHORT,
  KEY_SPACE_AT,
  openCommand,
} from '../../../node/machine/formats/command.ts'
import { isGap, shareOf } from '../../../node/machine/formats/gaps.ts'
import { hasIdOfLine } from '../../../node/machine/formats/id-shapes.ts'
import {
  DEDUP_VALUE_BYTES,
  entryPosition,
  positionsIn,
} from '../../../node/machine/formats/keys.ts'
import { idKeyOf } from '../../../node/machine/formats/read-set.ts'
import type { SimNode } from '../world/sim-node.ts'
import { broken } from './broken.ts'
import { plainContentOf } from './pack-checks.ts'
import { withoutRuns } from './run-checks.ts'

/**
 * Marks of the store, images of records, which each node writes at checkpoints of its own, and how far it has
 * purged, packed and indexed. A node marks an id that has come again (`r`) only if it has not deleted the earlier event yet.
 */
const OWN = ['m', 'a', 'p', 'g', 'r', 's', 'w', 'F', 'G', 'H']

/** Nodes that have converged. */
export async function equalStores(nodes: readonly SimNode[]): Promise<void> {
  const [first, ...others] = await Promise.all(
    nodes.map(async (node) => ({ id: node.id, content: await contentOf(node) })),
  )
  for (const other of others) {
    for (const [key, value] of first!.content) {
      const there = other.content.get(key)
      if (there === undefined || Buffer.compare(there, value) !== 0)
        broken(
          'I12',
          `under ${shown(key)} ${other.id} holds ${there ? 'another value' : 'nothing'} than ${first!.id}`,
        )
    }
    for (const key of other.content.keys())
      if (!first!.content.has(key))
        broken('I12', `under ${shown(key)} ${other.id} holds something, ${first!.id} nothing`)
  }
}

/** Without its mark, a deletion would take the id of a later event along. And no mark outlives its event. */
function checkReturned(id: string, content: ReadonlyMap<string, Uint8Array>): void {
  const marked = new Set<number>()
  const known = new Set<number>()
  const shared: number[] = []
  for (const [key, stored] of content) {
    if (key[0] === 'r') marked.add(entryPosition(Buffer.from(key, 'latin1')))
    if (key[0] !== 'd') continue
    const positions = [...positionsIn(stored)]
    for (const position of positions) known.add(position)
    if (positions.length > 1) shared.push(...positions)
  }
  for (const position of shared)
    if (!marked.has(position)) broken('retention', `${id} has no mark for the id at ${position}`)
  for (const position of marked)
    if (!known.has(position)) broken('retention', `${id} keeps the mark of ${position} for ever`)
}

/** Gaps in a row count as one. */
async function contentOf(node: SimNode): Promise<ReadonlyMap<string, Uint8Array>> {
  const content = new Map<string, Uint8Array>()
  let gap = { key: '', next: 0, share: EMPTY_SUM }
  const plain = withoutRuns(node.id, await plainContentOf(node))
  checkReturned(node.id, plain)
  for (const [key, value] of plain) if (key[0] === 'd') content.set(key, Uint8Array.from(value))
  for (const [key, value] of plain) {
    if (key[0] === 'd') continue
    if (OWN.includes(key[0]!)) continue
    const cursor = key[0] === 'e' ? openCommand(value) : null
    if (cursor === null || !isGap(cursor)) {
      content.set(key, cursor === null ? value : shortened(withoutLoanMarks(value), content))
      continue
    }
    const firstPosition = entryPosition(Buffer.from(key, 'latin1'))
    const share = shareOf({ firstPosition, cursor })
    const before = gap.next === firstPosition ? gap : { key, share: EMPTY_SUM }
    gap = {
      key: before.key,
      next: firstPosition + cursor.count,
      share: sumOf(before.share, share),
    }
    content.set(gap.key, Buffer.from(`gap up to ${gap.next}: ${digestText(gap.share)}`))
  }
  return content
}

/** Keys are bytes, one a character. */
const shown = (key: string): string => JSON.stringify(key)

/** A node that has purged a line before the log format allowed a short tombstone keeps all 16 bytes. So does a key. */
function shortened(value: Uint8Array, content: Map<string, Uint8Array>): Uint8Array {
  for (const cursor = openCommand(value); cursor.next();) {
    if (!cursor.isStripped || !hasIdOfLine(cursor)) continue
    value[cursor.start + KEY_SPACE_AT]! |= IS_SHORT
    value.fill(0, cursor.start + FINGERPRINT_AT + 4, cursor.start + FINGERPRINT_AT + 16)
    const own = content.get(Buffer.from(idKeyOf(cursor)).toString('latin1'))
    for (let end = own?.length ?? 0; end > 0; end -= DEDUP_VALUE_BYTES) own.fill(0, end - 12, end)
  }
  return value
}

/** Only a node whose disk was full has them. */
function withoutLoanMarks(value: Uint8Array): Uint8Array {
  const copy = Uint8Array.from(value)
  for (const cursor = openCommand(copy); cursor.next();)
    if (cursor.isBorrowed) copy[cursor.start + KEY_SPACE_AT]! &= ~IS_BORROWED
  return copy
}
