// What a terminal gets of text that others have written.

import { expect, test } from 'vitest'
import { Screen } from '../../../../cluster/commands/common/screen.ts'
import { printEvents } from '../../../../cluster/commands/common/terminal.ts'

function stream(isTTY) {
  const output = { isTTY, text: '', on: () => {} }
  output.write = (text) => (output.text += text)
  return output
}

test('JSON for a terminal has the same value without control characters, and a pipe gets it exactly', async () => {
  const json = '{"a":"\u009b2J\u202e\u{e0041}é"}'
  const [terminal, pipe] = [stream(true), stream(false)]

  for (const output of [terminal, pipe]) await printEvents([json], 'json', output)

  expect(terminal.text).toBe('{"a":"\\u009b2J\\u202e\\udb40\\udc41é"}\n')
  expect(pipe.text).toBe(`${json}\n`)
})

test('a line on a screen stays one line, and a block keeps only its colours', () => {
  const output = stream(true)
  const screen = new Screen(output)

  screen.print('a\nb\x1b[2J', 'c')
  screen.draw('\x1b[31md\x1b]0;title\x07\n')

  expect(output.text).toBe('a\\u{a}b\\u{1b}[2J\nc\n\x1b[31md\\u{1b}]0;title\\u{7}\n')
})
