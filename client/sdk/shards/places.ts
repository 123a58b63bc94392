// Where a reader of several shards is: the position in each of them, as a text such as `0:71,1:9`.
// With `sort: 'time'`, it has their cursors in place of the positions.

import { TIME_CURSOR } from '../../contract/query/time-cursor.mjs'

const PLACES = /^\d{1,2}:\d{1,16}(,\d{1,2}:\d{1,16})*$/

/** The positions by shard. Null if it is only a number. Throws RangeError if it is neither. */
function readPlaces(after: number | string): Map<number, number> | null {
  const text = String(after).trim()
  if (/^\d{1,16}$/.test(text)) return null
  if (!PLACES.test(text)) {
    throw new RangeError(`after must be the place of an event, such as "0:71,1:9", not "${text}"`)
  }
  return new Map(text.split(',').map((part) => part.split(':').map(Number) as [number, number]))
}

/**
 * The position in each of these shards. A shard that the place does not name has not been read. A plain
 * position is enough only if all events come from one shard.
 */
export function positionsAfter(
  after: number | string,
  shards: readonly number[],
): (number | undefined)[] {
  const places = readPlaces(after)
  if (places !== null) return shards.map((shard) => places.get(shard))
  if (shards.length > 1 && Number(after) > 0) {
    throw new RangeError(
      `after is ${after}, but positions of different shards cannot be compared. Use the place of the event, or "0:${after}" for a position from before there were shards`,
    )
  }
  return shards.map(() => Number(after))
}

/** Likewise for `sort: 'time'`. */
export function cursorsAfter(
  after: number | string,
  shards: readonly number[],
): (string | undefined)[] {
  const text = String(after)
  if (shards.length === 1 && TIME_CURSOR.test(text)) return [text]
  const parts = text.split(',').map((part) => part.split(':'))
  if (!parts.every(([, cursor = '']) => TIME_CURSOR.test(cursor))) {
    throw new RangeError(`after must be \`next\` of a page with sort: 'time', not "${text}"`)
  }
  return shards.map((shard) => parts.find(([number]) => number === String(shard))?.[1])
}

export function placeText(positions: ReadonlyMap<number, number | string>): string {
  return Array.from(positions, ([shard, position]) => `${shard}:${position}`).join()
}
