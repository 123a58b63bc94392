// The page's one sentence: true in every case, and never surer than what is known.

import { describe, expect, test } from 'vitest'
import {
  judge,
  LIVE_MS,
  waitingText,
} from '../../../../../node/capabilities/page/status/verdict.mjs'
import { node, overview, report } from './samples.ts'

const now = { elapsedMs: 100, askingMs: 100, paused: false }

describe('judge', () => {
  test('all is well', () => {
    expect(judge({ overview: overview(), ...now })).toMatchObject({
      tone: 'good',
      headline: 'n1 is the leader in term 3.',
      detail: '1,204 events accepted so far, the same on all 3 nodes: the digests are equal.',
    })
  })

  test('what was not compared is not called the same', () => {
    const nodes = [node('n1'), node('n2'), node('n3', { digest_check: null })]

    const { tone, detail } = judge({ overview: overview({ nodes }), ...now })

    expect(tone).toBe('good')
    expect(detail).toBe('1,204 events accepted so far; not yet compared with n3.')
  })

  test('no leader and no majority: how long, whom it hears, and since when not', () => {
    const nodes = [
      node('n1', { fresh: false, age_ms: 12_000 }),
      node('n2'),
      node('n3', { fresh: false, linked: false, report: null, age_ms: null }),
    ]
    const leadership = [
      { term: 3, leader_id: 'n1', role: 'follower' as const, age_ms: 60_000 },
      { term: 3, leader_id: null, role: 'follower' as const, age_ms: 11_500 },
      { term: 4, leader_id: null, role: 'candidate' as const, age_ms: 11_000 },
    ]

    const verdict = judge({ overview: overview({ leader_id: null, nodes, leadership }), ...now })

    expect(verdict).toEqual({
      tone: 'bad',
      headline: 'No leader: new events must wait.',
      detail:
        'n2 has known no leader for 11 s. It gets answers from 0 of 2 other nodes. ' +
        'An election needs 2 of all 3 nodes. ' +
        'n1 last answered 12 s ago. n3 has not answered since n2 was started.',
      spoken: 'No leader and no majority: new events must wait',
    })
  })

  test('no leader, but enough nodes for an election', () => {
    const nodes = [node('n1', { fresh: false, age_ms: 300 }), node('n2'), node('n3')]
    const leadership = [{ term: 3, leader_id: null, role: 'preCandidate' as const, age_ms: 200 }]

    const { headline, detail } = judge({
      overview: overview({ leader_id: null, nodes, leadership }),
      ...now,
    })

    expect(headline).toBe('No leader: new events must wait.')
    expect(detail).toContain(
      'n2 has known no leader for 300 ms. It gets answers from 1 of 2 other nodes, which is enough',
    )
  })

  test('a node that does not answer', () => {
    const nodes = [node('n1'), node('n2'), node('n3', { fresh: false, age_ms: 34_000 })]

    expect(judge({ overview: overview({ nodes }), ...now })).toMatchObject({
      tone: 'warn',
      headline: 'n1 is the leader in term 3; n3 does not answer.',
      detail:
        'New events are still stored. If one more node fails, they must wait. ' +
        'n3 last answered 34 s ago.',
    })
  })

  test('of five nodes two may be lost', () => {
    const five = ['n1', 'n2', 'n3', 'n4'].map((id) => node(id))
    const nodes = [...five, node('n5', { fresh: false, age_ms: 5_000 })]

    expect(judge({ overview: overview({ nodes }), ...now }).detail).toMatch(
      /^New events are still stored\. n5 last/,
    )
  })

  test('digests that differ come before everything else', () => {
    const differs = { verdict: 'differs', index: 40, age_ms: 200 } as const
    const nodes = [node('n1', { fresh: false }), node('n2'), node('n3', { digest_check: differs })]

    expect(judge({ overview: overview({ nodes }), ...now })).toMatchObject({
      tone: 'bad',
      headline: 'n3 and n2 have different data.',
    })
  })

  test.each([
    [
      { standing: 'suspect' as const },
      'n1 is the leader in term 3; n3 has lost data and may not vote yet.',
    ],
    [
      { standing: 'forming' as const },
      'n1 is the leader in term 3; n3 is new and may not vote yet.',
    ],
    [
      { copy: { position: 25, last_position: 100, seconds_left: 90 } },
      'n1 is the leader in term 3; n3 has copied 25 % of the events, with 1 min 30 s left.',
    ],
    [{ rebuilding: true }, 'n1 is the leader in term 3; n3 is loading its data again.'],
  ])('a node that is no full member: %j', (change, headline) => {
    const nodes = [node('n1'), node('n2'), node('n3', { report: report(change) })]

    expect(judge({ overview: overview({ nodes }), ...now })).toMatchObject({
      tone: 'warn',
      headline,
    })
  })

  test('a peer is there, but sends no reports', () => {
    const silent = { fresh: false, report: null, age_ms: null, digest_check: null }
    const nodes = [node('n1', silent), node('n2'), node('n3')]

    expect(judge({ overview: overview({ nodes }), ...now })).toMatchObject({
      tone: 'warn',
      headline: 'n1 is the leader in term 3; n1 sends no reports.',
      detail: '1,204 events accepted so far; not yet compared with n1.',
    })
  })

  test('FSYNC=off is never passed over', () => {
    const nodes = [node('n1'), node('n2', { report: report({ fsync: false }) }), node('n3')]

    const { tone, detail } = judge({ overview: overview({ nodes }), ...now })

    expect(tone).toBe('warn')
    expect(detail).toContain('FSYNC=off on n2')
  })

  test('without an answer nothing is said of now', () => {
    const late = { elapsedMs: 12_400, askingMs: 12_400, paused: false }

    expect(judge({ overview: overview(), ...late })).toMatchObject({
      tone: 'bad',
      headline: 'n2 does not answer.',
      detail: expect.stringContaining(
        'Its last answer came 12 s ago. The data below are from that time',
      ),
    })
    expect(judge({ overview: overview(), ...now, elapsedMs: LIVE_MS }).tone).toBe('good')
    expect(judge({ overview: null, ...late }).headline).toBe('This node does not answer.')
    expect(judge({ overview: null, ...now }).tone).toBe('unknown')
  })

  test('paused by the reader it says from when all of it is', () => {
    expect(
      judge({ overview: overview(), elapsedMs: 5_000, askingMs: 0, paused: true }),
    ).toMatchObject({
      tone: 'unknown',
      headline: 'n1 is the leader in term 3.',
      detail: 'Paused: all of this is from 5 s ago.',
    })
  })

  test('a page that did not ask does not blame its node for the silence', () => {
    const asleep = { elapsedMs: 60_000, askingMs: 300, paused: false }

    expect(judge({ overview: overview(), ...asleep })).toEqual({
      tone: 'unknown',
      headline: 'n1 is the leader in term 3.',
      detail: 'Asking again: all of this is from 1 min 0 s ago.',
      spoken: 'n1 is the leader in term 3',
    })
  })

  test('what screen readers are told changes only when something happens, not as time passes', () => {
    const nodes = [node('n1'), node('n2'), node('n3', { fresh: false, age_ms: 3_000 })]
    const later = [node('n1'), node('n2'), node('n3', { fresh: false, age_ms: 9_000 })]

    const spoken = [nodes, later].map(
      (all) => judge({ overview: overview({ nodes: all }), ...now }).spoken,
    )

    expect(spoken[0]).toBe('n1 is the leader in term 3; n3 does not answer')
    expect(spoken[1]).toBe(spoken[0])
  })
})

describe('with learners', () => {
  const voters = ['n1', 'n2', 'n3']
  const down = { fresh: false, linked: false }
  const learner = (id: string, change = {}) =>
    node(id, {
      ...{ membership: 'learner', counts: false },
      report: report({ standing: 'forming', ready: true }),
      ...change,
    })
  const verdictOf = (nodes: ReturnType<typeof node>[], change = {}) =>
    judge({ overview: overview({ nodes, voters, ...change }), ...now })

  test('one that has caught up is no trouble, and one that has not is named', () => {
    const nodes = voters.map((id) => node(id))
    const lagging = learner('n4', { report: report({ ready: false }) })

    expect(verdictOf([...nodes, learner('n4')]).tone).toBe('good')
    expect(verdictOf([...nodes, lagging]).headline).toContain('n4 is catching up')
  })

  test('one that is down does not endanger the majority', () => {
    const { tone, detail } = verdictOf([...voters.map((id) => node(id)), learner('n4', down)])

    expect(tone).toBe('warn')
    expect(detail).toMatch(/^New events are still stored. All voters answer./)
  })

  test('those that answer do not make up for voters', () => {
    const learners = [learner('n4'), learner('n5')]
    const one = verdictOf([node('n1'), node('n2'), node('n3', down), ...learners])
    const nodes = [node('n1', down), node('n2'), node('n3', down), ...learners]

    const two = verdictOf(nodes, { leader_id: null })

    expect(one.detail).toContain('If one more node fails')
    expect(two.detail).toContain('from 0 of 2 other voters. An election needs 2 of all 3 voters.')
  })

  test('nodes that leave or wait are named', () => {
    const nodes = [node('n1'), node('n2'), node('n3', { membership: 'leaving' })]

    expect(verdictOf(nodes).headline).toBe('n1 is the leader in term 3; n3 is leaving.')
    expect(waitingText({ waiting: ['n4', 'n5'] })).toBe(
      'n4 and n5 are connected and waiting to be added: sekali members add n4',
    )
    expect(waitingText(overview())).toBe('')
  })
})

test('a node that refuses the page is not called silent', () => {
  const late = { elapsedMs: 9_000, askingMs: 9_000, paused: false, isRefused: true }

  expect(judge({ overview: overview(), ...late })).toMatchObject({
    headline: 'n2 refuses the requests of this page.',
    detail: 'The data below are from 9 s ago.',
  })
  expect(judge({ overview: null, ...late }).headline).toMatch(/^This node refuses/)
})
