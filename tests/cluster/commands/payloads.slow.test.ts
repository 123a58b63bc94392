// The commands pass payloads on exactly as they are stored. One node of a real cluster answers them.

import { spawn } from 'node:child_process'
import { readFileSync, writeFileSync } from 'node:fs'
import path from 'node:path'
import { text } from 'node:stream/consumers'
import { expect, test } from 'vitest'
import { clusterOfFile, directoryOfFile } from '../../fixture.ts'

const COMMANDS = path.join(import.meta.dirname, '../../../cluster/commands')

/** JSON.parse would round the numbers, and change or drop some of the keys. */
const PAYLOADS = [
  '{"id":9007199254740993,"big":1e400}',
  '{"share":0.12345678901234567891,"__proto__":{"a":1}}',
  '{"2":1.50, "1":-0, "a":1, "a":2, "text":"\\u00e9 \\" ,\\"payload\\":{"}',
]

const directory = directoryOfFile()
const cluster = await clusterOfFile({ count: 1 })

async function run(command: string, ...parameters: string[]) {
  const script = path.join(COMMANDS, `${command}.ts`)
  const child = spawn(process.execPath, [script, '--nodes', cluster.urls.join(','), ...parameters])
  const exited = new Promise<number | null>((resolve) => child.once('exit', resolve))
  const [output, errors] = await Promise.all([text(child.stdout), text(child.stderr)])
  return { code: await exited, output, errors }
}

const eventsOf = (topic: string) =>
  PAYLOADS.map((payload, id) => `{"topic":"${topic}","event_id":"${id}","payload":${payload}}`)

async function publish(topic: string): Promise<unknown> {
  const answer = await fetch(`${cluster.urls[0]}/publish`, {
    method: 'POST',
    headers: { 'content-type': 'application/x-ndjson' },
    body: eventsOf(topic).join('\n'),
  })
  return answer.json()
}

const payloadsIn = (lines: string) =>
  lines.split('\n').flatMap((line) => line.match(/"payload":(.*)\}$/)?.[1] ?? [])

test('an export with `tail` has the stored bytes, and a cluster that imports it, too', async () => {
  await publish('exported')
  const exported = path.join(directory, 'export.ndjson')

  const shown = await run('tail', 'exported', '--from-start', '--json', '--count', '3')
  writeFileSync(exported, shown.output.replaceAll('"exported"', '"imported"'))
  const ledger = path.join(directory, 'ledger.ndjson')
  const imported = await run('publish', '--ndjson', exported, '--ledger', ledger)
  const again = await run('tail', 'imported', '--from-start', '--json', '--count', '3')

  expect(payloadsIn(shown.output)).toEqual(PAYLOADS)
  expect(imported).toMatchObject({ code: 0, output: expect.stringMatching(/accepted +3\n/) })
  expect(payloadsIn(again.output)).toEqual(PAYLOADS)
  for (const payload of PAYLOADS) expect(readFileSync(ledger, 'utf8')).toContain(payload)
  expect(await run('check', '--ledger', ledger)).toMatchObject({ code: 0 })
})

test('the command of a worker gets the stored bytes', async () => {
  await publish('jobs')

  const { output } = await run('work', 'jobs', '--exec', 'cat', '--count', '3')

  expect(payloadsIn(output)).toEqual(PAYLOADS)
})

test('a message is done when its command has ended, although it left a program behind', async () => {
  await publish('background')
  const pids = path.join(directory, 'pids')

  const command = `sleep 600 >/dev/null & echo $! >>${pids}; echo begun >&2`
  const { code, errors } = await run('work', 'background', '--exec', command, '--count', '1')
  const pid = Number(readFileSync(pids, 'utf8'))

  expect(code).toBe(0)
  expect(errors).toBe('begun\n1 of 1 messages are done\n')
  process.kill(pid) // fails if the program has ended
})

test('`tail` says how it reads the syntax of another tool, apart from the events', async () => {
  const shown = await run('tail', 'noted', '--existing', '--query', 'a or b')

  expect(shown).toMatchObject({ output: '', errors: expect.stringContaining('in capitals') })
})
