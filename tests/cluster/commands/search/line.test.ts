// How `sekali search` prints a stack trace at a terminal.

import { expect, test } from 'vitest'
import { unfoldedLinesOf } from '../../../../cluster/commands/search/line.ts'

test.each([
  [{ line: 'failed\r\n\tat pay\nKeyError\n' }, ['T  logs  failed', '    \tat pay', '    KeyError']],
  [
    { stack: 'Error: "x"\n  at pay', n: 1 },
    ['T  logs  {"stack":"', '    Error: "x"', '      at pay', '    ","n":1}'],
  ],
  [{ dir: 'C:\\n x', msg: 'done\n' }, ['T  logs  {"dir":"C:\\\\n x","msg":"done\\n"}']],
  [{ line: 'an "open\\n quote' }, ['T  logs  an "open\\n quote']],
])('%j', (payload, lines) => {
  const event = { timestamp: 'T', topic: 'logs', payload: { json: JSON.stringify(payload) } }

  expect(unfoldedLinesOf(event as never)).toEqual(lines)
})

test('the fields of a log record keep their digits', () => {
  const fields = '{"id":12345678901234567890,"share":0.12345678901234567891}'
  const json = `{"body":"paid","attributes":${fields},"resource":{}}`

  const lines = unfoldedLinesOf({ timestamp: 'T', topic: 'logs', payload: { json } } as never)

  expect(lines).toEqual([`T  logs  paid  ${fields}`])
})
