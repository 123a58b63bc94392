// The time of a try in a call without a deadline.

import { expect, test } from 'vitest'
import { Caller } from '../../../../client/sdk/call/caller.ts'
import { Roster } from '../../../../client/sdk/call/roster.ts'
import { Span } from '../../../../client/sdk/call/span.ts'
import { A, B, C, World } from '../world.ts'

/** The seconds that each try gets at nodes that hang. */
async function triesOf(path: string, { body = '{}', deadlineMs = Infinity }) {
  const nodes = [A, B, C]
  const world = new World()
  for (const url of nodes) world.script(url, 'hangs')
  const ports = world.ports()
  const options = { tryMs: 3_000, warn() {}, closing: new AbortController().signal }
  const caller = new Caller(new Roster(nodes, ports.random), ports, options)
  const call = { method: 'POST', path, body, writes: true, timeoutsMax: 9, read: () => 1 } as const
  await world.failure(caller.call(call, new Span(ports, deadlineMs)))
  return world.asked.slice(1).map(({ atMs }, i) => (atMs - world.asked[i]!.atMs) / 1_000)
}

test('it doubles once', async () => {
  expect(await triesOf('/take', {})).toEqual([3, 6, 6, 6, 6, 6, 6, 6])
})

test('a publish keeps getting tries that outlast a slow commit', async () => {
  expect(await triesOf('/publish', {})).toEqual([3, 6, 12, 6, 6, 6, 12, 6])
})

test.each([{ body: 'x'.repeat(40_000) }, { deadlineMs: 3_600_000 }])(
  'it goes on doubling for a large body, or with a deadline (%#)',
  async (options) => {
    expect(await triesOf('/take', options)).toEqual([3, 6, 12, 24, 48, 96, 192, 384])
  },
)
