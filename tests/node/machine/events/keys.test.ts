// The layout of keys and small values in the database, byte for byte. Data directories hold them, so they never change.

import { expect, test } from 'vitest'
import { lastOf, pairsOf } from '../../../../node/leveldb/sorted-store.ts'
import { DedupStateMachine } from '../../../../node/machine/dedup-state-machine.ts'
import { COMMAND_HEAD_BYTES } from '../../../../node/machine/formats/command.ts'
import {
  CONTENT_RANGES,
  entryKey,
  idKey,
  nameKey,
  positionValue,
  topicKey,
  topicState,
  topicValue,
} from '../../../../node/machine/formats/keys.ts'
import { JournalStore } from './journal-store.ts'
import { logOf } from './logs.ts'

const hex = (bytes: Uint8Array) => Buffer.from(bytes).toString('hex')
const topic = Buffer.from('a.b')

test.each([
  ['an entry', entryKey(258), '65 000000000102'],
  ['an id', idKey(0, 'a.b', 'x1'), '64 00 0003 612e62 7831'],
  ['the id of a CloudEvent', idKey(1, '/s', 'x1'), '64 01 0002 2f73 7831'],
  ['a topic at a position', topicKey(topic, 258), '74 0003 612e62 000000000102'],
  ['a name', nameKey(topic), '6e 612e62'],
  ['a position', positionValue(258), '000000000102'],
  [
    'a topic: its events, their bytes, and the last position',
    topicValue({ events: 3, bytes: 65_536, lastPosition: 258 }),
    '000000000003 000000010000 000000000102',
  ],
])('%s', (_, bytes, expected) => {
  expect(hex(bytes)).toBe(expected.replaceAll(' ', ''))
})

test('the bytes of a topic add up, duplicates left out, also after a restart', async () => {
  const store = new JournalStore()
  const event = (event_id: string) => ({ topic: 'a', event_id, payload: { text: 'x'.repeat(100) } })
  const log = logOf([[event('1')], [event('1'), event('2')], [event('3')]])
  const before = await DedupStateMachine.open(store, store.makeDurable)
  await before.redoFrom(null)
  await before.apply(log.slice(0, 2))
  await before.stored()
  const after = await DedupStateMachine.open(store, store.makeDurable)
  await after.redoFrom(await before.checkpoint())
  await after.apply(log.slice(2))
  await after.stored()

  let bytes = 0
  for await (const [, value] of pairsOf(store, CONTENT_RANGES.entry)) {
    bytes += value.length - COMMAND_HEAD_BYTES
  }
  const last = await lastOf(store, CONTENT_RANGES.topic)
  expect(topicState(last![1])).toEqual({ events: 3, bytes, deferred: 0, lastPosition: 3 })
})

test('what a topic has come to is read as it was written', () => {
  const state = { events: 2 ** 40, bytes: 2 ** 47, deferred: 2 ** 39, lastPosition: 2 ** 41 }

  expect(topicState(topicValue(state))).toEqual(state)
})
