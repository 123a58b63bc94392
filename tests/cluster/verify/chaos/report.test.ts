// The report of a chaos run: what counts as wrong, what the last lines say, and the page.

import { describe, expect, test } from 'vitest'
import type { Fault } from '../../../../cluster/verify/chaos/faults.ts'
import { htmlReport } from '../../../../cluster/verify/chaos/html.ts'
import {
  faultsFound,
  type Report,
  recoveries,
  reportLines,
} from '../../../../cluster/verify/chaos/report.ts'
import { Ledger, type Verdict } from '../../../../cluster/verify/ledger/ledger.ts'
import { verdictWith } from '../ledger/judge.ts'

const DIGEST = '0'.repeat(32)

/** Of a ledger with one acknowledged event, which the nodes hold or not. */
function verdictOf(held: boolean): Verdict {
  const ledger = new Ledger()
  const event = { topic: 't', eventId: 'a', hash: 'h' }
  const call = ledger.call({ type: 'publish', events: [event] }, 0)
  const answer = { type: 'published', outcomes: [{ type: 'accepted', position: 1 }] } as const
  ledger.return(call, answer, { at: 1, node: 'n1' })
  const count = held ? 1 : 0
  const counters = {
    ...{ applied: 2, received: count, unique: count, duplicates: 0, conflicts: 0 },
    ...{ lastPosition: count, digest: DIGEST },
  }
  const events = held ? [{ ...event, position: 1 }] : []
  return verdictWith(ledger, [{ node: 'n1', counters, events }])
}

function fault(over: Partial<Fault> = {}): Fault {
  return {
    step: 1,
    type: 'kill',
    nodes: ['n1'],
    hitLeader: true,
    text: 'kill n1, the leader',
    ...{ fromMs: 1_000, inForceMs: 1_010, toMs: 2_000, wholeMs: 2_500 },
    firstAckMs: 250,
    ...over,
  }
}

const NO_ERRORS = { all: {}, surviving: {} }
const ERRORS = { sdk: NO_ERRORS, http: NO_ERRORS, read: NO_ERRORS, work: NO_ERRORS }

function report(over: Partial<Report> = {}): Report {
  return {
    version: 2,
    scenario: 'kill-leader',
    seed: 7,
    engine: 'process',
    startedAt: '2026-01-01T00:00:00.000Z',
    durationMs: 3_000,
    options: {
      ...{ scenario: 'kill-leader', seed: 7, durationMs: 3_000, cycles: null },
      ...{ rate: 600, duplicateShare: 0.3, exclusive: true },
    },
    steps: 1,
    faults: [fault()],
    lacking: [],
    nodesAtEnd: 3,
    timelines: [
      { node: 'n1', spans: [{ phase: 'leader', term: 1, fromMs: 0, toMs: 1_000 }] },
      { node: 'n2', spans: [{ phase: 'follower', term: 1, fromMs: 0, toMs: 3_000 }] },
    ],
    seconds: [
      { events: 10, gapMs: 20 },
      { events: 5, gapMs: 250 },
      { events: 12, gapMs: 30 },
    ],
    counts: {
      ...{ accepted: 20, duplicate: 7, refused: 0, unknown: 0 },
      ...{ reads: 9, sdkCalls: 4, sdkRetries: 1 },
    },
    errors: ERRORS,
    crashes: [],
    complaints: [],
    verdict: verdictOf(true),
    ...over,
  }
}

describe('verdict', () => {
  test('a run is clean when the ledger is, no node crashed and no client met an error without excuse', () => {
    expect(faultsFound(report())).toEqual([])
    expect(reportLines(report()).at(-1)).toContain('clean')
  })

  test('errors through nodes that were hit are told, and are not wrong', () => {
    const errors = { ...ERRORS, http: { all: { lost: 3 }, surviving: {} } }

    expect(faultsFound(report({ errors }))).toEqual([])
    expect(reportLines(report({ errors })).join('\n')).toContain('3 × lost')
  })

  const wrong: [what: string, over: Partial<Report>][] = [
    ['a lost event', { verdict: verdictOf(false) }],
    ['a node that ended by itself', { crashes: ['n2 ended (exit code 70)'] }],
    ['nodes that cannot be read back', { verdict: null, complaints: ['n3 does not answer'] }],
    ['an error of the SDK', { errors: { ...ERRORS, sdk: { all: { gone: 1 }, surviving: {} } } }],
    [
      'an error through a surviving node',
      { errors: { ...ERRORS, http: { all: { x: 1 }, surviving: { x: 1 } } } },
    ],
  ]
  test.each(wrong)('%s is wrong, and said last', (_, over) => {
    expect(faultsFound(report(over))).toHaveLength(1)
    expect(reportLines(report(over)).at(-1)).toContain('NOT CLEAN')
  })

  test('a lost event is named', () => {
    const text = reportLines(report({ verdict: verdictOf(false) })).join('\n')

    expect(text).toMatch(/^lost +1$/m)
    expect(text).toContain('event "a" of topic "t", acknowledged at position 1, is missing on n1')
  })

  test('recovery is told by kind of fault and of whom it hit', () => {
    const faults = [
      fault({ firstAckMs: 100 }),
      fault({ firstAckMs: 300 }),
      fault({ firstAckMs: null }),
      fault({ hitLeader: false, firstAckMs: 5 }),
    ]

    expect([...recoveries(faults)]).toEqual([
      ['kill of a follower', { count: 1, min: 5, median: 5, max: 5 }],
      ['kill of the leader', { count: 2, min: 100, median: 200, max: 300 }],
    ])
  })
})

describe('page', () => {
  test('needs nothing from outside and says the verdict', () => {
    const page = htmlReport(report())

    expect(page).not.toMatch(/(src|href)=|@import|url\(|<script/i)
    expect(page).toContain('<span class="badge">clean</span>')
    expect(page).toContain('kill n1, the leader')
    expect(page.match(/class="plot"/g)).toHaveLength(3)
    expect(page).toContain('title="leader, term 1, 0:00 for 1.0 s"')
    expect(page).toMatch(/height:100.00%;[^>]+title="0:02: 12"/)
    expect(page).not.toContain('NaN')
  })

  test('shows what is wrong first, and as text whatever it contains', () => {
    const page = htmlReport(report({ crashes: ['<script>alert("x")</script>'] }))

    expect(page).toContain('<span class="badge bad">not clean</span>')
    expect(page).not.toContain('<script>')
    expect(page).toContain('&#60;script&#62;alert(&#34;x&#34;)')
  })

  test('a run that was ended at once is a page, too', () => {
    const page = htmlReport(
      report({ durationMs: 0, faults: [], seconds: [{ events: 0, gapMs: 0 }], verdict: null }),
    )

    expect(page).not.toMatch(/NaN|Infinity|undefined/)
  })
})
