// Stores of unusual shapes do not make a search repeat its work.

import { afterEach, expect, test, vi } from 'vitest'
import { Counting } from '../../../../node/capabilities/events/search/counting.ts'
import { HEAD_PART } from '../../../../node/machine/columns/head.ts'
import { Page } from '../../../../node/machine/columns/page.ts'
import { Segments } from '../../../../node/machine/columns/segments.ts'
import { Texts } from '../../../../node/machine/search/texts.ts'
import { ForgettingNode } from '../events/forgetting-node.ts'
import { InMemory } from './in-memory.ts'

afterEach(() => void vi.restoreAllMocks())

async function indexed(segments: number, rows: number, eventOf: (number: number) => object) {
  const node = await ForgettingNode.open(undefined, null, [], {
    blockPositions: rows,
    spanBlocks: 1,
  })
  await node.raise()
  for (let first = 0; first < segments * rows; first += rows)
    await node.publish(
      Array.from({ length: rows }, (_, row) => ({
        topic: 't',
        event_id: `${first + row}`,
        payload: {},
        ...eventOf(first + row),
      })),
    )
  while (await node.machine.maintenance.pack());
  const { mock } = vi.spyOn(Segments.prototype, 'read')
  const headsRead = () => mock.calls.flat(2).filter(([, part]) => part === HEAD_PART).length
  return { machine: node.machine, headsRead }
}

test('a count reads each head once, however many columns it lists', async () => {
  const payload = Object.fromEntries(Array.from({ length: 250 }, (_, key) => [`k${key}`, 1]))
  const { machine, headsRead } = await indexed(30, 2, () => ({ payload }))

  const counting = new Counting(machine, {}, { sinceMs: 0, stepMs: 1e15, intervals: 1 }, 1e9)
  while (!counting.isDone) await counting.step()

  expect([counting.result().groups.counts[0], headsRead()]).toEqual([60, 30])
})

test.each([{ topic: 'customers.471', sinceMs: 0 }, { source: 'till-471' }])(
  '%j unpacks the names of only the segment that has it',
  async (filters) => {
    const { machine } = await indexed(8, 100, (number) => ({
      topic: `customers.${number}`,
      source: `till-${number}`,
    }))
    const unpacked = vi.spyOn(Page.prototype, 'dictionary')

    const { events } = await machine.page({ ...filters, limit: 10, order: 'asc' })

    expect([events.length, new Set(unpacked.mock.contexts).size]).toEqual([1, 1])
  },
)

test.each(['asc', 'desc'] as const)(
  'pages in %s order do not each evaluate their segment',
  async (order) => {
    const { machine, headsRead } = await indexed(2, 320, (number) => ({
      payload: { odd: number % 2 },
    }))
    const found: number[] = []

    for (let after: number | null | undefined; after !== null;) {
      const page = await machine.page({ where: ['odd:1'], limit: 3, order, after })
      found.push(...page.events.map((json) => JSON.parse(String(json)).position))
      after = page.next
    }

    const all = Array.from({ length: 320 }, (_, place) => 2 * place + 2)
    expect(found).toEqual(order === 'asc' ? all : all.reverse())
    expect(headsRead()).toBeLessThan(5)
  },
)

test('a word in stack traces is found without unescaping them, and never within an escape', () => {
  const texts = ['failed\n\tat Handler.run', 'a\null', 'b\null null', 'C:\\null', 'Handler\n']
  const segment = new InMemory(texts.map((msg) => ({ payload: { msg } })))
  const find = (text: string) => segment.byColumns({ contains: [text] }).sure
  const { mock } = vi.spyOn(Texts.prototype, 'read')

  expect(find('handler')).toEqual([0, 4])
  expect(mock.calls.filter(([bytes]) => String(bytes).includes('Handler'))).toEqual([])
  expect(['null', 'tat', '\\n', 'a\\'].map(find)).toEqual([[2, 3], [], [3], []])
})

test('a scan whose client has gone reads no further part and no event', async () => {
  const { machine, headsRead } = await indexed(8, 10, () => ({ payload: { msg: 'late' } }))
  const event = vi.fn()

  await machine.scan({ contains: ['late'], order: 'asc', isGone: () => headsRead() > 0 }, { event })

  expect(Segments.prototype.read).toHaveBeenCalledOnce()
  expect(event).not.toHaveBeenCalled()
})
