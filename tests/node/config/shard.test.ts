// SHARD and SHARD_PLACES: what they mean, and what a node says about a mistake in them.

import { expect, test } from 'vitest'
import { ConfigError, readConfig } from '../../../node/config/config.ts'
import {
  decodeClaim,
  encodeClaim,
  placesText,
  shardConflict,
  shardMark,
} from '../../../node/config/shard.ts'

function shardIn(env: Readonly<Record<string, string>>) {
  const node = { NODE_ID: 'n1', PEERS: 'n1=http://127.0.0.1:9001' }
  try {
    return readConfig({ ...node, ...env }, () => ({ text: '', mode: 0 })).config.shard
  } catch (error) {
    if (error instanceof ConfigError) return error.lines
    throw error
  }
}

test('a shard has a number, how many there are, and places; without SHARD there is none', () => {
  expect(shardIn({})).toBeNull()
  expect(shardIn({ SHARD: '2/3' })).toEqual({ number: 2, of: 3, places: {} })
  expect(shardIn({ SHARD: '0/3', SHARD_PLACES: ' orders:0, /logs :2,a%2Cb:1,a:b:1' })).toEqual({
    ...{ number: 0, of: 3 },
    places: { orders: 0, logs: 2, 'a,b': 1, 'a:b': 1 },
  })
})

test('places are shown as they are read', () => {
  const places = { orders: 0, 'a,b': 1, '50% off': 2, 'a:b': 1 }
  const text = placesText(Object.entries(places))

  expect(text).toBe('orders:0,a%2Cb:1,50%25%20off:2,a:b:1')
  expect(shardIn({ SHARD: '0/3', SHARD_PLACES: text })).toMatchObject({ places })
})

test.each(['3/3', '0/0', '1/65', '1', '1/3/5', '-1/3', 'a/b'])('SHARD=%s is refused', (SHARD) => {
  expect(shardIn({ SHARD })).toEqual([
    `SHARD=${SHARD}: must be the number of a shard and how many there are, at most 64: with three, 0/3, 1/3 or 2/3`,
  ])
})

test.each([
  ['orders:3', 'puts orders into shard 3, but the last one is 2'],
  ['orders:1,/orders:2', 'has /orders twice'],
  ['orders.eu:1', 'has orders.eu, but only the first level of a name has a place: orders'],
  ['orders', 'must be written as orders:0,logs:2'],
  ['100%:1', 'must be written as orders:0,logs:2'],
])('SHARD_PLACES=%s is refused', (SHARD_PLACES, why) => {
  expect(shardIn({ SHARD: '0/3', SHARD_PLACES })).toEqual([expect.stringContaining(why)])
})

test('SHARD_PLACES alone is refused, because it has no effect', () => {
  expect(shardIn({ SHARD_PLACES: 'orders:0' })).toEqual([expect.stringContaining('needs SHARD')])
})

const claim = (text: string) => {
  const [, number, of, level, isEmpty] = /^(?:(\d)\/(\d)(?::(\w))?|none)( empty)?$/.exec(text)!
  const places = level ? { [level]: 0 } : {}
  const mark = shardMark(of ? { number: Number(number), of: Number(of), places } : null)
  return decodeClaim(encodeClaim({ mark, isEmpty: isEmpty !== undefined }))
}

test.each([
  ['0/2', '0/2 empty', null],
  ['none', 'none empty', null],
  ['0/2', '1/2 empty', 'SHARD'],
  ['0/2', '0/3 empty', 'SHARD'],
  ['0/2', 'none empty', 'SHARD'],
  ['0/2:a', '0/2:b empty', 'SHARD_PLACES'],
  ['0/2 empty', '1/2 empty', 'SHARD'],
  ['0/2', '1/2', 'SHARD'],
  // A rolling restart makes a cluster a shard, or adds shards and places.
  ['none', '0/3:a', null],
  ['0/2:a', '0/3:b', null],
])('a node of %s and one of %s differ too much in: %s', (one, other, field) => {
  expect(shardConflict(claim(one), claim(other))?.field ?? null).toBe(field)
  expect(shardConflict(claim(other), claim(one))?.field ?? null).toBe(field)
})
