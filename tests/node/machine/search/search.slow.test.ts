// For any history and any query, a search returns what a plain scan returns.

import { expect, test } from 'vitest'
import { asPlainText, parseQuery } from '../../../../client/contract/query/query.mjs'
import { readCursor } from '../../../../client/contract/query/time-cursor.mjs'
import { Counting } from '../../../../node/capabilities/events/search/counting.ts'
import { FieldSample } from '../../../../node/capabilities/events/search/field-sample.ts'
import { TimePage } from '../../../../node/capabilities/events/search/time-page.ts'
import { readPublish } from '../../../../node/front/ingest/read-publish.ts'
import { encodeCommand } from '../../../../node/machine/formats/command.ts'
import { eventJson } from '../../../../node/machine/formats/event-json.ts'
import { Anchors, demandOf } from '../../../../node/machine/search/anchors.ts'
import { EventFilter } from '../../../../node/machine/search/event-filter.ts'
import { Needle } from '../../../../node/machine/search/needle.ts'
import { EventRanges, meets } from '../../../../node/machine/search/number-bounds.ts'
import { plainFields, queries as plainQueries, queryText } from '../../../plain-query.ts'
import fc from '../../../properties.ts'
import { volume } from '../../../volume.ts'
import { storedSegments, wrongSegments } from '../columns/wrong-segments.ts'
import { ForgettingNode } from '../events/forgetting-node.ts'
import { TERM } from '../events/logs.ts'
import { plainEvent, plainMatch } from './plain-scan.ts'

const OPTIONS = { blockPositions: 2, spanBlocks: 10, purgeStepEvents: 32 }
const LIMITS = { batchEventsMax: 100, eventBytesMax: 100_000, bodyBytesMax: 1_000_000 }
const TOPICS = ['a', 'a.b', 'a/c', '/a/b', 'x.b', 'é.b']
const KEYS = ['k', 'K', 'n', 'k.n', 'n.', '', 'é', 'q"', 'data', 'level', 'host']
const TEXTS = [
  'warn',
  'ERROR',
  'req-0A1b2c3d4e5f6',
  '',
  'Ab',
  'ab/c',
  'a"b\\',
  'x\nname',
  'É😀',
  'é',
  '1',
  '1.0',
  'true',
  'k:n',
  '{"k":1}',
  '\u0001',
  'E\x1b[31mRR\x1b[0mOR',
]
const LITERALS = [
  ...[
    '1',
    '1.0',
    '10e-1',
    '0',
    '-0.0',
    '-1',
    '100',
    '1E+2',
    '0.010',
    '1e-2',
    'true',
    'null',
    'false',
  ],
  ...['820982911946154509', '820982911946154500', '8.20982911946154509e17'],
]

const unit = (text: string, i: number) => text.charCodeAt(i).toString(16).padStart(4, '0')
const SPELLINGS = [
  (text: string) => JSON.stringify(text),
  (text: string) => JSON.stringify(text).replaceAll('/', '\\/'),
  (text: string) =>
    `"${Array.from({ length: text.length }, (_, i) => `\\u${unit(text, i).toUpperCase()}`).join('')}"`,
  (text: string) =>
    JSON.stringify(text).replace(/(?<!\\u001)[bB\u0080-\uffff]/g, (one) => `\\u${unit(one, 0)}`),
]
const spelling = fc.constantFrom(...SPELLINGS)
const space = fc.constantFrom('', '', ' ', '\n\t')

const { object: payload } = fc.letrec((tie) => ({
  value: fc.oneof(
    { maxDepth: 3 },
    fc.tuple(spelling, fc.constantFrom(...TEXTS)).map(([spell, text]) => spell(text)),
    fc.constantFrom(...LITERALS),
    tie('object'),
    fc.array(tie('value'), { maxLength: 2 }).map((items) => `[${items}]`),
  ),
  object: fc
    .uniqueArray(fc.tuple(fc.constantFrom(...KEYS), spelling, tie('value'), space), {
      maxLength: 3,
      selector: ([key]) => key,
    })
    .map(
      (all) => `{${all.map(([key, spell, value, _]) => `${_}${spell(key)}${_}:${_}${value}${_}`)}}`,
    ),
}))

const second = fc.integer({ min: 0, max: 20 }).map((seconds) => 1_000 * seconds)
const event = fc.record({
  topic: fc.constantFrom(...TOPICS),
  source: fc.constantFrom('', 's', 't', 'Ab'),
  atMs: second,
  payload: fc.oneof(
    { weight: 8, arbitrary: payload },
    // GET /fields lists no long values.
    payload
      .filter(({ length }) => length < 60)
      .map((json) => `{"body":${JSON.stringify(json)},"fields":${json}}`),
  ),
})
const topic = fc.constantFrom(...TOPICS, 'a.*', '*.b', '**', 'a.**', '/a/>', '*')
const pick = fc.nat()

const step = fc.oneof(
  {
    weight: 6,
    arbitrary: fc.record({ publish: fc.array(event, { minLength: 1, maxLength: 11 }) }),
  },
  fc.record({ damage: pick }),
  { weight: 6, arbitrary: fc.record({ pack: fc.integer({ min: 1, max: 4 }) }) },
  { weight: 2, arbitrary: fc.record({ purge: fc.integer({ min: 1, max: 12 }) }) },
  fc.record({ erase: topic, pick }),
  fc.record({ eraseOne: pick }),
  fc.record({ expire: topic, pick }),
  fc.record({ checkpoint: fc.constant(true) }),
  fc.record({ powerCut: fc.array(fc.boolean(), { minLength: 1, maxLength: 4 }) }),
  fc.record({ failOver: fc.constant(true) }),
)

const optional = (arbitrary) => fc.oneof(fc.constant(undefined), fc.constant(undefined), arbitrary)
const part = fc
  .tuple(
    fc.constantFrom(...TEXTS, ...KEYS, ...LITERALS, 'aB', 'nam', '","', ':', '\\n', 'u00'),
    pick,
  )
  .map(([text, from]) => [...text].slice(from % 3).join('') || 'k')
const where = fc
  .tuple(
    fc.array(fc.constantFrom(...KEYS), { minLength: 1, maxLength: 2 }),
    fc.constantFrom(...TEXTS, ...LITERALS),
  )
  .map(([keys, value]) => `${keys.join('.') || 'k'}:${value}`)
const query = fc.record({
  topic: optional(topic),
  source: optional(fc.constantFrom('', 's', 'ab')),
  sinceMs: optional(second),
  untilMs: optional(second),
  contains: optional(fc.array(part, { minLength: 1, maxLength: 2 })),
  where: optional(fc.array(where, { minLength: 1, maxLength: 1 })),
  q: fc.constant(undefined),
  sort: fc.constantFrom('position', 'time'),
  order: fc.constantFrom('asc', 'desc'),
  limit: fc.integer({ min: 1, max: 30 }),
  scanMax: fc.integer({ min: 1, max: 40 }),
})

const q = plainQueries({
  texts: [...TEXTS, ...LITERALS, 'é😀', 'É', 'aB', 'k'],
  paths: [...KEYS, 'k.k', 'data.k', 'n.k'],
  values: [...TEXTS, ...LITERALS, 'a'],
  names: [...TOPICS, 's', 'Ab', 'é', ''],
})
const languageQuery = fc.tuple(query, q).map(([others, q]) => ({
  ...others,
  q,
  source: undefined,
  contains: undefined,
  where: undefined,
}))

/** Two replicas. The second lags, and catches up by a snapshot when it takes over. */
class History {
  node!: ForgettingNode
  #other!: ForgettingNode
  #checkpoint = null
  #ids = 0

  async open() {
    this.node = await ForgettingNode.open(undefined, null, [], OPTIONS)
    this.#other = await ForgettingNode.open(undefined, null, [], OPTIONS)
    await this.node.raise()
  }

  async take(step) {
    const { node } = this
    const { machine } = node
    const to = step.pick % (machine.stats().lastPosition + 1)
    if (step.publish) await this.#publish(step.publish)
    if ('damage' in step) await this.#losePart(step.damage)
    for (let i = 0; i < step.pack; i++) await machine.maintenance.pack()
    for (let i = 0; i < step.purge; i++) {
      if ((await machine.maintenance.purge()) === 'checkpoint')
        this.#checkpoint = await node.record()
    }
    if (step.erase && to > 0)
      await node.ask({ type: 'erase', erasure: { topic: step.erase, from: 0, to } })
    if (step.expire) await node.forgetIds(step.expire, to)
    if ('eraseOne' in step) await this.#eraseOne(step.eraseOne)
    if (step.checkpoint) this.#checkpoint = await node.record()
    if (step.powerCut) {
      const store = await node.store.crashed((batch) => step.powerCut[batch % step.powerCut.length])
      const index = this.#checkpoint?.index ?? 0
      this.node = await ForgettingNode.open(
        store,
        this.#checkpoint,
        node.log.slice(0, index),
        OPTIONS,
      )
      await this.node.apply(...node.log.slice(index))
    }
    if (step.failOver) {
      expect(await this.#other.installFrom(node, 2_000)).toBe(true)
      ;[this.node, this.#other] = [this.#other, node]
      this.#checkpoint = await this.node.record()
    }
  }

  async all() {
    return (await this.node.machine.page({ limit: 10_000, order: 'asc' })).events.map(plainEvent)
  }

  async #losePart(pick: number) {
    const parts = [...(await storedSegments(this.node.store, OPTIONS)).values()].flat()
    const batch = this.node.store.batch()
    if (parts.length > 0) batch.del(parts[pick % parts.length].key)
    await batch.write()
  }

  async #eraseOne(pick: number) {
    const all = await this.all()
    const { position, topic } = all[pick % all.length] ?? {}
    if (position)
      await this.node.ask({ type: 'erase', erasure: { events: [[position, 9, topic]] } })
  }

  #publish(events) {
    const texts = events.map(({ topic, source, atMs, payload }) => {
      const head = { topic, source, event_id: `${this.#ids++}`, timestamp: new Date(atMs) }
      return `${JSON.stringify(head).slice(0, -1)},"payload":${payload}}`
    })
    const options = { format: 'json', limits: LIMITS, receivedAtMs: 0 } as const
    const data = encodeCommand(
      [readPublish(Buffer.from(`[${texts}]`), options)],
      0,
      new Uint8Array(16),
    )
    const index = this.node.log.length + 1
    return this.node.apply({ index, term: TERM, proposal: null, type: 'normal', data })
  }
}

const positionsOf = (events): number[] => events.map((json) => JSON.parse(String(json)).position)

/** Steps are as short as the query says. */
function readerOf({ machine }: ForgettingNode, { scanMax }) {
  return {
    lastPosition: machine.stats().lastPosition,
    turns: { run: async (work) => work() },
    page: (query) => machine.page({ ...query, scanMax }),
    scan: (query, visitor) =>
      machine.scan({ ...query, scanMax: query.scanMax && scanMax }, visitor),
    timesIn: (from, to) => machine.timesIn(from, to),
  }
}

const filtersOf = (query) => ({ ...query, query: query.q && parseQuery(queryText(query.q)) })

async function search(node: ForgettingNode, query): Promise<number[]> {
  const found: number[] = []
  for (let after: number | string | null | undefined; after !== null;) {
    const wanted = { ...filtersOf(query), ...(query.text && { query: parseQuery(query.text) }) }
    const page =
      query.sort === 'time'
        ? await pageByTime(node, wanted, after)
        : await node.machine.page({ ...wanted, after })
    found.push(...positionsOf(page.events))
    after = page.next
  }
  return found
}

/** It runs out of time after a few steps, so that its cursor has to carry the scan. */
async function pageByTime(node: ForgettingNode, query, after) {
  const cursor = after === undefined ? { after: null } : readCursor(after)
  const page = new TimePage(readerOf(node, query), { ...query, cursor, render: eventJson })
  for (let steps = 0; steps <= query.limit % 3 && !page.isDone; steps++) await page.step()
  return page.result()
}

async function fieldsOf(node: ForgettingNode, query) {
  const sample = new FieldSample(readerOf(node, query), { ...filtersOf(query), limit: 100 })
  while (!sample.isDone) await sample.step()
  return sample.result()
}

/** By the second, the events with each value of the field `k`. */
async function countsOf(node: ForgettingNode, query) {
  const byK = { sinceMs: 0, stepMs: 1_000, intervals: 21, by: 'k' }
  const counting = new Counting(readerOf(node, query), filtersOf(query), byK, 1e9)
  while (!counting.isDone) await counting.step()
  return new Map(
    counting
      .result()
      .groups.toJSON()
      .groups.map(({ value, counts }) => [value, counts]),
  )
}

function plainCounts(events) {
  const counts = new Map()
  for (const { read, timestamp } of events) {
    const values = read.listed.filter(([name]) => name === 'k').map(([, value]) => value)
    for (const value of values.length === 0 ? [null] : new Set(values)) {
      if (!counts.has(value)) counts.set(value, new Array(21).fill(0))
      counts.get(value)[Date.parse(timestamp) / 1_000] += 1
    }
  }
  return counts
}

function sorted(events, { sort, order }): number[] {
  const ms = (event) => (sort === 'time' ? Date.parse(event.timestamp) : 0)
  const positions = events.toSorted((one, other) => ms(one) - ms(other)).map((one) => one.position)
  return order === 'desc' ? positions.reverse() : positions
}

/** Random queries seldom match, so each field of some stored event is asked for, too. */
const queriesFor = (event) => [
  ...event.read.listed.flatMap(([name, value]) => {
    if (name === 'level') return { q: { level: value, is: '' } }
    const isOwn = ['host', 'topic', 'source'].includes(name)
    return { q: { [isOwn ? 'name' : 'path']: name, test: { is: '=', value } } }
  }),
  ...event.fields.flatMap(([path, value]) =>
    path ? [{ where: [`${path}:${value.text ?? value}`] }] : [],
  ),
  ...event.texts.flatMap((text) =>
    text ? [{ contains: [text.toUpperCase().replace('É', 'é')] }] : [],
  ),
]

test('a search equals a plain scan, and columns are those of what their positions hold', async () => {
  const seen = { matches: 0, byLanguage: 0, summaries: 0 }
  const steps = fc.array(step, { minLength: 8, maxLength: 30 })
  const queries = fc.array(fc.oneof(query, languageQuery), { minLength: 16, maxLength: 16 })
  const property = fc.property(steps, queries, pick, async (steps, queries, pick) => {
    const history = new History()
    await history.open()
    for (const step of steps) await history.take(step)
    const all = await history.all()
    const sure = all.length === 0 ? [] : queriesFor(all[pick % all.length])
    const check = async () => {
      for (const query of [
        ...queries,
        ...sure.map((one) => ({ ...one, order: 'asc', limit: 99 })),
      ]) {
        const expected = all.filter((one) => plainMatch(one, query))
        const name = `${JSON.stringify(query)} ${query.q ? queryText(query.q) : ''}`
        expect(await search(history.node, query), name).toEqual(sorted(expected, query))
        seen[query.q ? 'byLanguage' : 'matches'] += expected.length
        expect(await countsOf(history.node, query), name).toEqual(plainCounts(expected))
        if (query.sort !== 'time') continue
        const fields = plainFields(expected.map(({ read }) => read))
        expect(await fieldsOf(history.node, query), name).toMatchObject({
          ...{ matches: expected.length, sampled: false, fields: fields.slice(0, 200) },
        })
      }
      for (const json of (await history.node.machine.page({ limit: 3, order: 'desc' })).events) {
        const pasted = { text: asPlainText(String(json)), limit: 999, order: 'asc' }
        expect(await search(history.node, pasted), String(json)).toContain(positionsOf([json])[0])
      }
    }
    await check()

    await history.node.purge()
    while (await history.node.machine.maintenance.pack());

    await check()
    expect(await wrongSegments(history.node.store, OPTIONS)).toEqual([])
    seen.summaries += history.node.machine.summaries().built
  })
  await fc.assert(property, { numRuns: Number(process.env.SEARCH_RUNS ?? volume(25, 60)) })

  expect(seen.matches).toBeGreaterThan(1_000)
  expect(seen.byLanguage).toBeGreaterThan(1_000)
  expect(seen.summaries).toBeGreaterThan(200)
}, 600_000)

test('a live filter equals a plain scan, and each match is within its bounds and has any choice of its anchors', async () => {
  let anchored = 0
  const events = fc.array(event, { minLength: 5, maxLength: 11 })
  const queries = fc.array(fc.oneof(query, languageQuery), { minLength: 16, maxLength: 16 })
  const property = fc.property(events, queries, async (publish, queries) => {
    const history = new History()
    await history.open()
    await history.take({ publish })
    const all = await history.all()
    const sure = all.slice(0, 3).flatMap(queriesFor)
    const looser = sure.flatMap(({ q }) => {
      if (q?.path === undefined) return []
      const tests = LITERALS.includes(q.test.value) && /\d/.test(q.test.value) ? ['>=', '<='] : []
      return [...tests, 'prefix', '*'].map((is) => ({ q: { ...q, test: { ...q.test, is } } }))
    })
    for (const query of [...queries, ...sure, ...looser]) {
      const filters = filtersOf(query)
      const [filter, anchors, demand] = [new EventFilter(filters), new Anchors(), demandOf(filters)]
      // Each time, other anchors are the rarest.
      const choices = Array.from({ length: 24 }, () => anchors.add(demand))
      const block = await history.node.machine.block(0, Infinity)
      for (const { cursor, position } of block.events()) {
        const name = `${JSON.stringify(query)} ${String(eventJson(cursor, position))}`
        const matches = plainMatch(all[position - 1], query)
        expect(filter.matchesAlone(cursor, position), name).toBe(matches)
        if (!matches) continue
        const [numbers, found] = [new EventRanges(cursor), anchors.in(cursor)]
        const missing = choices.filter(
          (sieve) =>
            (sieve.anchors?.some((one) => found.has(one)) === false &&
              !sieve.spans.some((span) => meets(numbers.at(span.path), span))) ||
            sieve.bounds?.(numbers, found) === false,
        )
        expect(missing, name).toEqual([])
        if (choices[0]!.anchors !== null) anchored += 1
      }
    }
  })
  await fc.assert(property, { numRuns: Number(process.env.SEARCH_RUNS ?? volume(25, 60)) })

  expect(anchored).toBeGreaterThan(300)
}, 600_000)

test('a text is found wherever it lies in a large group', () => {
  const needle = new Needle('TimeOut')
  for (let at = 65_520; at < 65_540; at++) {
    const group = Buffer.alloc(140_000, ' ')
    group.write('tIMEoUT', at)
    group.write('timeout', group.length - 7)
    needle.begin(group)

    const spans = [
      [0, at],
      [at, at + 7],
      [at + 7, 139_000],
      [139_000, 140_000],
    ] as const
    expect(spans.map(([from, to]) => needle.mayBeIn(from, to))).toEqual([false, true, false, true])
  }
})
