// What a command says of a long copy.

import { expect, test } from 'vitest'
import { CopyMeter } from '../../../../client/contract/api/copy-progress.ts'
import { CopyDisplay } from '../../../../cluster/commands/common/copy-display.ts'
import type { Screen } from '../../../../cluster/commands/common/screen.ts'

function linesOf(seconds: number, at: (second: number) => [position: number, last: number]) {
  const lines: string[] = []
  const pipe = { redraws: false, print: (line: string) => lines.push(line) }
  const [display, meter] = [new CopyDisplay(pipe as unknown as Screen), new CopyMeter()]
  for (let second = 0; second <= seconds; second++)
    display.show('n4', meter.note(...at(second), 1_000 * second), 1_000 * second)
  return lines
}

test('a pipe gets a line every ten seconds, and new events count against the pace', () => {
  expect(linesOf(19, (second) => [20 * second, 1_000 + 10 * second])).toEqual([
    'n4: copied 18.2 % of 1,100 events, 1 min 30 s left',
  ])
})

test('a copy that publishers outrun promises no end', () => {
  expect(linesOf(10, (second) => [second, 80 + 2 * second])).toEqual([
    'n4: copied 10.0 % of 100 events',
  ])
})

test('the estimate forgets a quick start, and what came before a new beginning', () => {
  expect(linesOf(40, (second) => [second && 900 + second, 1_000]).at(-1)).toContain('1 min 0 s')
  expect(linesOf(10, (second) => [second < 5 ? 50 : second, 100]).at(-1)).toContain('1 min 30 s')
})
