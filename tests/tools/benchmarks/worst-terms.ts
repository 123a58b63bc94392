// Prints the CPU time of one term over one event of 1 MB that is built against it: the longest piece of a
// search that cannot pause. An argument chooses the cases whose names contain it.

import { REQUEST_LIMITS } from '../../../client/contract/api/limits.ts'
import { KEYS } from '../../../client/contract/logs/log-record.mjs'
import { parseQuery } from '../../../client/contract/query/query.mjs'
import { readPublish } from '../../../node/front/ingest/read-publish.ts'
import { EventCursor } from '../../../node/machine/formats/command.ts'
import { FieldCounts } from '../../../node/machine/queries/field-counts.ts'
import { EventFilter } from '../../../node/machine/search/event-filter.ts'

const BYTES = REQUEST_LIMITS.eventBytesMax - 2_000
const RUNS = 3

const many = (unit: string): string => unit.repeat(BYTES / Buffer.byteLength(unit))
const text = (unit: string): string => `"a":"${many(unit)}"`
const array = (value: string): string => `"a":[${many(`${value},`)}${value}]`
const members = (member: string): string => many(`${member},`) + member
const listOf = (length: number, item: (place: number) => string): string[] =>
  Array.from({ length }, (_, place) => item(place))
const tree = (depth: number): string =>
  KEYS.level
    .slice(-15)
    .map((key) => `"${key}":${depth === 1 ? 1 : `{${tree(depth - 1)}}`}`)
    .join()

const CASES: Record<string, [query: string, members: string]> = {
  'plain text': ['absent', text('Some words ')],
  'a run, short text': ['aaaaab', text('a')],
  'a run, longer text': [`${'a'.repeat(46)}ba`, text('a')],
  'a run, longest text': [`${'a'.repeat(600)}b${'a'.repeat(300)}`, text('a')],
  'folding, many values': ['ö', array('"É"')],
  'folding, sigma': ['ö', text('aΣ ')],
  'folding, dotted I': ['ö', text('İa')],
  'folding, all letters': [
    'ö',
    `"a":"${listOf(250_000, (place) => String.fromCodePoint(128 + place).toWellFormed()).join('')}"`,
  ],
  'escapes in a text': ['ö', text('\\u00c9a')],
  'escapes in values': ['a:x*', array('"\\u00c9"')],
  'escapes in keys': ['a:x', members('"\\u0064":{}')],
  'colour codes': ['absent', text('\\u001b[1mé')],
  'printed, many values': ['*:"a[1]=a"', array('1')],
  'printed, many objects': ['*:"d.d[1]"', members('"d":{}')],
  'a copy of many lines': ['key', `"line":"key=1 b=2${'\\n'.repeat(130_000)}","key":1,"b":2`],
  'a copy of many pairs': ['key', `"line":"key=1 ${'b= '.repeat(87_000)}","key":1,"b":2`],
  'many objects': ['a:x', members('"d":{}')],
  'many values, prefix': ['a:2*', array('1')],
  'many values, equal': ['a:2', array('1')],
  'many values, equal token': ['a:1e4294967296', array('1')],
  'many values, equal token and rank': ['a:1e4294967796', array('1e500')],
  'many values, huge exponents': [`a:1e${10n ** 23n + 2n ** 32n}`, array(`1e${10n ** 23n}`)],
  'many values of two digits': ['a:>20', array('11')],
  'many values, greater': ['a:>2', array('1')],
  'many fractions': ['a:>2', array('1.5')],
  'many near fractions': ['a:>1.000000000002', array('1.000000000001')],
  'one long number': ['a:1.000000000001', `"a":1.000000000001${many('0')}`],
  'a deep path': [
    `${'data.'.repeat(25)}a:2`,
    `${'"data":{'.repeat(25)}${array('1')}${'}'.repeat(25)}`,
  ],
  'nested arrays': ['a.a:2', array('[[[[[[{}]]]]]]')],
  'level, one key often': ['level:error', members('"@l":1')],
  'level, many objects': ['level:error', members('"@l":{}')],
  'level, escaped keys': ['level:error', members('"\\n":1')],
  'level, a tree of keys': ['level:error', tree(4)],
  'host, one key often': ['host:x', members('"host":"é"')],
  'host, long': ['host:>1', `"host":"${many('é')}"`],
  '/fields, many values': ['', array('1')],
  '/fields, many names': ['', `"${'a'.repeat(240)}":{${listOf(5_000, (place) => `"${place}":1`)}}`],
}

/** Its last member has an escape, so that no quick search rules it out. */
function eventOf(content: string): EventCursor {
  const body = Buffer.from(`{"topic":"t","event_id":"1","payload":{${content},"z":"\\u0001"}}`)
  const { bytes } = readPublish(body, { format: 'json', limits: REQUEST_LIMITS, receivedAtMs: 0 })
  const event = new EventCursor(bytes, 0, 1)
  event.next()
  return event
}

function cpuMsOf(query: string, event: EventCursor): number {
  const start = process.threadCpuUsage()
  if (query === '') {
    // One piece of field-sample.ts has less than two events of the longest size.
    new FieldCounts().add(event.copy(32 * 1024))
  } else {
    const filter = new EventFilter({ query: parseQuery(query) })
    filter.begin(event.bytes, 0)
    filter.matches(event, 1)
  }
  const { user, system } = process.threadCpuUsage(start)
  return (user + system) / 1_000
}

for (const [name, [query, content]] of Object.entries(CASES)) {
  if (!name.includes(process.argv[2] ?? '')) continue
  const event = eventOf(content)
  const times = listOf(RUNS, () => cpuMsOf(query, event).toFixed(0).padStart(5))
  console.log(`${name.padEnd(34)}${times.join('')} ms`)
}
