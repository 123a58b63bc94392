// `sekali publish` takes one input, and does not guess what it holds.

import { expect, test } from 'vitest'
import { parseCommand } from '../../../../cluster/commands/common/args.ts'
import { oneInput } from '../../../../cluster/commands/publish/one-input.ts'
import { COMMANDS } from '../../../../cluster/commands.mjs'
import { directoryOfFile } from '../../../fixture.ts'

const directory = directoryOfFile()

const inputOf = (...words: string[]) => oneInput(parseCommand(COMMANDS.publish, words)!)

test.each(['app.log', 'orders.csv', 'events.ndjson', '-'])(
  '%s needs an option that says what it holds, also with --parse',
  (file) => {
    for (const more of [[], ['--parse']])
      expect(() => inputOf(file, ...more)).toThrow(/--lines FILE.*--ndjson FILE.*--csv/)
    for (const option of ['--lines', '--csv']) expect(inputOf(option, file)).toEqual([file])
  },
)

test.each([
  [[directory]],
  [['--lines', '*.log']],
  [['a', 'b']],
  [['--lines', 'a', '--lines', 'b']],
])('several files are a job for ship (%#)', (words) =>
  expect(() => inputOf(...words)).toThrow('sekali ship --once'),
)
