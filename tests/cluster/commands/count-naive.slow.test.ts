// count() equals a naive reading of the events: over two shards, many pages, columns and rows, erasures and rights.

import { expect, onTestFinished, test, vi } from 'vitest'
import { readClients } from '../../../client/contract/files/clients-file.ts'
import { patternOf } from '../../../client/contract/query/patterns.mjs'
import { Sekali } from '../../../client/sekali.ts'
import { hashToken } from '../../../node/front/access/access.ts'
import { purge } from '../../node/capabilities/retention/tools.ts'
import fc from '../../properties.ts'
import { volume } from '../../volume.ts'
import { servedNode } from './served-node.ts'

const MINUTE_MS = 60_000
const at = (minute) => new Date(Date.UTC(2025, 0, 1, 0, minute)).toISOString()
const oneOf = fc.constantFrom
const some = (fields) => fc.record(fields, { requiredKeys: [] })

const fields = some({
  path: oneOf(
    '/orders/17',
    '/orders/18',
    '/cart',
    '',
    'é"\n',
    7,
    '7',
    true,
    ['/a/1', '/a/2', '/a/1'],
    {},
  ),
  ms: fc.oneof(
    fc.nat(5_000),
    fc.double({ min: -1e9, max: 1e9, noNaN: true }).map((ms) => +ms.toFixed(4) + 0),
    oneOf('12.5', 'slow', null, [3, 4]),
  ),
})
const drawnEvent = fc.record({
  topic: oneOf('shop.web', 'shop.web', 'shop.secret', 'mail.web', 'mail.secret'),
  minute: fc.nat(59),
  fields,
  isNested: fc.boolean(),
  record: some({
    level: oneOf('info', 'error'),
    msg: oneOf('order 17 failed', 'order 18 failed', 'saved for user=ana', 'took 3 ms\nmore'),
    exc_type: oneOf('KeyError', 'S3Error'),
  }),
})
const drawnQuery = fc.record({
  topic: oneOf('*.web', '*.web', '**', 'shop.**'),
  q: oneOf(undefined, 'level:error'),
  by: oneOf(undefined, 'path', 'path', 'message', 'level', 'topic'),
  of: oneOf(undefined, 'ms', 'ms'),
  mask: fc.boolean(),
  range: fc.option(fc.record({ from: fc.nat(40), minutes: oneOf(1, 20), step: oneOf(1, 7, 60) })),
})

function valuesOf({ topic, fields, record }, { by, mask }) {
  const found = { topic, path: fields.path, level: record.level, message: record.msg }[by]
  const texts = [found ?? []]
    .flat()
    .filter((one) => typeof one !== 'object')
    .map(String)
  const masked = (text) => patternOf(text, by === 'message' ? record.exc_type : undefined)
  return texts.length === 0 ? [null] : mask ? texts.map(masked) : texts
}

function expectNumbers(counted, events, { of }) {
  expect(counted.count).toBe(events.length)
  if (of === undefined) return
  const numbers = events
    .flatMap(({ fields }) => [fields.ms].flat().map(Number.parseFloat))
    .filter(Number.isFinite)
    .sort((a, b) => a - b)
  const without_number = events.filter(({ fields }) =>
    Number.isNaN(Number.parseFloat(fields.ms)),
  ).length
  expect(counted).toMatchObject({
    without_number,
    min: numbers[0] ?? null,
    max: numbers.at(-1) ?? null,
  })
  expect(counted.sum).toBeCloseTo(
    numbers.reduce((sum, one) => sum + one, 0),
    1,
  )
  for (const percent of numbers.length > 0 ? [50, 95, 99] : []) {
    const exact = numbers[Math.ceil((percent * numbers.length) / 100) - 1]
    expect(Math.abs(counted[`p${percent}`] - exact)).toBeLessThanOrEqual(Math.abs(exact) / 100)
  }
}

async function compare(sekali, events, { range, ...drawn }) {
  const query = { ...drawn, mask: drawn.mask && drawn.by !== undefined }
  const { from = 0, minutes = 60, step } = range ?? {}
  const filters = {
    topic: query.topic,
    q: query.q,
    ...(range && { since: at(from), until: at(from + minutes) }),
  }
  const within = (some, first, length) =>
    some.filter(({ minute }) => minute >= first && minute < first + length)
  const having = (some, value) => some.filter((event) => valuesOf(event, query).includes(value))
  const always = events.filter(
    ({ topic, record }) =>
      topic.includes(query.topic.replaceAll('*', '')) && (!query.q || record.level === 'error'),
  )
  const matches = within(always, from, minutes)

  const { count, cut, groups } = await sekali.count({
    ...query,
    ...filters,
    stepMs: step && step * MINUTE_MS,
  })

  expect({ count, cut }).toEqual({ count: matches.length, cut: false })
  const values = new Set(matches.flatMap((event) => valuesOf(event, query)))
  expect(groups.map(({ value }) => value).sort()).toEqual([...values].sort())
  for (const group of groups) {
    const own = having(matches, group.value)
    expectNumbers(group, own, query)
    for (let place = 0; place * step < minutes; place += 1)
      expectNumbers(group.intervals[place], within(own, from + place * step, step), query)
    if (!query.mask || group.value === null) continue
    if (range)
      expect(group.new).toBe(
        having(within(always, from - minutes, minutes), group.value).length === 0,
      )
    expect((await sekali.count({ ...filters, pattern: `${query.by}:${group.value}` })).count).toBe(
      own.length,
    )
  }
}

function clientOf(options) {
  const sekali = new Sekali(options)
  onTestFinished(() => sekali.close())
  return sekali
}

/** Each step of a search is short and takes a page's whole time, so a result has many pages. */
async function slowShard(number) {
  const node = await servedNode({ shard: { number, of: 2, places: { shop: 0, mail: 1 } } })
  const scan = node.machine.scan.bind(node.machine)
  const scans = vi.spyOn(node.machine, 'scan').mockImplementation((query, visitor) => {
    node.clock.advance(1_000)
    return scan({ ...query, scanMax: 300 }, visitor)
  })
  return { ...node, scans }
}

test('groups, sums, percentiles and patterns equal a naive reading', {
  timeout: 600_000,
}, async () => {
  const nodes = [await slowShard(0), await slowShard(1)]
  const shards = nodes.map(({ url }) => [url])
  const rights = {
    all: { publish: ['**'], read: ['**'], may: ['forget'] },
    web: { read: ['*.web'] },
  }
  const clients = Object.entries(rights).map(([name, own]) => ({
    name,
    tokens: [{ sha256: hashToken(name) }],
    ...own,
  }))
  for (const { api } of nodes) api.access.replace(readClients(JSON.stringify({ clients })))
  const [all, web] = ['all', 'web'].map((token) => clientOf({ shards, token }))
  const drawn = await fc.sample(drawnEvent, { numRuns: 6_400 })
  let events = drawn.map((event, id) => ({ ...event, event_id: `${id}` }))
  const buildColumns = async () => {
    for (const { machine } of nodes) {
      while (await machine.maintenance.pack());
      expect(machine.summaries().built).toBeGreaterThan(1)
    }
  }
  const check = () =>
    fc.assert(
      fc.property(drawnQuery, (query) =>
        compare(query.topic === '*.web' ? web : all, events, query),
      ),
      { numRuns: volume(10, 300) },
    )

  await Promise.all(
    events.map(({ topic, event_id, minute, fields, isNested, record }) =>
      all.publish({
        topic,
        event_id,
        timestamp: at(minute),
        payload: { ...record, ...(isNested ? { attributes: fields } : fields) },
      }),
    ),
  )
  await buildColumns()
  await check()

  const erased = events.filter((_, place) => place % 17 === 0)
  await all.retention.forget({ ids: erased.map(({ topic, event_id }) => ({ topic, event_id })) })
  await all.retention.forget({ topic: 'shop.secret' })
  events = events.filter((event) => event.topic !== 'shop.secret' && !erased.includes(event))
  await check()

  for (const node of nodes) await purge(node)
  await buildColumns()
  await check()

  await expect(web.count({ by: 'topic' })).rejects.toMatchObject({ code: 'forbidden' })
  const pages = nodes.flatMap(({ scans }) => scans.mock.settledResults)
  expect(pages.filter(({ value }) => value !== null).length).toBeGreaterThan(50)
})
