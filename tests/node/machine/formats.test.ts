// What stands in the log beside events, byte for byte. Other nodes and later releases read it, so a
// form never changes.

import { expect, test } from 'vitest'
import {
  encodeClockEntry,
  encodeRaise,
  encodeRequests,
  openEntry,
  UnknownVersionError,
} from '../../../node/machine/formats/entry.ts'
import { decodeState, encodeState } from '../../../node/machine/formats/state.ts'

const hex = (bytes: Uint8Array) => Buffer.from(bytes).toString('hex')
const plain = (text: string) => text.replaceAll(' ', '')

const REQUESTS = [
  { ops: [['it', 7]] as const, command: null },
  { ops: [], command: Uint8Array.of(1, 2, 3) },
]
const TIME = { term: 2, elapsedMs: 250, wallMs: 0x0102_0304_0506 }
const RAISE = { term: 2, format: 258 }

test.each([
  [
    'requests',
    encodeRequests(REQUESTS.map(({ ops, command }) => ({ ops: JSON.stringify(ops), command }))),
    { type: 'requests', requests: REQUESTS },
    `02 0000000a ${Buffer.from('[["it",7]]').toString('hex')} 00000000 00000002 5b5d 00000003 010203`,
  ],
  [
    'a clock entry',
    encodeClockEntry(TIME),
    { type: 'clock', ...TIME },
    '03 000000000002 000000fa 010203040506',
  ],
  ['a raise', encodeRaise(RAISE), { type: 'raise', ...RAISE }, '04 000000000002 0102'],
])('%s', (_, bytes, content, expected) => {
  expect(hex(bytes)).toBe(plain(expected))
  expect(openEntry(Uint8Array.from(bytes))).toEqual(content)
})

test('another form stops the node', () => {
  expect(() => openEntry(Uint8Array.of(5))).toThrow(UnknownVersionError)
})

test('the state in a checkpoint', () => {
  const state = {
    records: {
      ...{ format: 1, now: { run: 2, wall: 3 }, lastNumber: 4, count: 5 },
      digest: [6, 7, 8, 9] as const,
    },
    events: Uint8Array.of(10),
  }
  const bytes = encodeState(state)

  expect(hex(bytes)).toBe(
    plain(
      '01 0001 000000000002 000000000003 000000000004 000000000005 00000006 00000007 00000008 00000009 0a',
    ),
  )
  expect(decodeState(bytes)).toEqual(state)
})
