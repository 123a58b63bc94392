// Commands that hold events lose none while a real node refuses their token or their rights.

import { spawn } from 'node:child_process'
import { hash } from 'node:crypto'
import { once } from 'node:events'
import fs from 'node:fs'
import path from 'node:path'
import { beforeEach, expect, onTestFinished, test, vi } from 'vitest'
import { clusterOfFile, directoryOfFile } from '../../fixture.ts'

const SEKALI = path.join(import.meta.dirname, '../../../cluster/sekali.mjs')
const ALL = { publish: ['ok.**'], read: ['ok.**'], work: ['ok.**'], may: ['observe'] }
/** The rights of the commands' client. With null, its token is unknown. */
const RIGHTS = { allowed: ALL, forbidden: { ...ALL, publish: [] }, unauthenticated: null }

const directory = directoryOfFile()
const CLIENTS_FILE = path.join(directory, 'clients.json')
writeClients('allowed')
vi.stubEnv('SEKALI_TOKEN', 'tester')
const cluster = await clusterOfFile({ count: 1, env: { CLIENTS_FILE } })

beforeEach(() => become('allowed'))

function writeClients(state: keyof typeof RIGHTS): void {
  const clients = Object.entries({ tester: ALL, command: RIGHTS[state] }).flatMap(
    ([name, rights]) =>
      rights ? { name, tokens: [{ sha256: hash('sha256', name) }], ...rights } : [],
  )
  fs.writeFileSync(`${CLIENTS_FILE}.new`, JSON.stringify({ clients }))
  fs.renameSync(`${CLIENTS_FILE}.new`, CLIENTS_FILE)
}

const until = (check: () => unknown) => vi.waitFor(check, { timeout: 20_000, interval: 100 })

async function become(state: keyof typeof RIGHTS): Promise<void> {
  writeClients(state)
  const headers = { authorization: 'Bearer command', 'content-type': 'application/json' }
  const body = '{"topic":"ok.probe","event_id":"1"}'
  await until(async () => {
    const response = await fetch(`${cluster.urls[0]}/publish`, { method: 'POST', headers, body })
    expect((await response.json()).code ?? 'allowed').toBe(state)
  })
}

function start(...words: string[]) {
  const env = { ...process.env, SEKALI_TOKEN: 'command', XDG_STATE_HOME: directory }
  const child = spawn(process.execPath, [SEKALI, ...words, '--nodes', cluster.urls[0]], { env })
  const code = once(child, 'close').then(([code]) => code)
  const command = { child, code, output: '' }
  for (const stream of [child.stdout, child.stderr])
    stream.on('data', (text) => (command.output += text))
  onTestFinished(() => void child.kill('SIGKILL'))
  return command
}

const tester = () => cluster.client({ token: 'tester' })

function linesOf(topic: string): Promise<unknown[]> {
  return Array.fromAsync(tester().events({ topic }), ({ payload }) => payload.line)
}

const eventOf = (topic: string, line: string): string =>
  `${JSON.stringify({ topic, event_id: line, payload: { line } })}\n`

test.each([
  ['ship', 'unauthenticated', ['ship']],
  ['ship --once', 'forbidden', ['ship', '--once']],
  ['publish --lines', 'unauthenticated', ['publish', '--lines']],
] as const)('%s fails if it starts %s, and its next run stores the file', async (...row) => {
  const [name, state, words] = row
  const topic = `ok.${name.replaceAll(/\W+/g, '-')}`
  const file = path.join(directory, `${topic}.log`)
  fs.writeFileSync(file, 'one\ntwo\n')
  await become(state)
  const refused = start(...words, file, '--topic', topic)
  expect([await refused.code, refused.output]).toEqual([1, expect.stringContaining(state)])

  await become('allowed')
  start(...words, file, '--topic', topic)

  await until(async () => expect(await linesOf(topic)).toEqual(['one', 'two']))
})

test('an event of a pipe whose topic is forbidden is named, and holds up no other topic', async () => {
  const command = start('publish', '--ndjson', '-', '--deadline', '600')

  command.child.stdin.end(eventOf('secret', 'one') + eventOf('ok.mixed', 'two'))

  expect([await command.code, command.output]).toEqual([1, expect.stringMatching(/1: forbidden/)])
  expect(await linesOf('ok.mixed')).toEqual(['two'])
})

test('work ends if its token is withdrawn during a job, and the next worker gets that job', async () => {
  const [begun, go] = ['begun', 'go'].map((name) => path.join(directory, name))
  const exec = `touch ${begun}; until [ -e ${go} ]; do sleep 0.1; done`
  const words = ['work', 'ok.jobs', '--timeout', '3', '--exec', exec]
  await tester().publish({ topic: 'ok.jobs' })
  const refused = start(...words)
  await until(() => expect(fs.existsSync(begun)).toBe(true))
  await become('unauthenticated')
  fs.writeFileSync(go, '')
  expect([await refused.code, refused.output]).toEqual([1, expect.stringContaining('token')])

  await become('allowed')
  const next = start(...words, '--count', '1')

  expect([await next.code, next.output]).toEqual([0, '1 of 1 messages are done\n'])
})
