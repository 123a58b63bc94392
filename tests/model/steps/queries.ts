// Steps that ask with the query language: by position and by time, for fields, for levels, and as a stream.

import { isDeepStrictEqual } from 'node:util'
import * as fc from 'fast-check'
import { plainFields, queries } from '../../plain-query.ts'
import { type Event, must } from '../model.ts'
import { plainEvent, timeOf } from '../scan.ts'
import {
  canLog,
  FRESH,
  follow,
  logs,
  mustEqualScan,
  optionsOf,
  readByPages,
  scan,
  time,
  waitForSummaries,
} from './search.ts'
import { type Kinds, kind, oneOf, pattern } from './step.ts'

const query = queries({
  texts: ['ERR', 'level', 'ОШИБКА', 'needle', '😀', '1>>', '500', 'http://H'],
  paths: ['http.status', 'ms', 'list', 'list.k', 'k', 'id', 'CAFÉ', 'café', 'n', 'mark', 'data.ms'],
  values: ['500', '5e2', '7', '900', '1', 'Needle', '9007199254740993', '😀', '-0.1', '<<1'],
  names: ['web-1', 'web', 'rare', 'common', 'a.x', 'a'],
})
const filters = {
  ...{ topic: fc.oneof(fc.constant('**'), pattern), query },
  ...{ contains: fc.constant([]), where: fc.constant([]) },
}
const DAY = { since: '2020-01-01T00:00:00Z', until: '2020-01-02T00:00:00Z' }

const isKept = ({ content }: Event): boolean => content === 'kept'

export const QUERY_STEPS: Kinds = {
  query: kind(
    {
      asked: fc.array(
        fc.record({
          ...filters,
          sort: oneOf('time', 'time', 'position'),
          order: oneOf('asc', 'desc'),
        }),
        { minLength: 4, maxLength: 4 },
      ),
      pageSize: oneOf(25, 1_000),
      waits: fc.boolean(),
    },
    async ({ asked, pageSize, waits }, model, world) => {
      if (waits) await waitForSummaries(model, world)
      for (const { sort, order, ...wanted } of asked) {
        const read = await readByPages(
          { ...optionsOf(wanted), ...FRESH, sort, order, pageSize },
          world,
        )
        if (order === 'desc') read.reverse()
        const ms = (event) => (sort === 'time' ? Date.parse(event.timestamp) : 0)
        const isInTime = read.every((event, i) => i === 0 || ms(read[i - 1]) <= ms(event))
        must(isInTime, 'all shards together are in the order of time', read)
        for (const [number, shard] of model.shards.entries()) {
          const own = read.filter(({ topic }) => model.homes(topic)[0] === number)
          const byPosition = own.toSorted((one, other) => one.position - other.position)
          const inOrder = byPosition.toSorted((one, other) => ms(one) - ms(other))
          must(isDeepStrictEqual(own, inOrder), 'ties go by position', own)
          mustEqualScan(byPosition, shard, wanted)
        }
      }
    },
  ),

  /** Only `logs` publishes events of that day. A doomed event may count or not. */
  countMatches: kind(filters, async (drawn, model, world) => {
    const wanted = { ...drawn, ...DAY }
    const options = { ...optionsOf(wanted), ...DAY, ...FRESH }
    const { matches, sampled, fields } = await world.sekali.fields({ ...options, limit: 100 })
    const { by_level } = await world.sekali.histogram({
      ...options,
      by: 'level',
      stepMs: 43_200_000,
    })
    const events = model.shards.flatMap((shard) => scan(shard, wanted))
    const isBetween = events.filter(isKept).length <= matches && matches <= events.length
    must(isBetween, 'the fields are those of all matches', { matches, of: events.length })
    if (!events.every(isKept)) return

    const levels = {}
    for (const event of events) {
      const level = plainEvent(event).level ?? 'none'
      levels[level] ??= [0, 0]
      levels[level][new Date(timeOf(event)).getUTCHours() < 12 ? 0 : 1] += 1
    }
    must(isDeepStrictEqual(by_level, levels), 'a histogram counts each level', { by_level, levels })
    // Each event has its own mark. Which of them come first depends on where the responses end.
    const cut = (all) =>
      all.map((one) => (one.values.length < 100 ? one : { ...one, values: null }))
    const expected = cut(plainFields(events.map(plainEvent)))
    const isSame = !sampled && isDeepStrictEqual(cut(fields), expected)
    must(isSame, 'the fields equal those of a plain scan', { fields, expected })

    const { groups } = await world.sekali.count({ ...options, by: 'source', of: 'n' })
    const counted = groups.map(({ value, count, without_number }) => [value, count, without_number])
    const scanned = [...Map.groupBy(events, ({ source }) => source)].map(([source, all]) => [
      source,
      all.length,
      all.filter(({ payload }) => JSON.parse(payload).n === undefined).length,
    ])
    const isEqual = isDeepStrictEqual(counted.sort(), scanned.sort())
    must(isEqual, 'a count by a field equals that of a plain scan', { counted, scanned })
  }),

  followQuery: kind(
    { ...filters, since: time, logs },
    ({ logs, ...wanted }, model, world) => follow(wanted, logs, model, world),
    canLog,
  ),
}
