// `sekali publish` without a cluster. Each test says what the SDK answers, and time passes only
// when the publisher sleeps.

import { describe, expect, test } from 'vitest'
import type { Event } from '../../../../client/contract/api/event.ts'
import { SekaliError } from '../../../../client/errors.ts'
import type { Published } from '../../../../client/sdk/base/outcome.ts'
import { Latencies } from '../../../../cluster/commands/common/latencies.ts'
import { bar, finalTable, progressLine } from '../../../../cluster/commands/publish/progress.ts'
import {
  Publisher,
  type PublisherPorts,
  type Tally,
} from '../../../../cluster/commands/publish/publisher.ts'
import { syntheticEvents } from '../../../../cluster/commands/publish/synthetic.ts'
import type { SourceItem } from '../../../../cluster/shipper/outgoing.ts'

const item = (id: string): SourceItem => {
  return { type: 'event', event: { topic: 't', event_id: id }, place: `event ${id}` }
}

const items = (...ids: string[]): SourceItem[] => ids.map(item)

/** What the SDK does with an event. */
type Behaviour = (event: Event) => Promise<Published>

function storing(): Behaviour {
  const positions = new Map<string, number>()
  return async ({ topic, event_id }) => {
    const known = positions.get(event_id)
    if (known === undefined) positions.set(event_id, positions.size + 1)
    const outcome = known === undefined ? 'accepted' : 'duplicate'
    return { topic, event_id, outcome, position: positions.get(event_id)! }
  }
}

interface Run {
  readonly tally: Tally
  /** The id of each event, and when it was sent. */
  readonly sent: [string, number][]
}

async function run(
  given: readonly SourceItem[],
  publish: Behaviour = storing(),
  options: { rate?: number; ledger?: PublisherPorts['ledger'] } = {},
): Promise<Run> {
  let nowMs = 0
  const sent: [string, number][] = []
  const sekali = {
    ready: Promise.resolve(),
    publish: (event: Event) => {
      sent.push([event.event_id, nowMs])
      return publish(event)
    },
  } as unknown as PublisherPorts['sekali']
  const publisher = new Publisher({
    sekali,
    ledger: options.ledger ?? null,
    now: () => nowMs,
    sleep: async (ms) => {
      nowMs += ms
    },
  })
  async function* source(): AsyncGenerator<SourceItem> {
    yield* given
  }
  await publisher.run(source(), options.rate ?? null)
  return { tally: publisher.tally, sent }
}

describe('the publisher', () => {
  test('publishes in order, and counts accepted events, duplicates and conflicts', async () => {
    const store = storing()
    const { tally, sent } = await run(items('a', 'b', 'a', 'c'), async (event) => {
      const published = await store(event)
      return event.event_id === 'c' ? { ...published, conflict: true } : published
    })

    expect(sent.map(([id]) => id)).toEqual(['a', 'b', 'a', 'c'])
    expect(tally).toMatchObject({ sent: 4, accepted: 3, duplicates: 1, conflicts: 1, errors: 0 })
  })

  test('sends no faster than the rate', async () => {
    const { sent } = await run(items('a', 'b', 'c'), storing(), { rate: 4 })

    expect(sent).toEqual([
      ['a', 0],
      ['b', 250],
      ['c', 500],
    ])
  })

  test('reports an event that failed and a bad line by their places, and goes on', async () => {
    const store = storing()
    const bad: SourceItem = { type: 'bad', place: 'line 7', reason: 'is not JSON' }

    const { tally } = await run([item('a'), bad, item('b'), item('c')], async (event) => {
      if (event.event_id === 'b') throw new SekaliError('invalid_event', 'payload is too deep')
      return store(event)
    })

    expect(tally).toMatchObject({ sent: 3, accepted: 2, errors: 2 })
    expect(tally.failures).toEqual([
      { place: 'line 7', reason: 'is not JSON' },
      { place: 'event b', reason: 'invalid_event: payload is too deep' },
    ])
  })

  test('tells the ledger of each event before it is sent, and then what it came to', async () => {
    const told: string[] = []
    let calls = 0
    const ledger = {
      calling: ({ event_id }: Event) => {
        told.push(`call ${event_id}`)
        calls += 1
        return calls
      },
      published: (call: number) => void told.push(`published ${call}`),
      failed: (call: number) => void told.push(`failed ${call}`),
    }

    await run(
      items('a', 'b'),
      async (event) => {
        told.push(`send ${event.event_id}`)
        if (event.event_id === 'b') throw new SekaliError('no_leader', '')
        return storing()(event)
      },
      { ledger },
    )

    expect(told.filter((line) => /(a|1)$/.test(line))).toEqual(['call a', 'send a', 'published 1'])
    expect(told.filter((line) => /(b|2)$/.test(line))).toEqual(['call b', 'send b', 'failed 2'])
  })

  test('ends when the ledger cannot be written', async () => {
    const ledger = {
      calling: () => {
        throw new Error('disk full')
      },
      published: () => {},
      failed: () => {},
    }

    await expect(run(items('a', 'b', 'c'), storing(), { ledger })).rejects.toThrow('disk full')
  })
})

describe('made-up events', () => {
  const OPTIONS = {
    events: 2_000,
    duplicateShare: 0.3,
    topics: ['a', 'b'],
    sources: 3,
    seed: 7,
    wallClock: () => 0,
  }

  async function idsOf(options: Partial<typeof OPTIONS> = {}): Promise<string[]> {
    const ids: string[] = []
    for await (const item of syntheticEvents({ ...OPTIONS, ...options })) {
      if (item.type === 'event') ids.push(item.event.event_id)
    }
    return ids
  }

  test('are the same for the same seed, and others for another', async () => {
    const ids = await idsOf()

    expect(ids).toHaveLength(2_000)
    expect(await idsOf()).toEqual(ids)
    expect((await idsOf({ seed: 8 })).filter((id) => ids.includes(id))).toEqual([])
  })

  test('hold about the wanted share of re-sent ones', async () => {
    const share = 1 - new Set(await idsOf()).size / 2_000

    expect(share).toBeGreaterThan(0.27)
    expect(share).toBeLessThan(0.33)
    expect(new Set(await idsOf({ duplicateShare: 0 })).size).toBe(2_000)
  })
})

describe('figures', () => {
  test('percentiles are right to within 0.1 %', () => {
    const latency = new Latencies()
    for (let ms = 1; ms <= 1_000; ms += 1) latency.add(ms)

    for (const percent of [50, 95, 99, 100]) {
      expect(latency.percentileMs(percent) / (10 * percent)).toBeCloseTo(1, 3)
    }
    expect(new Latencies().percentileMs(50)).toBe(0)
  })

  test('the bar fills from left to right and never overflows', () => {
    expect(bar(0)).toBe(`[${'·'.repeat(24)}]`)
    expect(bar(0.5)).toBe(`[${'█'.repeat(12)}${'·'.repeat(12)}]`)
    expect(bar(1.5)).toBe(`[${'█'.repeat(24)}]`)
  })

  test('progress tells what is settled, how fast, and how long it will take', async () => {
    const { tally } = await run(items('a', 'b', 'a'))

    expect(progressLine({ tally, rate: 6, total: 30, share: null })).toBe(
      '3 / 30 · 6/s · 4.5 s left',
    )
    expect(progressLine({ tally, rate: 0, total: null, share: null })).toBe('3 · 0/s')
  })

  test('the final table adds up', async () => {
    const { tally } = await run(items('a', 'b', 'a'))

    const rows = finalTable({ tally, elapsedMs: 1_500 }).split('\n')

    expect(rows.map((row) => row.split(/ {2,}/))).toEqual(
      expect.arrayContaining([
        ['sent', '3'],
        ['accepted', '2'],
        ['duplicates', '1 (33.3 %)'],
        ['errors', '0'],
        ['time', '1.5 s'],
        ['events/s', '2'],
      ]),
    )
  })
})
