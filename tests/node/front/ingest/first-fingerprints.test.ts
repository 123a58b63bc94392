// A conflict is told by all digits of a number, also for events that the first releases have stored.
// Their fingerprints were made of rounded numbers.

import { describe, expect, test, vi } from 'vitest'
import { readCloudEvents } from '../../../../node/front/ingest/read-cloud-events.ts'
import { readPublish } from '../../../../node/front/ingest/read-publish.ts'
import { type EncodedEvents, FINGERPRINT_AT } from '../../../../node/machine/formats/command.ts'
import { startNode, type TestNode } from '../../harness.ts'

const LIMITS = { batchEventsMax: 1_000, eventBytesMax: 4_096 }
const READ = { limits: LIMITS, receivedAtMs: 0 }

const event = (id: string) => `{"topic":"ids","event_id":"1","payload":{"id":${id}}}`
const cloudEvent = (id: string) =>
  `{"specversion":"1.0","id":"1","source":"s","type":"ids","data":{"id":${id}}}`

const readEvent = (text: string) => readPublish(Buffer.from(text), { ...READ, format: 'json' })
const readCloudEvent = (text: string) =>
  readCloudEvents(Buffer.from(text), { ...READ, mode: 'structured', topic: null })

/** As the first releases stored them. */
async function store(node: TestNode, { rounded, ...batch }: EncodedEvents): Promise<void> {
  for (const { start, fingerprint } of rounded ?? []) {
    Buffer.from(batch.bytes.buffer, batch.bytes.byteOffset).write(
      fingerprint,
      start + FINGERPRINT_AT,
      'latin1',
    )
  }
  await node.backend.publish(batch, Number.POSITIVE_INFINITY)
}

describe.each([
  ['an event', event, readEvent, 'application/json'],
  ['a CloudEvent', cloudEvent, readCloudEvent, 'application/cloudevents+json'],
] as const)('%s with a long number', (_, textOf, readText, type) => {
  const outcome = async (node: TestNode, id: string) => {
    const { outcome, conflict = false } = (await node.publish(textOf(id), type)).body.results[0]
    return [outcome, conflict]
  }

  test.each([
    ['by the first releases', true],
    ['now', false],
  ])('is a duplicate of the same number only, if it was stored %s', async (_when, isOld) => {
    const node = await startNode()
    if (isOld) await store(node, readText(textOf('9007199254740993')))
    else expect(await outcome(node, '9007199254740993')).toEqual(['accepted', false])

    expect(await outcome(node, '9007199254740993')).toEqual(['duplicate', false])
    expect(await outcome(node, '9007199254740993.0')).toEqual(['duplicate', false])
    expect(await outcome(node, '9007199254740995')).toEqual(['duplicate', true])
    // Of an old event, only the rounded number is known here, and this one is not looked up.
    expect(await outcome(node, '9007199254740992')).toEqual(['duplicate', !isOld])
  })
})

describe('a batch with long numbers that is sent again', () => {
  const COUNT = 300
  const order = (id, number = `9007199254740993${id}`) =>
    `{"topic":"ids","event_id":"${id}","payload":{"id":${number}}}`
  const ORDERS = Array.from({ length: COUNT }, (_, id) => order(id))
  const outcomesOf = async (node, events) =>
    (await node.publish(`[${events}]`)).body.results.map(({ outcome, conflict }) =>
      conflict ? 'conflict' : outcome,
    )

  test.each([
    ['by the first releases', true],
    ['now', false],
  ])('costs one read, if it was stored %s', async (_when, isOld) => {
    const node = await startNode()
    if (isOld) await store(node, readEvent(`[${ORDERS}]`))
    else await outcomesOf(node, ORDERS)
    const read = vi.spyOn(node.backend.events, 'at')

    expect(await outcomesOf(node, ORDERS.toReversed())).toEqual(Array(COUNT).fill('duplicate'))
    expect(read).toHaveBeenCalledTimes(1)
  })

  test('may mix old, new and repeated ids, also across the pages of a read', async () => {
    const node = await startNode()
    await store(node, readEvent(`[${ORDERS.slice(0, 3)}]`))
    await outcomesOf(node, [order(3)])
    const { events } = node.backend
    const at = events.at.bind(events)
    vi.spyOn(events, 'at').mockImplementation((positions, render) =>
      at(positions.slice(0, 2), render),
    )
    const expected = [
      [order(3), 'duplicate'],
      [order(2, '90071992547409933'), 'conflict'],
      [order(2), 'duplicate'],
      [order(4), 'accepted'],
      [order(0, '1e400'), 'conflict'],
      [order(1), 'duplicate'],
      [order(2), 'duplicate'],
    ]
    const sent = expected.map(([text]) => text)

    expect(await outcomesOf(node, sent)).toEqual(expected.map(([, outcome]) => outcome))
  })
})

test('the fingerprints of the first releases are still known', () => {
  const hexOf = ({ rounded }: EncodedEvents) =>
    Buffer.from(rounded![0]!.fingerprint, 'latin1').toString('hex')

  const first = '{"topic":"a","event_id":"1","payload":{"id":9007199254740993,"big":1e400}}'
  const second =
    '{"specversion":"1.0","id":"1","source":"s","type":"a","data":{"id":9007199254740993}}'
  expect(hexOf(readEvent(first))).toBe('04b166659c3aec5098407d9f275343c3')
  expect(hexOf(readCloudEvent(second))).toBe('002bbb28df007518c204c58bbea9d82f')
})
