// The events of the benchmark: their size, their copies, and how a stored event is compared with
// the one that was sent.

import { describe, expect, test } from 'vitest'
import { type Event, eventSchema, type StoredEvent } from '../../../../client/contract/api/event.ts'
import { SentEvents } from '../../../../cluster/verify/bench/sent-events.ts'

const ROUND = 20_000

function eventsOf(sent: SentEvents, numbers: readonly number[]): Event[] {
  return numbers.map((number) => JSON.parse(sent.json(number)))
}

const keyOf = ({ topic, event_id }: Event): string => `${topic}/${event_id}`

const answerOf = (...positions: number[]): string =>
  JSON.stringify({
    status: 'committed',
    results: positions.map((position) => ({ topic: 'orders', event_id: 'x', position })),
  })

describe('the events', () => {
  const sent = new SentEvents(7)
  const numbers = sent.take(2 * ROUND)
  const events = eventsOf(sent, numbers)
  const round = events.slice(0, ROUND)

  test('have 342 bytes, and a node takes each of them', () => {
    const bytes = numbers.slice(0, ROUND).reduce((sum, number) => sum + sent.json(number).length, 0)

    expect(bytes / ROUND).toBeGreaterThan(338)
    expect(bytes / ROUND).toBeLessThan(346)
    for (const event of round.slice(0, 500)) expect(eventSchema.safeParse(event).success).toBe(true)
  })

  test('are copies of one of the last 10,000 different ones in 30 % of the cases', () => {
    const seen = new Map<string, { at: number; text: string }>()
    let again = 0
    for (const event of round) {
      const before = seen.get(keyOf(event))
      if (before === undefined) {
        seen.set(keyOf(event), { at: seen.size, text: JSON.stringify(event) })
        continue
      }
      again += 1
      expect(seen.size - before.at).toBeLessThanOrEqual(10_000)
      expect(JSON.stringify(event)).toBe(before.text)
    }

    expect(again / ROUND).toBeGreaterThan(0.28)
    expect(again / ROUND).toBeLessThan(0.32)
  })

  test('are the same for the same seed, and others for another one', () => {
    expect(eventsOf(new SentEvents(7), numbers.slice(0, ROUND))).toEqual(round)
    expect(eventsOf(new SentEvents(8), [0])).not.toEqual([round[0]])
  })

  test('get other ids in each round, and are the same otherwise', () => {
    const [first, second] = [round, events.slice(ROUND)]
    const ids = new Set(first.map(keyOf))

    expect(second.filter((event) => ids.has(keyOf(event)))).toEqual([])
    expect(new Set(second.map(keyOf)).size).toBe(ids.size)
    expect(second.map(({ payload }) => payload)).toEqual(first.map(({ payload }) => payload))
  })

  test('are the same as objects', () => {
    const number = ROUND + 123
    expect([sent.event(number)]).toEqual(eventsOf(sent, [number]))
  })
})

describe('a stored event', () => {
  const sent = new SentEvents(7, 0)
  sent.take(ROUND + 43)
  const number = ROUND + 42
  const [event] = eventsOf(sent, [number]) as StoredEvent[]

  test('is recognised, whatever the order of its parts', () => {
    const { payload, ...others } = event!
    expect(sent.numberOf({ payload, ...others })).toBe(number)
    expect(sent.name(number)).toBe(keyOf(event!))
  })

  test.each([
    ['topic', { topic: 'other' }],
    ['timestamp', { timestamp: '2026-01-01T00:00:00.001Z' }],
    ['source', { source: '' }],
    ['payload', { payload: {} }],
    ['id', { event_id: 'a' }],
    ['longer id', { event_id: `${event!.event_id}0` }],
  ])('with another %s was never sent', (_, change) => {
    expect(sent.numberOf({ ...event!, ...change })).toBeNull()
  })

  test('that was not sent yet is no event of ours', () => {
    const [next] = eventsOf(sent, [ROUND + 43]) as StoredEvent[]
    expect(sent.numberOf(next!)).toBeNull()
  })
})

describe('an answer', () => {
  test('has the position of each event', () => {
    const sent = new SentEvents(1, 0)

    expect(sent.answered(sent.take(3), answerOf(7, 1_234_567, 9))).toBe(3)

    expect([...sent.positions()]).toEqual([
      [0, 7],
      [1, 1_234_567],
      [2, 9],
    ])
    expect(sent).toMatchObject({ distinct: 3, lastPosition: 1_234_567, faults: [] })
  })

  test.each([
    ['too few positions', answerOf(1, 2)],
    ['too many', answerOf(1, 2, 3, 4)],
    ['none', '{}'],
    ['a position that does not exist', answerOf(1, 0, 2)],
  ])('with %s is refused', (_, body) => {
    const sent = new SentEvents(1, 0)

    expect(sent.answered(sent.take(3), body)).toBe(0)
    expect(sent.distinct).toBe(0)
  })

  test('that gives a copy another position is a fault', () => {
    const sent = new SentEvents(1, 0.9)
    const [first, ...others] = sent.take(100)
    const copy = others.find((number) => sent.name(number) === sent.name(first!))!
    sent.acknowledge(first!, 5)
    sent.acknowledge(copy, 5)
    expect(sent).toMatchObject({ distinct: 1, faults: [] })

    sent.acknowledge(copy, 6)

    expect(sent.faults).toEqual([
      `${sent.name(first!)} was acknowledged at position 6, and before at 5`,
    ])
  })
})
