// Which command lines `sekali forget` refuses, and which payloads its texts stand for.

import { expect, test } from 'vitest'
import { parseCommand } from '../../../../cluster/commands/common/args.ts'
import { requestOf } from '../../../../cluster/commands/forget/request.ts'
import { hasWholeValues } from '../../../../cluster/commands/forget/whole-values.ts'
import { COMMANDS } from '../../../../cluster/commands.mjs'

const read = (...words: string[]) => requestOf(parseCommand(COMMANDS.forget, words)!, 0)

test.each([
  [[], 'say which topic'],
  [['--until', '1d'], 'say which topic'],
  [['--query', '-email:ana', '--loose'], 'say which topic'],
  [[''], 'the topic must not be empty'],
  [['customers.'], 'the topic has an empty level'],
  [['t', 'id', '--where', 'a:b'], 'either an event_id or filters'],
  [['t', '--loose'], 'no effect'],
])('%j is refused', (words, text) => {
  expect(() => read(...words)).toThrow(text)
})

test.each([
  ['--where', 'email:'],
  ['--where', 'email: '],
  ['--contains', ''],
  ['--source', ''],
  ['--pattern', 'message:'],
  ['--since', ''],
  ['--query', ''],
  ['--query', ' '],
  ['--query', '*'],
])('the empty filter %s %j is refused, also with --loose', (...filter) => {
  expect(() => read('t', ...filter)).toThrow(/no value|is empty|must be/)
  expect(() => read('t', ...filter, '--loose')).toThrow(/no value|is empty|must be/)
})

test.each([
  '-email:ana',
  'NOT ana',
  'email:*',
  'email:""',
  'email:""*',
  'level:*',
  'email:ana OR -id:1',
  'email:ana OR *',
  'email:(NOT ana)',
  'email=ana',
  'email!=ana',
  '*:"ana"',
  'ana OR id:7',
  'ana OR (bob -carl)',
  'id:7 NOT (NOT ana)',
])('the query %j needs --loose', (query) => {
  expect(() => read('t', '--since', '1d', '--query', query)).toThrow('--loose')
  expect(read('t', '--query', query, '--loose')).toMatchObject({
    filters: { q: query },
    wholeValues: null,
  })
})

test.each([
  ['--where', 'email:ana'],
  ['--source', 'ana'],
  ['--query', 'email:(ana OR bob) -invoice'],
  ['--query', 'email:ana@*'],
  ['--query', 'age:<13'],
  ['--where', 'email:ana', '--query', '-type:invoice'],
])('%s %s is left to the nodes, in all topics', (...filter) => {
  expect(read(...filter)).toMatchObject({ type: 'matches', topic: '**', wholeValues: null })
})

test.each([
  ['ana@x', '{"to":"ana@x"}', true],
  ['ana@x', '{"to":[{"mail":"\\u0061na@x"}]}', true],
  ['ana@x', '{"to":"diana@x"}', false],
  ['ana@x', '{"to":"ana@x.org"}', false],
  ['ana@x', '{"to":"Ana@x"}', false],
  ['ana@x', '{"ana@x":1,"line":"from ana@x"}', false],
  ['*ana*', '{"to":"diana"}', false],
  ['"Siti A"', '{"name":"Siti A"}', true],
  ['9007199254740993', '{"id":9007199254740993}', true],
  ['9007199254740992', '{"id":9007199254740993,"n":19007199254740992}', false],
  ['ana OR bob', '{"to":"bob"}', true],
  ['ana OR bob', '{"to":"diana","cc":"bobby"}', false],
  ['ana bob', '{"to":"ana","cc":"bobby"}', false],
  ['email: ana', '{"to":"ana","line":"email: bob"}', false],
  ['id:7 ana', '{"id":7,"to":"diana"}', false],
])('the query %j and the payload %s: %s', (query, payload, isMeant) => {
  expect(hasWholeValues(payload, read('--query', query).wholeValues)).toBe(isMeant)
})
