// What the table of histories cannot show.

import { describe, expect, test } from 'vitest'
import { Caller } from '../../../../client/sdk/call/caller.ts'
import { nextStep, parseRetryAfter } from '../../../../client/sdk/call/retry.ts'
import { type KnownNode, Roster } from '../../../../client/sdk/call/roster.ts'
import { Span } from '../../../../client/sdk/call/span.ts'
import { type Attempt, Tries } from '../../../../client/sdk/call/tries.ts'
import { A, World } from '../world.ts'

test('a call that fails for hours keeps a bounded history, and still knows of its lost attempt', async () => {
  const world = new World()
  world.script(A, 'losesConnection', 'refusesConnection')
  const ports = world.ports(() => 0.5)
  const options = { tryMs: 3_000, warn() {}, closing: new AbortController().signal }
  const caller = new Caller(new Roster([A], ports.random), ports, options)
  const call = { method: 'POST', path: '/publish', writes: true, read: () => 1 } as const
  const tries = new Tries()

  const error = await world.failure(caller.call(call, new Span(ports, 600_000), tries))

  expect(error).toMatchObject({ code: 'outcome_unknown' })
  expect(world.asked.length).toBeGreaterThan(600)
  expect(tries.attempts.length).toBeLessThanOrEqual(256)
  expect(world.asked.at(-1)!.atMs - world.asked.at(-501)!.atMs).toBe(500 * 1_000)
})

describe('Retry-After', () => {
  const nowMs = Date.UTC(2026, 0, 1, 12, 0, 0)

  test.each([
    ['2', 2_000],
    ['0', 0],
    ['Thu, 01 Jan 2026 12:00:05 GMT', 5_000],
    ['Thu, 01 Jan 2026 11:59:00 GMT', 0],
    ['soon', 0],
    ['-1', 0],
    ['', 0],
    [null, 0],
  ])('%j means %j ms', (header, expected) => {
    expect(parseRetryAfter(header, nowMs)).toBe(expected)
  })
})

test('behind one address, foreign responses of discovered nodes use up no quick attempts', () => {
  const roster = new Roster([A], () => 0)
  roster.learn(['b', 'c'].map((id) => ({ node_id: id, url: `http://${id}` })))
  const [named, ...discovered] = roster.nodes as [KnownNode, ...KnownNode[]]
  const sent = {
    cause: null,
    open: false,
    length: 'full',
    bodyLength: 2,
    token: undefined,
  } as const
  const attempts: Attempt[] = [
    ...Array(20).fill({ ...sent, node: named, outcome: 'lost' }),
    ...discovered.map((node) => ({ ...sent, node, outcome: 'foreign' })),
    ...Array(23).fill({ ...sent, node: named, outcome: 'foreign' }),
  ]
  const known = { nodes: roster.nodes, leader: null, memberCount: 3, isBalanced: true }
  const times = { nowMs: 0, leftMs: 30_000, random: 0.5, tryMs: 3_000, waitMs: 0 }
  const flags = { isPinned: false, outlastsRefusals: false, hasMoved: false }

  const step = nextStep(
    attempts,
    { ...known, sightings: new Map(), token: undefined },
    { ...times, ...flags, kind: 'other', timeoutsMax: undefined },
  )

  expect(step).toMatchObject({ node: named, pauseMs: 25 })
})
