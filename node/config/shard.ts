// Reads the settings SHARD and SHARD_PLACES: which shard a node belongs to, and which names are not
// where their hash says.

import { createHash } from 'node:crypto'
import { z } from 'zod'
import { SHARDS_MAX, type Shard } from '../../client/contract/api/shards.ts'
import { topicLevels } from '../../client/contract/api/topic.ts'

const SHARD_RULE = `must be the number of a shard and how many there are, at most ${SHARDS_MAX}: with three, 0/3, 1/3 or 2/3`

export const shardNumber = z
  .string()
  .regex(/^\d{1,2}\/\d{1,2}$/, SHARD_RULE)
  .transform((text) => text.split('/').map(Number) as [number, number])
  .refine(([number, of]) => number < of && of <= SHARDS_MAX, SHARD_RULE)
  .transform(([number, of]) => ({ number, of }))

export const shardPlaces = z.string().transform((text, context) => {
  const places = new Map<string, number>()
  const refuse = (message: string) => context.addIssue({ code: 'custom', message })
  for (const item of text.split(',')) {
    const colon = item.lastIndexOf(':')
    const [written, shard] = [
      item.slice(0, Math.max(0, colon)).trim(),
      item.slice(colon + 1).trim(),
    ]
    const name = decoded(written)
    if (!/^\d{1,2}$/.test(shard) || !name) {
      refuse('must be written as orders:0,logs:2; in a name, write a comma as %2C and % as %25')
      continue
    }
    const [level = '', ...more] = topicLevels(name)
    if (more.length > 0) {
      refuse(`has ${written}, but only the first level of a name has a place: ${level}`)
    } else if (places.has(level)) refuse(`has ${written} twice`)
    else places.set(level, Number(shard))
  }
  return places
})

/** As SHARD_PLACES has it. */
export function placesText(places: Iterable<readonly [level: string, shard: number]>): string {
  return Array.from(places, ([level, shard]) => {
    return `${level.replace(/[%,\s\p{C}]/gu, encodeURIComponent)}:${shard}`
  }).join()
}

/** SHARD and a digest of SHARD_PLACES, such as `0/2 e3b0c442`. Nodes of one cluster have the same. */
export function shardMark(shard: Shard | null): string | undefined {
  if (shard === null) return undefined
  const places = Object.entries(shard.places).sort(([one], [other]) => (one < other ? -1 : 1))
  const digest = createHash('sha256').update(placesText(places)).digest('hex')
  return `${shard.number}/${shard.of} ${digest.slice(0, 8)}`
}

export interface ShardClaim {
  /** From shardMark(). */
  readonly mark: string | undefined
  /** The node has no log. */
  readonly isEmpty: boolean
}

/**
 * The one check of whether a node may share a log with this one. Null if it may. An empty node needs the same
 * settings. Members may differ while a rolling restart adds shards or places, but never in their shard's number.
 */
export function shardConflict(
  own: ShardClaim,
  its: ShardClaim,
): { field: string; text: string } | null {
  if (own.mark === its.mark) return null
  const [ownShard, itsShard] = [own, its].map(({ mark }) => mark?.split(' ')[0])
  const [ownNumber, itsNumber] = [ownShard, itsShard].map((shard) => shard?.split('/')[0])
  const isSameNumber = ownNumber === undefined || itsNumber === undefined || ownNumber === itsNumber
  if (isSameNumber && !own.isEmpty && !its.isEmpty) return null
  if (ownShard === itsShard)
    return { field: 'SHARD_PLACES', text: 'has other SHARD_PLACES than this cluster' }
  const named = (shard?: string): string => (shard === undefined ? 'no SHARD' : `SHARD=${shard}`)
  return { field: 'SHARD', text: `has ${named(itsShard)}, but this cluster has ${named(ownShard)}` }
}

/** The 8 bytes that a handshake carries: flags, the shard's number, the count of shards, 0, and the digest. */
export function encodeClaim({ mark, isEmpty }: ShardClaim): Uint8Array {
  const [number = 0, of = 0, digest = '00000000'] = mark?.split(/[/ ]/) ?? []
  return Buffer.from([
    Number(isEmpty),
    Number(number),
    Number(of),
    0,
    ...Buffer.from(digest, 'hex'),
  ])
}

export function decodeClaim(bytes: Uint8Array): ShardClaim {
  const [flags, number, of] = bytes
  const digest = Buffer.from(bytes.subarray(4)).toString('hex')
  return { mark: of === 0 ? undefined : `${number}/${of} ${digest}`, isEmpty: flags! % 2 === 1 }
}

function decoded(text: string): string | null {
  try {
    return decodeURIComponent(text)
  } catch {
    return null
  }
}

export function readShard(
  shard: Omit<Shard, 'places'> | undefined,
  places: ReadonlyMap<string, number> | undefined,
  faults: string[],
): Shard | null {
  if (shard === undefined) {
    if (places !== undefined) faults.push('SHARD_PLACES: needs SHARD, such as SHARD=0/3')
    return null
  }
  for (const [level, place] of places ?? []) {
    if (place < shard.of) continue
    faults.push(
      `SHARD_PLACES: puts ${level} into shard ${place}, but the last one is ${shard.of - 1}`,
    )
  }
  return { ...shard, places: Object.fromEntries(places ?? []) }
}
