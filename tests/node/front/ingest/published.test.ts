// The rights and the results of a publish, which are read from its encoded events.

import { expect, test } from 'vitest'
import { REQUEST_LIMITS } from '../../../../client/contract/api/limits.ts'
import { idAt, needRights, resultsBody } from '../../../../node/front/ingest/published.ts'
import { readPublish } from '../../../../node/front/ingest/read-publish.ts'
import { ACCEPTED, CONFLICT, DUPLICATE } from '../../../../node/machine/formats/results.ts'

const NONE = { count: 0, bytes: new Uint8Array(0) }
const OPTIONS = { format: 'json', limits: REQUEST_LIMITS, receivedAtMs: 0 }
const encoded = (events) =>
  events.length === 0 ? NONE : readPublish(Buffer.from(JSON.stringify(events)), OPTIONS)

async function resultsOf(events, positions, flags, caller = {}) {
  const outcome = { count: events.length, positions, flags }
  const around = { before: '{"results":', after: '}' }
  return JSON.parse(String(await resultsBody(caller, encoded(events), outcome, around))).results
}

const accepted = (events, first = 1) =>
  resultsOf(
    events,
    events.map((_, at) => first + at),
    events.map(() => ACCEPTED),
  )

test.each([0, 1, 1_000, 5_000])('%i results are one JSON array, in their order', async (count) => {
  const events = Array.from({ length: count }, (_, at) => ({ topic: '€', event_id: `😀${at}` }))

  expect(await accepted(events)).toEqual(
    events.map((event, at) => ({ ...event, outcome: 'accepted', position: at + 1 })),
  )
})

test('names are escaped, and the largest position keeps its digits', async () => {
  const events = ['a"b', 'a\\b', 'a\u0001\n', '\u2028\u007f'].map((event_id) => ({
    topic: 'a"b',
    event_id,
  }))
  const first = 2 ** 48 - events.length

  expect(await accepted(events, first)).toEqual(
    events.map((event, at) => ({ ...event, outcome: 'accepted', position: first + at })),
  )
})

test('long responses that are encoded at the same time do not mix', async () => {
  const lists = ['a', 'b'].map((topic) =>
    Array.from({ length: 5_000 }, (_, at) => ({ topic, event_id: `${topic}${at}` })),
  )

  expect(await Promise.all(lists.map((events) => accepted(events)))).toMatchObject(lists)
})

test('only a reader of the topic learns the position and the conflict of a duplicate', async () => {
  const events = ['open', 'open', 'secret'].map((topic) => ({ topic, event_id: 'e' }))
  const caller = { may: (_, topic) => topic === 'open' }

  expect(await resultsOf(events, [7, 7, 8], [DUPLICATE, CONFLICT, CONFLICT], caller)).toEqual([
    { ...events[0], outcome: 'duplicate', position: 7 },
    { ...events[1], outcome: 'duplicate', position: 7, conflict: true },
    { ...events[2], outcome: 'duplicate', position: 0 },
  ])
})

test('the right to each topic is checked at its first event', async () => {
  const events = ['a', 'a', 'ab', 'a', 'b'].map((topic, at) => ({ topic, event_id: `${at}` }))
  const asked = []

  await needRights({ need: (_, topic, __, index) => asked.push([topic, index]) }, encoded(events))

  expect(asked).toEqual([
    ['a', 0],
    ['ab', 2],
    ['b', 4],
  ])
  expect(idAt(encoded(events), 2)).toEqual(events[2])
})
