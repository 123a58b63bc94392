// `sekali publish` takes one input, and takes none for a log that may be something else.

import { writeFileSync } from 'node:fs'
import path from 'node:path'
import { gzipSync } from 'node:zlib'
import { expect, test } from 'vitest'
import { parseCommand } from '../../../../cluster/commands/common/args.ts'
import { oneInput } from '../../../../cluster/commands/publish/one-input.ts'
import { COMMANDS } from '../../../../cluster/commands.mjs'
import { directoryOfFile } from '../../../fixture.ts'

const directory = directoryOfFile()
const EVENT = '{"topic":"orders","event_id":"1","payload":{}}'

const inputOf = (...words: string[]) => oneInput(parseCommand(COMMANDS.publish, words)!)

function fileWith(name: string, content: string | Buffer): string {
  writeFileSync(path.join(directory, name), content)
  return path.join(directory, name)
}

test.each([
  ['events', `${EVENT}\n`, '--ndjson'],
  ['faulty', `{"event_id":"0","total":NaN}\n${EVENT}\n`, '--ndjson'],
  ['annotated', EVENT.replace('{', '{"note":1,'), '--ndjson'],
  ['packed', gzipSync(EVENT), '--ndjson'],
  ['envelope', `{"events":[${EVENT}]}`, '--ndjson'],
  ['rows', 'id;total\r\n1;2,50\r\n', '--csv'],
  ['wide', Buffer.from('\ufeffid\ttotal\n1\t2\n', 'utf16le'), '--csv'],
  ['ids.CSV', 'id\n1\n', '--csv'],
])('the file %s needs an option, also with --parse', async (name, content, option) => {
  const file = fileWith(name, content)

  await expect(inputOf(file)).rejects.toThrow(option)
  await expect(inputOf(file, '--parse')).rejects.toThrow(option)
  expect(await inputOf('--lines', file)).toEqual([file])
})

test('a log is taken as it is, and one in a JSON file with --parse', async () => {
  const log = fileWith('app.log', '2026-03-04 10:00:00,123 INFO started\n'.repeat(2))
  const json = fileWith('app.jsonl', '{"level":30,"msg":"started"}\n')

  expect([await inputOf(log), await inputOf(json, '--parse')]).toEqual([[log], [json]])
  await expect(inputOf(json)).rejects.toThrow('--lines')
})

test('a pipe needs an option that says what it holds', async () => {
  await expect(inputOf('-')).rejects.toThrow('--lines -')
  for (const option of ['--lines', '--parse', '--csv'])
    expect(await inputOf(option, '-')).toEqual(['-'])
})

test.each([
  [[directory]],
  [['--lines', '*.log']],
  [['a', 'b']],
  [['--lines', 'a', '--lines', 'b']],
])('several files are a job for ship (%#)', (words) =>
  expect(inputOf(...words)).rejects.toThrow('sekali ship --once'),
)
