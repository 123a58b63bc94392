// The items of a stream, wherever its pieces end. No position is told before its event.

import { expect, test } from 'vitest'
import { streamItems } from '../../../../client/sdk/call/event-stream.ts'
import type { Span } from '../../../../client/sdk/call/span.ts'

const STREAM = Buffer.from(
  [
    'retry: 1000\nevent: start\nid: 0\ndata: {}',
    'id: 1\ndata: "€"',
    ':',
    ': 5\nid: 5',
    ': members 7 a=http://a b=http://b',
    'event: end\ndata: {}',
    'id: 6\ndata: "cut off"\n',
  ].join('\n\n'),
)

test.each([1, 7, STREAM.length])('in pieces of %i bytes', async (bytes) => {
  const pieces = Array.from({ length: Math.ceil(STREAM.length / bytes) }, (_, at) =>
    STREAM.subarray(at * bytes, (at + 1) * bytes),
  ).values()
  const stream = { next: async () => pieces.next(), close: () => {} }
  const span = { wait: (work) => work } as Span

  expect(await Array.fromAsync(streamItems(stream, span, 1_000))).toEqual([
    { name: 'start', id: '0', data: '{}' },
    { name: '', id: '1', data: '"€"' },
    { name: '', id: '5', data: null },
    { name: '', id: '', data: null, members: { list: 'a=http://a b=http://b', appliedIndex: 7 } },
    { name: 'end', id: '', data: '{}' },
  ])
})
