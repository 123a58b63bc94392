// The runs of `search --context`, from a real node, against a plain reading of the same events.

import { expect, test } from 'vitest'
import { payloads } from '../../../../cluster/commands/common/payload-text.ts'
import { Runs } from '../../../../cluster/commands/search/context.ts'
import { startNode } from '../../../node/harness.ts'
import fc from '../../../properties.ts'

/** Stores the events, of which the first is the newest. Returns their indexes as the command would print them. */
async function printed(node, topic: string, events, count: number): Promise<string[]> {
  const all = events.map(({ host }, i) => ({
    ...{ topic, event_id: String(i), payload: { host } },
    timestamp: new Date(1e12 - 1_000 * Math.floor(i / 3)).toISOString(),
  }))
  await node.publish(all.toReversed())
  async function* read({ pageSize, ...query }) {
    const { body } = await node.request(`/events?${new URLSearchParams(query)}`)
    for (const event of body.events) yield payloads.parseEvent(JSON.stringify(event))
  }
  const runs = new Runs({ events: read }, count)
  const rows = []
  for await (const event of read({ topic, sort: 'time', order: 'desc' }))
    if (events[event.event_id].isMatch) rows.push(...(await runs.add(event)))
  return [...rows, ...runs.end()].flatMap(({ event, isMatch, isSeparated }) => [
    ...(isSeparated ? ['--'] : []),
    `${isMatch ? '' : ' '}${event.event_id}`,
  ])
}

function expected(events, count: number): string[] {
  const runs: Set<number>[] = []
  for (const [i, { host, isMatch }] of events.entries()) {
    if (!isMatch) continue
    const same = [...events.keys()].filter((other) => events[other].host === host)
    const near = same.filter((_, place) => Math.abs(place - same.indexOf(i)) <= count)
    const run = runs.find((one) => near.some((other) => one.has(other)))
    if (run === undefined) runs.push(new Set(near))
    else for (const other of near) run.add(other)
  }
  const show = (i) => `${events[i].isMatch ? '' : ' '}${i}`
  return runs.flatMap((run) => ['--', ...[...run].map(show)]).slice(1)
}

test('each match has its neighbours, and no event is printed twice', async () => {
  const node = await startNode()
  const event = fc.record({
    host: fc.constantFrom('a', 'a', 'b', undefined),
    isMatch: fc.constantFrom(true, false, false, false),
  })
  const events = fc.array(event, { minLength: 1, maxLength: 30, size: 'max' })
  let topics = 0

  await fc.assert(
    fc.property(events, fc.integer({ min: 1, max: 3 }), async (all, count) => {
      expect(await printed(node, `t${topics++}`, all, count)).toEqual(expected(all, count))
    }),
    { numRuns: 40 },
  )
})

test.each(['h', '\n', 'x😀'])(
  'a host of %j that is too long for a query has neighbours',
  async (unit) => {
    const host = unit.repeat(1_100)
    const events = [{ host, isMatch: true }, { host: 'other' }, { host }]

    expect(await printed(await startNode(), 't', events, 1)).toEqual(['0', ' 2'])
  },
)
