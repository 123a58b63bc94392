// The syntax of other log tools works, or gets a note.

import { expect, test } from 'vitest'
import { notesAbout } from '../../../../client/contract/query/query-notes.mjs'

test.each([
  ['in capitals', ['a or b', 'a and b', 'not a', 'a && b', 'a||b']],
  [
    'without spaces',
    ['status: 500', 'status = 500', 'status >= 500', 'status :500', 'status:=500'],
  ],
  ['no braces', ['{app="x"}', '{ app="x" }', '{app="x",env="y"}']],
  ['no @', ['@http.status:500', '-@http.status:500', '$.status=500']],
  ['A minus', ['!foo', '!status:500', 'status:!500']],
  ['Several values', ['host:(db web-1)', 'status:500,502', 'status IN (500, 502)']],
  ['only pattern', ['topic:shop.**', 'host:*-1', 'status:5xx', 'app=~"x.*"', 'path:/a.+/', 'a*b']],
  ['ranges', ['status:500..599', 'day:[a TO b]', 'time:>2026-03-04T10:00:00Z', 'took>5s']],
  ['double quotes', ["user='ana'", "'a b'"]],
  ['trace_id:*', ['_exists_:user']],
  ['a space', ['a |= "b"', '+a']],
  ['no index', ['items[0].sku:7']],
  ['in quotes', ['app.kubernetes.io/name:shop', 'call=f(x)']],
])('the advice "%s" is given for %j', (advice, queries) => {
  expect(queries.filter((q) => !notesAbout(q).join().includes(advice))).toEqual([])
})

test.each([
  'level:>=warn -path:/health* (host:web-1 OR host:web-2) "not found" ms:>=500',
  'status=500 status!=500 status:[500 TO 599] peer:db1:5432 user="a,b"',
  'https://a.test/b?c=d 12:30:05 ana@example.org --force @timestamp:* path:/api/',
  '"status:" "@a":1 tags:"a,b" "a*b"',
])('%s needs no note', (q) => {
  expect(notesAbout(q)).toEqual([])
})
