// The explorer's search against a scripted log whose pages are short, which grows between any two requests,
// and which fails on demand. Time passes only when the search sleeps.

import { setImmediate as turn } from 'node:timers/promises'
import { expect, onTestFinished, test } from 'vitest'
import { cursorText, readCursor } from '../../../../../client/contract/query/time-cursor.mjs'
import { AskError } from '../../../../../node/capabilities/page/common/ask.mjs'
import { Listing } from '../../../../../node/capabilities/page/explorer/listing.mjs'
import { progressOf } from '../../../../../node/capabilities/page/explorer/progress.mjs'
import { readQuery } from '../../../../../node/capabilities/page/explorer/query.mjs'
import { Search } from '../../../../../node/capabilities/page/explorer/search.mjs'

const NOW_MS = Date.parse('2026-01-31T12:00:00Z')
const TIMESTAMP = '2026-01-31T11:59:00Z'
const POSITIONS_A_PAGE = 70

/** Every second position matches. All have the same time, unless `times` has another. */
function respond(url: URL, last: number, times: Record<number, string>) {
  const given = Object.fromEntries(url.searchParams)
  const fields = [{ name: 'ms', count: 1, values: [] }]
  if (url.pathname === '/fields') return { matches: 1, sampled: false, fields, next: null }
  const eventAt = (position: number) => ({ position, timestamp: times[position] ?? TIMESTAMP })
  const isLive = given.wait !== undefined
  const isByTime = given.sort === 'time'
  const from = Number(
    (isByTime && given.after ? readCursor(given.after)!.after!.position : given.after) ?? last + 1,
  )
  const reach = isLive ? last - from : Math.min(POSITIONS_A_PAGE, from - 1)
  const read = Array.from({ length: reach }, (_, step) =>
    isLive ? from + 1 + step : from - 1 - step,
  )
  const found = read.filter((position) => position % 2 === 0).slice(0, Number(given.limit ?? last))
  const reached = (found.length === Number(given.limit) ? found.at(-1) : read.at(-1)) ?? from
  const cursor = isByTime ? cursorText({ after: eventAt(reached) }) : String(reached)
  const next = !isLive && reached <= 1 ? null : cursor
  if (url.pathname === '/events') return { events: found.map(eventAt), next }
  const histogram = {
    since: given.since,
    step_ms: Number(given.step),
    counts: [],
    last_position: last,
  }
  if (given.since! > TIMESTAMP) return { ...histogram, by_level: {}, next: null }
  return { ...histogram, by_level: { none: [...Array(59).fill(0), found.length] }, next }
}

function start(address: string, last: number) {
  const log = {
    last,
    growth: 0,
    nowMs: NOW_MS,
    times: {} as Record<number, string>,
    history: null as string | null,
    /** How far other nodes are behind the one that counts the total, unless they are asked to wait. */
    lag: 0,
    /** As a node of 0.8 does, also in a count. */
    refusesAhead: false,
    eventSize: 100,
    failures: [] as AskError[],
    requests: 0,
    limits: [] as number[],
    msPerEvent: 0,
    sleptMs: [] as number[],
    isHeld: false,
    isOutdated: false,
    shownErrors: [] as (string | undefined)[],
  }
  const search = new Search(readQuery(address), {
    get: async (path) => {
      await turn()
      log.requests += 1
      log.last += log.growth
      const failure = log.failures.shift()
      if (failure !== undefined) throw failure
      const url = new URL(path, 'http://n1.test')
      const applied = url.searchParams.get('by') === 'level' ? log.last : log.last - log.lag
      const known = Math.max(applied, Number(url.searchParams.get('min_position')))
      if (log.refusesAhead && Number(url.searchParams.get('after')) > known)
        throw new AskError('Ahead.', new Response(null, { status: 409 }), {
          code: 'position_ahead',
        })
      const body = respond(url, known, log.times)
      log.limits.push(Number(url.searchParams.get('limit')))
      log.nowMs += (body.events?.length ?? 0) * log.msPerEvent
      return { body, size: (body.events?.length ?? 0) * log.eventSize, history: log.history }
    },
    sleep: async (ms, signal) => {
      log.sleptMs.push(ms)
      await turn()
      signal.throwIfAborted()
    },
    nowMs: () => log.nowMs,
    isHeld: () => log.isHeld,
    changed: () => {
      log.shownErrors.push(search.error?.message)
    },
    outdated: () => {
      log.isOutdated = true
    },
  })
  onTestFinished(() => search.stop())
  return { log, search }
}

const positions = ({ listing }: Search) => listing.rows.map(({ event }) => event.position)
const total = ({ tally }: Search) => tally?.total
const evens = (newest: number, length: number) =>
  Array.from({ length }, (_, place) => newest - 2 * place)
const refusal = (status: number, headers = {}) =>
  new AskError(`status ${status}`, new Response(null, { status, headers }))

async function until(holds: () => boolean): Promise<void> {
  while (!holds()) await turn()
}

test('rows and counts cover the same positions, although the log grows', async () => {
  const { log, search } = start('', 490)
  log.growth = 10

  await search.resume()
  const first = positions(search)
  await search.more()
  await search.more()

  expect(first).toEqual(evens(500, 100))
  expect([positions(search), search.listing.isComplete, total(search)]).toEqual([
    evens(500, 250),
    true,
    250,
  ])
  expect(progressOf(search).text).toBe('Searched 500 positions in 0 ms.')
})

test('rows are complete, although another node lists them and lags', async () => {
  const { log, search } = start('', 20)
  log.lag = 5

  await search.resume()

  expect([positions(search), total(search)]).toEqual([evens(20, 10), 10])
})

test('a stopped search says how far it came, and goes on without counting twice', async () => {
  const { log, search } = start('', 7_000)

  const running = search.resume()
  await until(() => search.countedTo < 3_550)
  search.stop()
  await running
  const [stopped, requests] = [progressOf(search).text, log.requests]
  await search.resume()

  expect(stopped).toBe('Stopped after 49 % of 7,000 positions, back to 3,501.')
  expect(requests).toBeLessThan(60)
  expect(total(search)).toBe(3_500)
})

test('live mode adds each new event once, to rows and counts, and waits while it is held', async () => {
  const { log, search } = start('?live=1', 100)
  log.growth = 6

  void search.resume()
  await until(() => log.last > 400)
  log.isHeld = true
  const [held, sleeps] = [positions(search), log.sleptMs.length]
  await until(() => log.sleptMs.length > sleeps + 5)
  expect(positions(search)).toEqual(held)
  Object.assign(log, { isHeld: false, growth: 0, last: 2_100 })
  await until(() => positions(search)[0] === 2_100)

  expect([positions(search), total(search)]).toEqual([evens(2_100, 1_000), 1_050])
  expect([search.listing.isComplete, log.isOutdated]).toEqual([false, false])
})

test('live mode puts a late event in its place, and only counts one that is older than all rows', async () => {
  const { log, search } = start('?live=1', 400)
  void search.resume()
  await until(() => log.sleptMs.length > 0)

  log.times = {
    402: '2026-01-31T11:59:30.0002Z',
    404: '2026-01-31T11:59:30.0001Z',
    406: '2026-01-31T11:30:00Z',
    408: '2026-01-31T18:59:10+07:00',
  }
  log.last = 408
  await until(() => total(search) === 204)

  expect(positions(search)).toEqual([402, 404, 408, ...evens(400, 100)])
})

test.each([
  ['a burst', { last: 9_000 }],
  ['an outage', { failures: [new AskError('away')] }],
  ['a restore whose outage it has missed', { last: 20, history: 'restored' }],
])('after %s, live mode asks for a new search rather than leave a gap', async (_, change) => {
  const { log, search } = start('?live=1', 10)

  const running = search.resume()
  await until(() => log.sleptMs.length > 0)
  Object.assign(log, change)
  await running

  expect([log.isOutdated, positions(search)]).toEqual([true, evens(10, 5)])
})

test('large events end a page early, and the newest make room for older ones', async () => {
  const { log, search } = start('', 1_000)
  log.eventSize = 2 ** 19

  await search.resume()
  const first = search.listing.rows.length
  await search.more()

  expect([first, search.listing.dropped, positions(search)]).toEqual([35, 6, evens(988, 64)])
})

test('429 is retried after the time that the node names, and 403 ends the search', async () => {
  const { log, search } = start('', 10)

  log.failures = [refusal(429, { 'retry-after': '7' })]
  await search.resume()
  expect([log.sleptMs, search.error, total(search)]).toEqual([[7_000], null, 5])

  const refused = start('', 10)
  refused.log.failures = [refusal(403)]
  await refused.search.resume()
  expect([refused.log.requests, refused.search.error?.status]).toEqual([1, 403])
})

test('groups add up to the total, although another node counts them and lags', async () => {
  const { log, search } = start('?by=host', 20)
  log.lag = 5

  await search.resume()

  expect([search.split?.result?.groups[0]?.count, total(search)]).toEqual([10, 10])
})

test('an idle node of 0.8 counts the groups too', async () => {
  const { log, search } = start('?by=host', 20)
  log.refusesAhead = true

  await search.resume()

  expect([search.error, search.split?.result?.groups[0]?.count]).toEqual([null, 10])
})

test('groups add up to the total, although the log grows', async () => {
  const { log, search } = start('?by=host', 10)
  log.growth = 10

  await search.resume()

  expect([search.split?.result?.groups[0]?.count, total(search)]).toEqual([10, 10])
})

test('groups add up to the total when live mode ends between two of their counts', async () => {
  const { log, search } = start('?by=host&live', 20)
  const grouped = () => search.split?.result?.groups[0]?.count
  void search.resume()
  await until(() => search.isSettled)
  log.last = 22
  await until(() => grouped() === 11)
  log.last = 24
  await until(() => total(search) === 12)

  log.last = 40
  search.view({ ...search.query, live: false })
  await until(() => !search.isRunning)

  expect([grouped(), total(search)]).toEqual([12, 12])
})

test.each([120, 1_500])(
  'live mode lists a current event above %i from the future, and Older misses none',
  (ahead) => {
    const rowAt = (position: number, timestamp: string) => ({
      event: { position, topic: 't', event_id: `${position}`, timestamp, received_at: TIMESTAMP },
      size: 1,
    })
    const future = Array.from({ length: ahead }, (_, place) =>
      rowAt(ahead - place, '2026-01-31T19:00:00Z'),
    )
    const current = rowAt(ahead + 1, '2026-01-31T11:59:01Z')
    const all = [...future, current]
    const listing = new Listing('desc')
    const seen = new Set<number>()
    const listed = () => listing.rows.map(({ event }) => event.position)
    listing.addPage(future.slice(-100), 'more', ahead)
    listing.addNew(future.slice(0, -100))

    listing.addNew([current])

    expect(listed()[0]).toBe(ahead + 1)
    for (listing.wantMore(); !listing.isComplete; listing.wantMore()) {
      for (const position of listed()) seen.add(position)
      const after = readCursor(listing.page.after!)!.after!.position
      const page = all
        .slice(all.findIndex(({ event }) => event.position === after) + 1)
        .slice(0, 100)
      const next = page.length < 100 ? null : cursorText({ after: page.at(-1)!.event })
      listing.addPage(page, next, ahead + 1)
    }
    expect(new Set(listed()).size).toBe(listed().length)
    expect(seen.union(new Set(listed())).size).toBe(ahead + 1)
  },
)

test('in live mode, events leave the groups with the range, although none arrives', async () => {
  const { log, search } = start('?by=host&live', 20)
  void search.resume()
  await until(() => search.isSettled)

  log.nowMs += 3_600_000
  const polls = log.sleptMs.length
  await until(() => log.sleptMs.length > polls + 1)

  expect([search.split?.result?.groups, total(search)]).toEqual([[], 0])
})

async function download(search: Search) {
  const { signal } = new AbortController()
  await search.untilPinned(signal)
  return Array.fromAsync(search.matches(signal))
}

test('there is no download before the search knows its range', async () => {
  const { search } = start('?until=2026-01-01T00:00:00Z', 20)

  await expect(download(search)).rejects.toThrow('no results yet')
})

test('a download waits for the first results and for the fields', async () => {
  const { search } = start('', 20)
  const { signal } = new AbortController()

  void search.resume()
  const names = search.untilPinned(signal).then(() => search.fieldNames(signal))

  expect((await download(search)).flat()).toHaveLength(10)
  expect(await names).toEqual(['ms'])
})

test('the outage that a download meets is shown until the download goes on', async () => {
  const { log, search } = start('', 20)
  await search.resume()
  Object.assign(log, { failures: [new AskError('away')], shownErrors: [] })

  await download(search)

  expect(log.shownErrors).toEqual(['away', undefined])
})

test('a restore fails a download, which begins no search', async () => {
  const { log, search } = start('', 20)
  await search.resume()
  log.history = 'restored'

  await expect(download(search)).rejects.toThrow('restored meanwhile')
  expect(log.isOutdated).toBe(false)
})

test.each([
  [0, [100, 1_000]],
  [50, [100, 200]],
])(
  'the pages of a download fit a link that takes %i ms for an event',
  async (msPerEvent, limits) => {
    const { log, search } = start('', 140)
    await search.resume()
    Object.assign(log, { msPerEvent, limits: [] })

    expect((await download(search)).flat()).toHaveLength(70)
    expect(log.limits).toEqual(limits)
  },
)
